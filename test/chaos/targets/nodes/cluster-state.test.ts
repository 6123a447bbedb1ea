/*
 * The comparison of an operator's cluster with its start, and the account of a cluster that has lost its data.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { addressesOf } from "../../../../chaos/targets/nodes/cluster-state/addresses.ts";
import { awaitedIn, compareWithStart } from "../../../../chaos/targets/nodes/cluster-state/comparison.ts";
import { works } from "../../../../chaos/targets/nodes/cluster-state/peer-evidence.ts";
import type { End, Failure, Place, Serving } from "../../../../chaos/targets/nodes/cluster-state/survey.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { KeyScope } from "../../../../chaos/targets/nodes/keys/key-scope.ts";
import { voterOf } from "../../../../chaos/targets/nodes/procedure/voter-log.ts";
import { clusterIdOf, type MemberRecord, memberIdOf, revisionOf, termOf } from "../../../../core/index.ts";
import { harmOfRule } from "../../../../reports/explain/rule-names.ts";
import { checkHistory } from "../../../../reports/files/history/check-history.ts";
import { resultOf, violationBy } from "../../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../../scenarios/history/history.ts";
import { findingsOf } from "../../../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { kv, Recorder } from "../../../scenarios/check/history-kit.ts";

const memberOf = (id: number, rest: Partial<MemberRecord> = {}): MemberRecord => ({
  ...{ memberId: memberIdOf(BigInt(id)), name: `n${id}`, isLearner: false },
  ...{ peerUrls: [`http://n${id}:2380`], clientUrls: [`http://n${id}:2379`], ...rest },
});
const [m1, m2, m3, m4] = [memberOf(1), memberOf(2), memberOf(3), memberOf(4)];
const three = [m1, m2, m3];

const servingOf = (
  { name, memberId }: MemberRecord,
  members: readonly MemberRecord[],
  rest: Partial<Serving> = {},
): Place<Serving> => ({
  ...{ name, endpoint: name },
  answer: { clusterId: clusterIdOf(7n), memberId, revision: 1, hasMark: true, version: "3.7.5", members, ...rest },
});
const start = three.map((it) => servingOf(it, three));
const addresses = start.flatMap(addressesOf);
const silence: Failure = { reason: "no answer", isOfUser: false };
const denial: Failure = { reason: "etcdserver: permission denied", isOfUser: true };
const failing = (name: string, answer = silence): Place => ({ name, endpoint: name, answer });

/** Each node of the file serves if it is a voter. */
function endWith(members: readonly MemberRecord[], rest: Partial<End> = {}, answer: Partial<Serving> = {}): End {
  const nodes = three.map((it) => (members.includes(it) ? servingOf(it, members, answer) : failing(it.name)));
  return { addresses, nodes, others: new Map(), members, put: undefined, alarms: [], ...rest };
}

const moved = [m1, m2, m4];
const withN4 = (place: Place): End => endWith(moved, { others: new Map([[m4.memberId, place]]) });
const withN3 = (place: Place): End => endWith(three, { nodes: [...start.slice(0, 2), place] });
const unstarted = memberOf(4, { name: "", clientUrls: [] });
const full = { reason: "etcdserver: mvcc: database space exceeded", isOfUser: false };

test.each<readonly [string, End]>([
  ["nothing has changed", endWith(three)],
  ["a member is replaced at a new address", withN4(servingOf(m4, moved))],
  ["a learner has not started", endWith([...three, { ...unstarted, isLearner: true }])],
])("the cluster is well if %s", (_, end) => {
  expect(compareWithStart(start, end)).toMatchObject({ damages: [], absences: [], doubts: [] });
});

