/*
 * Members that are restored from a snapshot with memory. The cluster is deterministic, so a second one that stops after the
 * same first steps supplies the snapshot.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TestCluster, type TestMember } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

function withSnapshot(before: (cluster: TestCluster) => void = () => undefined) {
  const prepared = (): TestCluster => {
    const config = { distrustDisk: true, snapshotEntries: 12, snapshotCatchUpEntries: 4 };
    const made = new TestCluster({ size: 3, config });
    accepted(made.call(made.elect(), putOf("k", "old")));
    made.pass(1_000);
    before(made);
    return made;
  };
  const [cluster, twin, stops] = [prepared(), prepared(), [] as string[]];
  for (const each of [...cluster.members, ...twin.members])
    each.onStop = (reason) => stops.push(`${each.name}: ${reason}`);
  const restore = (each: TestMember): TestMember => {
    const position = cluster.members.indexOf(each);
    const restored = twin.member(position + 1);
    restored.isCutOff = false;
    cluster.members[position] = restored;
    return restored;
  };
  return { cluster, stops, restore };
}

function rolesOf({ leader, followers: [follower, other] }: TestCluster) {
  if (follower === undefined || other === undefined) throw new Error("there are three members");
  return { leader, follower, other };
}

const valuesIn = (cluster: TestCluster) => cluster.members.flatMap((each) => pairs(cluster.call(each, rangeOf("k"))));
const stopOf = ({ name }: TestMember, text: string) => expect.stringMatching(new RegExp(`^${name}: .*${text}`));

test("a restored follower names the rollback, and recovers at its next start", () => {
  const { cluster, stops, restore } = withSnapshot();
  accepted(cluster.call(cluster.leader, putOf("k", "new")));
  const restored = restore(rolesOf(cluster).follower);
  cluster.pass(500);
  expect(stops).toEqual([stopOf(restored, "rolled back while it ran.*snapshot with memory.*start it again")]);
  cluster.start(restored);
  cluster.pass(2_000);
  expect(valuesIn(cluster)).toEqual(["k=new", "k=new", "k=new"]);
});

test("a restored leader stops before it takes the acknowledgements of lost entries for those of new ones", () => {
  const { cluster, stops, restore } = withSnapshot();
  for (const value of ["a", "b"]) accepted(cluster.call(cluster.leader, putOf("k", value)));
  const restored = restore(cluster.leader);
  const requests = ["x", "y", "z"].map((value) => cluster.submit(restored, putOf("k", value)));
  expect(requests.flatMap((id) => cluster.reply(restored, id) ?? [])).toEqual([]);
  expect(stops).toEqual([stopOf(restored, "as the leader.*snapshot with memory.*member remove")]);
});

test("a restored member does not apply entries that a later leader has replaced", () => {
  const { cluster, stops, restore } = withSnapshot((made) => {
    made.leader.isCutOff = true;
    for (let count = 0; count < 5; count++) made.submit(made.leader, putOf("k", "never committed"));
  });
  const { leader } = cluster;
  accepted(cluster.call(cluster.elect(), putOf("k", "new")));
  leader.isCutOff = false;
  cluster.pass(1_000);
  const restored = restore(leader);
  const {
    running,
    running: { appliedIndex },
  } = restored;
  cluster.pass(500);
  expect([stops, running.appliedIndex]).toEqual([[stopOf(restored, "had acknowledged")], appliedIndex]);
});

test.each([
  ["continues loses a write despite distrustDisk, and its holder names that cause", false],
  ["is killed before it is connected loses nothing", true],
])("a restored process that %s", (_, isKilled) => {
  const { cluster, stops, restore } = withSnapshot();
  const { leader, follower, other } = rolesOf(cluster);
  other.isCutOff = true;
  accepted(cluster.call(leader, putOf("k", "new")));
  [leader.isCutOff, other.isCutOff] = [true, false];
  const restored = restore(follower);
  if (isKilled) cluster.start(restored);
  cluster.pass(5_000);
  leader.isCutOff = false;
  cluster.pass(5_000);
  expect(pairs(cluster.call(restored, rangeOf("k")))).toEqual([isKilled ? "k=new" : "k=old"]);
  expect(stops).toEqual(isKilled ? [] : [stopOf(leader, "restored from a snapshot with memory")]);
});

const actions = {
  put: (cluster, each) => cluster.submit(each, putOf("k", `${cluster.nowMs}`)),
  txns: (cluster, each) => cluster.submitAll(each, Array(5).fill(txnOf({ success: [putOf("t")] }))),
  read: (cluster, each) => cluster.submit(each, rangeOf("k")),
  isolate(cluster, each) {
    for (const member of cluster.members) member.isCutOff = member === each;
  },
  connect(_, each) {
    each.isCutOff = false;
  },
  tick: (cluster) => cluster.pass(100),
  wait: (cluster) => cluster.pass(2_500),
} satisfies { [name: string]: (cluster: TestCluster, each: TestMember) => unknown };

test("a rollback at a random moment breaks no assertion, and no member stops without one", async () => {
  const position = fc.integer({ min: 1, max: 3 });
  const names = Object.keys(actions) as (keyof typeof actions)[];
  const steps = fc.array(fc.tuple(fc.constantFrom(...names), position), { maxLength: 14, size: "max" });
  await fc.assert(
    fc.property(steps, steps, position, steps, (before, between, restored, after) => {
      const run = (cluster: TestCluster, list: typeof before): void => {
        for (const [name, at] of list) actions[name](cluster, cluster.member(at));
      };
      const { cluster, stops, restore } = withSnapshot((made) => run(made, before));
      run(cluster, between);
      expect(stops).toEqual([]);
      restore(cluster.member(restored));
      run(cluster, after);
      for (const each of cluster.members) each.isCutOff = false;
      cluster.pass(3_000);
      expect(stops.filter((text) => !text.includes("snapshot with memory"))).toEqual([]);
    }),
    { numRuns: 60 },
  );
});
