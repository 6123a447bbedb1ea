/*
 * The log lines about events of a member, with the messages that operators search for.
 */
import { describe, expect, test } from "vitest";
import { EventLog, type EventLogOptions } from "../../../chaos/member/log/event-log.ts";
import type { Log, LogFields } from "../../../chaos/member/log/log.ts";
import { clusterIdOf, type MemberEvent, type MemberRecord, memberIdOf } from "../../../core/index.ts";

const own = memberIdOf(0xan);
const other = memberIdOf(0xbn);
const recordOf = (memberId: typeof own, more: Partial<MemberRecord> = {}): MemberRecord => ({
  memberId,
  name: "",
  peerUrls: [`http://10.0.0.${memberId}:2380`],
  clientUrls: [],
  isLearner: false,
  ...more,
});

/** Returns a member whose state the test sets, and the lines that its event log has written. */
function told(options: Partial<EventLogOptions> = {}) {
  const lines: string[] = [];
  const fields: LogFields[] = [];
  const at =
    (level: string) =>
    (message: string, more: LogFields = {}): void => {
      lines.push(`${level} ${message}`);
      fields.push(more);
    };
  const log: Log = { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error"), fatal: at("fatal") };
  const member = {
    raft: { id: own, term: 1, role: "follower" },
    members: [recordOf(own), recordOf(other)],
    clusterVersion: undefined as string | undefined,
    compactedPhysically: -1,
    counts: { compactedEntries: 7 },
    readCounts: { slow: 0, failed: 0 },
  };
  const narrator = new EventLog({
    log,
    clusterId: clusterIdOf(0xcn),
    member: member as unknown as EventLogOptions["member"],
    ...{ tickMs: 100, readRetryMs: 500, requestTimeoutMs: 7_000 },
    quotaBytes: 1_000,
    isDiskFull: () => false,
    isConnected: () => true,
    ...options,
  });
  const role = (name: "follower" | "preCandidate" | "candidate" | "leader", term: number): void =>
    narrator.write({ type: "roleChanged", role: name, term } as MemberEvent);
  return { narrator, member, lines, fields, role };
}

describe("raft", () => {
  test("an election is logged from its start, with and without pre-vote", () => {
    const { role, lines } = told();
    role("preCandidate", 1);
    role("candidate", 2);
    role("leader", 2);
    expect(lines).toEqual([
      "info a is starting a new election at term 1",
      "info a became pre-candidate at term 1",
      "info a became candidate at term 2",
      "info a became leader at term 2",
    ]);
    const plain = told();
    plain.role("candidate", 2);
    expect(plain.lines[0]).toBe("info a is starting a new election at term 1");
  });

  test("a leader that lost its quorum is logged differently from one that met a higher term", () => {
    const { role, lines } = told();
    role("leader", 2);
    role("follower", 2);
    expect(lines).toContain("warn a stepped down to follower since quorum is not active");
    const removed = told();
    removed.role("leader", 2);
    removed.member.members = [recordOf(other)];
    removed.role("follower", 2);
    expect(removed.lines.join()).not.toContain("quorum is not active");
    const met = told();
    met.role("leader", 2);
    met.role("follower", 3);
    expect(met.lines.join()).not.toContain("quorum is not active");
  });

  test("leaders are elected, changed and lost", () => {
    const { narrator, lines } = told();
    for (const leaderId of [own, other, undefined]) {
      narrator.write({ type: "leaderChanged", leaderId, term: 2 } as MemberEvent);
    }
    expect(lines).toEqual([
      "info raft.node: a elected leader a at term 2",
      "info raft.node: a changed leader from a to b at term 2",
      "info raft.node: a lost leader b at term 2",
    ]);
  });

  test("only a leader logs that its heartbeat was late", () => {
    const { narrator, member, lines, fields } = told();
    narrator.afterTick(0);
    narrator.afterTick(500);
    expect(lines).toEqual([]);
    member.raft.role = "leader";
    narrator.afterTick(600);
    narrator.afterTick(1_000);
    expect(lines).toEqual([
      "warn leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
    ]);
    expect(fields[0]).toMatchObject({ "expected-duration": "200ms", "exceeded-duration": "200.000ms" });
  });
});

describe("the cluster", () => {
  test("its version is set once, then updated", () => {
    const { narrator, member, lines, fields } = told();
    member.clusterVersion = "3.6.0";
    narrator.afterTick(0);
    narrator.afterTick(100);
    member.clusterVersion = "3.5.0";
    narrator.afterTick(200);
    expect(lines).toEqual([
      "info set initial cluster version",
      "info enabled capabilities for version",
      "info updated cluster version",
      "info enabled capabilities for version",
    ]);
    expect([fields[0], fields[2]]).toMatchObject([{ "cluster-version": "3.6" }, { from: "3.6", to: "3.5" }]);
  });

  test("added, updated, promoted and removed members are logged", () => {
    const { narrator, member, lines, fields } = told();
    const third = memberIdOf(0xdn);
    const change = (members: MemberRecord[]): void => {
      member.members = members;
      narrator.write({ type: "membersChanged" });
    };
    change([recordOf(own), recordOf(other), recordOf(third, { isLearner: true })]);
    change([recordOf(own), recordOf(other), recordOf(third)]);
    change([recordOf(own), recordOf(other, { peerUrls: ["http://10.0.0.99:1"] }), recordOf(third)]);
    change([recordOf(own), recordOf(third)]);
    expect(lines).toEqual(["added", "promote", "updated", "removed"].map((what) => `info ${what} member`));
    expect(fields).toMatchObject([
      { "added-peer-id": "d", "cluster-id": "c", "local-member-id": "a" },
      { "promoted-member-id": "d" },
      { "updated-remote-peer-id": "b", "updated-remote-peer-urls": ["http://10.0.0.99:1"] },
      { "removed-remote-peer-id": "b" },
    ]);
  });

  test("the alarm NOSPACE of this member is logged once with its cause", () => {
    const raised = { type: "alarmsChanged", alarms: [{ memberId: own, alarm: "noSpace" }] } as MemberEvent;
    const quota = told();
    quota.narrator.write(raised);
    quota.narrator.write(raised);
    expect(quota.lines).toEqual([
      "warn message exceeded backend quota; raising alarm",
      "warn alarms changed",
      "warn alarms changed",
    ]);
    expect(quota.fields[1]).toEqual({ alarms: "a NOSPACE" });
    const disk = told({ isDiskFull: () => true });
    disk.narrator.write(raised);
    expect(disk.lines[0]).toBe("warn the disk is full; raising alarm");
  });
});

test("a finished compaction is logged", () => {
  const { narrator, member, lines, fields } = told();
  member.compactedPhysically = 12;
  narrator.afterTick(0);
  expect([lines, fields]).toEqual([
    ["info finished scheduled compaction"],
    [{ "compact-revision": 12, "number-of-keys-compacted": 7 }],
  ]);
});

test("repeated and timed out read index requests are logged", () => {
  const { narrator, member, lines, fields } = told();
  narrator.afterTick(0);
  member.readCounts.slow = 1;
  narrator.afterTick(100);
  narrator.afterTick(200);
  member.readCounts.slow = 2;
  member.readCounts.failed = 40;
  narrator.afterTick(300);
  const again = "warn waiting for ReadIndex response took too long, retrying";
  expect(lines).toEqual([
    again,
    again,
    "warn timed out waiting for read index response (local node might have slow network)",
  ]);
  expect([fields[0], fields[2]]).toEqual([{ "retry-timeout": "500ms" }, { timeout: "7s" }]);
});

test("an unpublished member logs this once per request timeout", () => {
  const { narrator, lines, fields } = told();
  const lateAt = (nowMs: number): number => {
    narrator.afterTick(nowMs);
    return lines.filter((line) => line === "warn failed to publish local member to cluster through raft").length;
  };
  expect([1_000, 7_900, 8_000, 14_900, 15_000].map(lateAt)).toEqual([0, 0, 1, 1, 2]);
  expect(fields).toContainEqual(expect.objectContaining({ "publish-timeout": "7s", error: "etcdserver: no leader" }));
  narrator.write({ type: "published" } as MemberEvent);
  expect(lateAt(60_000)).toBe(2);
});

test("a member without a leader logs how many voters it reaches, once in each request timeout", () => {
  const { narrator, member, lines, fields } = told({ isConnected: () => false });
  member.members.push(recordOf(memberIdOf(0xcn)), recordOf(memberIdOf(0xdn), { isLearner: true }));
  const warnings = () => lines.filter((line) => line.includes("reachable"));
  for (const nowMs of [0, 6_999]) narrator.afterTick(nowMs);
  expect(warnings()).toEqual([]);
  for (const nowMs of [7_000, 7_100]) narrator.afterTick(nowMs);
  expect(warnings()).toEqual(["warn no leader: 1 of 3 members reachable"]);
  expect(fields.at(-1)).toEqual({ "unreachable-peer-urls": ["http://10.0.0.11:2380", "http://10.0.0.12:2380"] });
});