test.each<readonly [string, string, End]>([
  ["the cluster has lost its data", "missing at n1, n2, n3", endWith(three, {}, { hasMark: false })],
  ["another cluster has replaced yours", "and now has 8", endWith(three, {}, { clusterId: clusterIdOf(8n) })],
  ["the cluster has split", "n1, n2 in 7 with 3 voters; n3 in 7 with 1 voter", withN3(servingOf(m3, [m3]))],
  [
    "the cluster has an alarm",
    "n3 has the alarm NOSPACE, and a put fails",
    endWith(three, { put: full, alarms: [{ memberId: m3.memberId, alarm: "noSpace" }] }),
  ],
  ["the cluster takes no put", "a put fails (no answer)", endWith(three, { put: silence })],
  ["a node does not serve at the end", "n3 does not serve", withN3(failing("n3"))],
  ["the cluster tolerates fewer failures", "has never started", endWith([...three, unstarted])],
  ["the cluster tolerates fewer failures", "tolerates none: it has 2 voters", endWith([m1, m2])],
  ["the cluster tolerates fewer failures", "it has 2 voters", endWith([m1, m2, { ...m3, isLearner: true }])],
])("%s: %s", (headline, text, end) => {
  const { damages, absences } = compareWithStart(start, end);
  const found = [...damages, ...absences].map((it) => [harmOfRule(it.rule), it.text]);
  expect(found).toEqual([[headline, expect.stringContaining(text)]]);
});

test.each<readonly [string, End]>([
  ["whether the voter n4 (http://n4:2379) serves", withN4(failing("n4"))],
  ["whether n3 serves (etcdserver: permission denied)", withN3(failing("n3", denial))],
  ["cannot read the alarms", endWith(three, { alarms: denial })],
  ["may not put", endWith(three, { put: denial })],
])("the cluster gets no blame for what the drill cannot see: %s", (text, end) => {
  expect(compareWithStart(start, end)).toMatchObject({
    damages: [],
    absences: [],
    doubts: [expect.stringContaining(text)],
  });
});

const renamed = { ...m3, clientUrls: ["http://third.example:2379"] };

test.each<[string, MemberRecord, readonly string[]]>([
  ["at its node, if it has the URL of the start", m3, ["n3"]],
  ["at the node whose URL it has taken over", { ...m4, clientUrls: m3.clientUrls }, ["n3"]],
  ["at its advertised URL, if it is new", m4, ["4 http://n4:2379"]],
  ["at a new URL, and where it has answered last", renamed, ["n3", "3 http://third.example:2379"]],
  ["at no local address of another host", { ...m4, clientUrls: ["http://localhost:2379"] }, ["4 "]],
  ["nowhere before its start", unstarted, []],
])("a voter is watched %s", (_, member, places) => {
  const nodes = three.map(({ clientUrls: [endpoint] }) => ({ endpoint }));
  const file = readNodesFile(join(temporaryFolder({ "nodes.json": JSON.stringify({ nodes }) }), "nodes.json"));
  const voter = voterOf(member, { file, addresses, lastAddresses: addresses }, (id, urls) => `${id} ${urls}`);
  expect(voter.places).toEqual(places);
});

test("a silent member with a new client URL is down only if its node has shown that URL", () => {
  const members = [m1, m2, renamed];
  const end = endWith(members, { others: new Map([[m3.memberId, failing("n3")]]) });
  expect(compareWithStart(start, end)).toMatchObject({
    absences: [],
    doubts: [expect.stringContaining("the voter n3")],
  });
  const shown = { ...end, addresses: [...addresses, ...addressesOf(servingOf(m3, members))] };
  expect(compareWithStart(start, { ...shown, working: [m3.memberId] })).toMatchObject({ absences: [], doubts: [] });
  expect(compareWithStart(start, shown)).toMatchObject({
    absences: [{ rule: "node-stays-away", member: "n3" }],
    doubts: [],
    notes: [],
  });
});

test("an unreachable voter is only untested if it takes part, even if the cluster could do without it", () => {
  const others = new Map([[m4.memberId, failing("n4")]]);
  const fourth = endWith([...three, m4], { others });
  expect(compareWithStart(start, fourth).doubts).toEqual([expect.stringContaining("advertise a client URL")]);
  const six = [...three, m4, memberOf(5), memberOf(6)];
  const reached = six.slice(4).map((it) => [it.memberId, servingOf(it, six)] as const);
  const spare = endWith(six, { others: new Map([...others, ...reached]) });
  expect(compareWithStart(start, spare).doubts).toEqual([expect.stringContaining("the voter n4")]);
  expect(awaitedIn(spare)).toEqual(["n4"]);
  const end = { ...fourth, working: [m4.memberId] };
  expect(compareWithStart(start, end)).toMatchObject({
    absences: [],
    doubts: [],
    untested: [{ name: "of the voter n4" }],
  });
  expect(awaitedIn(end)).toEqual([]);
});

