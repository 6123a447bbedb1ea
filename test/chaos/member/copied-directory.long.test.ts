/*
 * Real members tell their data directory from a copy of it, and a copy waits for the member that holds the writes.
 */

import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { examineDirectory } from "../../../chaos/member/bootstrap/original-mark.ts";
import type { Request } from "../../../core/index.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { replyOf } from "./reply.ts";

let cluster: RealCluster | undefined;
afterEach(() => cluster?.close());

async function answerOf(port: number | undefined, request: Request): Promise<unknown> {
  const client = new EtcdClient({ endpoint: `127.0.0.1:${port}` });
  return (await replyOf(client, request).finally(() => client.close())).answer;
}

const evidenceOf = (home: string): string =>
  examineDirectory({ walDirectory: join(home, "member", "wal"), identityPath: join(home, "member", "identity.json") })
    .disk;

const marked = (home: string): Promise<unknown> =>
  waitUntil(
    () => evidenceOf(home) === "unchanged",
    () => `a mark in ${home}`,
  );

test("a restored copy waits for the only member with a write, and copies of all members start together", async () => {
  cluster = await startCluster(3);
  await cluster.ready();
  const [holder, lagging, stale] = cluster.members;
  if (holder === undefined || lagging === undefined || stale === undefined) throw new Error("three members");
  const { directory, clientPorts } = cluster;
  const homes = cluster.members.map(({ name }) => join(directory, name));
  const home = join(directory, stale.name);
  await Promise.all(homes.map(marked));
  await lagging.end("SIGKILL");
  await stale.end("SIGKILL");
  cpSync(home, `${home}.old`, { recursive: true });
  // An ordinary restart needs only a quorum.
  stale.start();
  await answerOf(clientPorts[0], putOf("k", "acknowledged"));
  await Promise.all([holder.end("SIGKILL"), stale.end("SIGKILL")]);
  rmSync(home, { recursive: true });
  renameSync(`${home}.old`, home);
  lagging.start();
  stale.start();
  await stale.logged(new RegExp(`until it has heard from ${holder.mention}: `));
  holder.start();
  await stale.logged("has compared its log with the other members");
  expect(await answerOf(clientPorts[2], rangeOf("k"))).toMatchObject({ count: 1 });

  await marked(home);
  await Promise.all(cluster.members.map((member) => member.end("SIGKILL")));
  for (const each of homes) {
    renameSync(each, `${each}.moved`);
    cpSync(`${each}.moved`, each, { recursive: true });
    expect([evidenceOf(`${each}.moved`), evidenceOf(each)]).toEqual(["unchanged", "copied"]);
  }
  for (const member of cluster.members) member.start();
  expect(await answerOf(clientPorts[1], rangeOf("k"))).toMatchObject({ count: 1 });
});

test("a backup that is written over the existing files is a copy", async () => {
  cluster = await startCluster(1);
  await cluster.ready();
  const [member] = cluster.members;
  if (member === undefined) throw new Error("one member");
  const home = join(cluster.directory, member.name);
  await marked(home);
  await member.end("SIGTERM");
  const mark = join(home, "member", "original.json");
  const before = readFileSync(mark, "utf8");
  member.start();
  await waitUntil(
    () => readFileSync(mark, "utf8") !== before,
    () => "a new mark",
  );
  await member.end("SIGKILL");
  writeFileSync(mark, before);
  expect(evidenceOf(home)).toBe("copied");
});
