/*
 * A member loads the keys of a received snapshot in many steps. Raft continues meanwhile, and clients wait.
 */
import { expect, test } from "vitest";
import type { MemberConfig } from "../../../core/config.ts";
import { callsOf, usersAndRoles } from "../../kit/auth.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf, watchFrom } from "../../kit/requests.ts";

const keys = 300;

/** Returns a cluster in which the leader needs the loading follower for a quorum. Each step loads one key. */
function beginLoad(config: Partial<MemberConfig> = {}) {
  const cluster = new TestCluster({
    size: 3,
    config: { snapshotEntries: 20, snapshotCatchUpEntries: 0, keysPerStepMax: 1, ...config },
  });
  const leader = cluster.elect();
  const [away, third] = cluster.followers;
  if (away === undefined || third === undefined) throw new Error("three members have two followers");
  cluster.pass(500);
  const watch = cluster.openStream(away, "watch");
  cluster.send(away, watch.id, watchFrom("7"));
  away.isCutOff = true;
  for (let key = 0; key < keys; key++) accepted(cluster.call(leader, putOf(`${key}`, "old")));
  cluster.stop(third);
  away.isCutOff = false;
  while (!away.events.some(({ type }) => type === "snapshotInstalled")) cluster.pass(cluster.config.tickMs);
  return { cluster, leader, away, watch: watch.stream, watchId: watch.id };
}

test("a member that loads a snapshot keeps its leader in office, and acknowledges new entries", () => {
  const { cluster, leader, away } = beginLoad();
  const { term } = leader.running.raft;
  cluster.pass(3 * cluster.config.electionTicks * cluster.config.tickMs);
  accepted(cluster.call(leader, putOf("7", "new")));
  expect(pairs(cluster.call(leader, rangeOf("7")))).toEqual(["7=new"]);
  expect([leader.running.raft.role, leader.running.raft.term]).toEqual(["leader", term]);
  expect([away.running.isLoading, away.running.currentRevision]).toEqual([true, keys + 1]);
});

test("reads, writes and watches wait for the load, and then see all keys", () => {
  const { cluster, leader, away, watch } = beginLoad();
  const last = `${keys - 1}`;
  const serializable = cluster.submit(away, rangeOf(last, undefined, { serializable: true }));
  accepted(cluster.call(leader, putOf("7", "new")));
  const linearizable = cluster.submit(away, rangeOf("7"));
  const write = cluster.submit(away, putOf("8", "new"));
  expect([serializable, linearizable, write].filter((id) => cluster.reply(away, id) !== undefined)).toEqual([]);
  while (away.running.hasPostponed) cluster.submitAll(away, []);
  cluster.pass(500);
  expect(pairs(cluster.reply(away, serializable))).toEqual([`${last}=old`]);
  expect(pairs(cluster.reply(away, linearizable))).toEqual(["7=new"]);
  expect(cluster.reply(away, write)).toMatchObject({ ok: true });
  expect(watch.replies.flatMap((reply) => (reply.type === "watch" ? reply.events : []))).toHaveLength(2);
});

test("a stream that its client closes during the load gets nothing more, also if it was opened during the load", () => {
  const { cluster, away, watch, watchId } = beginLoad();
  const late = cluster.openStream(away, "watch");
  cluster.send(away, late.id, watchFrom("7"));
  cluster.send(away, watchId, watchFrom("8"));
  const before = [...watch.replies];
  for (const id of [watchId, late.id]) cluster.close(away, id);
  expect(away.running.isLoading).toBe(true);
  while (away.running.hasPostponed) cluster.submitAll(away, []);
  cluster.pass(500);
  expect([watch.replies, late.stream.replies]).toEqual([before, []]);
});

test("the load ends at once when as many inputs wait as may wait", () => {
  const { cluster, away } = beginLoad({ proposalsMax: 5 });
  const read = rangeOf("7", undefined, { serializable: true });
  cluster.submitAll(away, [read, read, read, read]);
  expect(away.running.isLoading).toBe(true);
  expect(pairs(cluster.call(away, read))).toEqual(["7=old"]);
});

const root = { type: "certificate", user: "root" } as const;

/** Authentication is on, and a follower that is cut off needs a snapshot. Each step loads one key. */
function lagWithUsers() {
  const config = { snapshotEntries: 20, snapshotCatchUpEntries: 0, keysPerStepMax: 1 };
  const cluster = new TestCluster({ size: 3, config });
  const leader = cluster.elect();
  const [away] = cluster.followers;
  if (away === undefined) throw new Error("no follower");
  for (const call of callsOf(usersAndRoles({}))) accepted(cluster.call(leader, call));
  cluster.pass(500);
  away.isCutOff = true;
  for (let key = 0; key < keys; key++) accepted(cluster.call(leader, putOf(`${key}`, "old"), root));
  const install = (): void => {
    away.isCutOff = false;
    while (!away.events.some(({ type }) => type === "snapshotInstalled")) cluster.pass(cluster.config.tickMs);
  };
  const finishLoad = (): void => {
    while (away.running.hasPostponed) cluster.submitAll(away, []);
    cluster.pass(500);
  };
  return { cluster, leader, away, install, finishLoad };
}

test("a call that waits for the entry of its token is resumed only after the load", () => {
  const { cluster, leader, away, install, finishLoad } = lagWithUsers();
  const login = cluster.call(leader, { type: "authenticate", name: "root", password: "pw of root" });
  if (!login?.ok || login.answer.type !== "authenticate") throw new Error("the login has failed");
  const read = rangeOf("299", undefined, { serializable: true });
  const id = cluster.submit(away, read, false, { type: "token", token: login.answer.token });
  // A snapshot ends all tokens, so only a member without authentication goes on to read keys.
  accepted(cluster.call(leader, { type: "authDisable" }, root));
  for (let key = 0; key < 30; key++) accepted(cluster.call(leader, putOf(`${key}`, "new")));
  install();
  expect(cluster.reply(away, id)).toBeUndefined();
  finishLoad();
  expect(pairs(cluster.reply(away, id))).toEqual(["299=old"]);
});

test("a change that waits for its caller is not proposed if its client leaves during the load", () => {
  const { cluster, leader, away, install, finishLoad } = lagWithUsers();
  away.isCutOff = false;
  const change = { type: "memberUpdate", memberId: away.running.raft.id, peerUrls: ["http://127.0.0.1:1"] } as const;
  const id = cluster.submit(away, change, false, root);
  install();
  cluster.pass(1_500);
  expect([away.running.isLoading, cluster.reply(away, id)]).toEqual([true, undefined]);
  cluster.cancel(away, id);
  const { lastIndex } = leader.running.raft;
  finishLoad();
  expect(leader.running.raft.lastIndex).toBe(lastIndex);
});