test("a voter takes part if it leads, or sends to the leader alone", () => {
  const metricsOf = (bytes: number) => `etcd_network_peer_received_bytes_total{From="4"} ${bytes.toExponential()}\n`;
  const trafficOf = (...bytes: number[]) =>
    three.map(({ memberId }, at) => ({ memberId, before: metricsOf(900), after: metricsOf(900 + (bytes[at] ?? 0)) }));
  const seen = [trafficOf(200), trafficOf(), trafficOf(50, 50, 50), trafficOf(0, 200), []];
  expect(seen.map((it) => works(m4.memberId, m1.memberId, it))).toEqual([true, false, false, false, false]);
  expect(works(m4.memberId, m4.memberId, [])).toBe(true);
});

test("a revision from before the run is 0", () => {
  const header = { clusterId: clusterIdOf(7n), memberId: m1.memberId, raftTerm: termOf(2) };
  const own = [1, 3, 4, 5].map((it) => new KeyScope(1n, 5).header({ ...header, revision: revisionOf(it) }).revision);
  expect(own).toEqual([0, 0, 0, 1]);
});

const onNodes = ({ events }: Recorder): HistoryEvent[] =>
  events.map((it) => (it.type === "meta" ? { ...it, world: "real", target: "nodes:nodes.yaml" } : it));
const lostIn = (history: readonly HistoryEvent[]): number | undefined =>
  checkHistory(history).checks.find(({ name }) => name === "durable")?.violations[0]?.losses?.total;
const written = (): Recorder => new Recorder().put(1, "j", "v", 2).put(2, "k", "w", 3).phase("final");

test.each([0, -1, -1_501])("the writes of a wiped cluster are lost if it reports the revision %i", (revision) => {
  expect(lostIn(onNodes(written().get(3, "j", revision).get(4, "k", revision)))).toBe(2);
});

test("a write that one part of a split cluster lacks is lost, although the last read has it", () => {
  expect(
    lostIn(
      onNodes(
        written()
          .get(3, "k", 0, undefined, false, "a")
          .get(4, "k", 3, kv("k", "w", 3), false, "c"),
      ),
    ),
  ).toBe(1);
});

/** Three puts of one key, each with its read, and a put of another key before the third. */
function counting(): Recorder {
  const recorder = new Recorder();
  for (const [at, revision] of [2, 3, 5].entries()) {
    if (at === 2) recorder.put(9, "j", "v", 4);
    const shown = kv("k", `v${at}`, revision, { createRevision: 2, version: at + 1 });
    recorder.put(10 + at, "k", `v${at}`, revision).get(20 + at, "k", revision, shown);
  }
  return recorder;
}
const afterBump = (revision: number, version: number): HistoryEvent[] =>
  onNodes(
    counting()
      .put(30, "k", "new", revision)
      .get(31, "k", revision, kv("k", "new", revision, { createRevision: 2, version }), true)
      .call(32, { op: "leaseGrant", lease: "7", ttlSeconds: 5 })
      .ok(32, revision, { op: "leaseGrant", lease: "7", ttlSeconds: 5 })
      .phase("final")
      .get(33, "k", revision, kv("k", "new", revision, { createRevision: 2, version })),
  );

test.each([1_000, 1_000_000_000])("a restore loses writes although it raises the revision to %i", (revision) => {
  expect(lostIn(afterBump(revision, 2))).toBe(1);
  expect(lostIn(afterBump(revision, 1))).toBe(3);
  expect(lostIn(afterBump(revision, 4))).toBeUndefined();
});

test("a stale read with an older version is no rollback", () => {
  const stale = counting().get(30, "k", 2, kv("k", "v0", 2));
  const last = kv("k", "v2", 5, { createRevision: 2, version: 3 });
  expect(lostIn(onNodes(stale.phase("final").get(31, "k", 5, last)))).toBeUndefined();
});

test("the loss of the data is the first cause of a run, and the wrong answers follow from it", () => {
  const history = onNodes(written().get(3, "k", 0));
  const checks = [...checkHistory(history).checks, resultOf("procedure", [violationBy("data-lost", "")], 1, "")];
  const causes = findingsOf({ history, checks }).flatMap(({ cause, follows }) => (follows === undefined ? cause : []));
  expect(causes).toEqual(["procedure: data-lost"]);
});
