/*
 * etcd's operator on fake members, in virtual time.
 */
import { expect, test } from "vitest";
import type { BytesResult } from "../../../../scenarios/run/clients/member-client.ts";
import type { FaultResult } from "../../../../scenarios/run/faults/fault-effect.ts";
import { atOnce, launch, ready, type Work } from "../../../../scenarios/run/work.ts";
import { EtcdOperator, type OperatedMember } from "../../../../scenarios/targets/etcd/operator.ts";
import { virtualClock } from "../../run/virtual-clock.ts";

/** One member, which runs 3.5.0 and refuses each call. `defragmented` undefined: it never answers that request. */
function worldOf({ defragmented, versionAt }: { defragmented?: BytesResult; versionAt?: (ms: number) => string } = {}) {
  const { nowMs, later, run } = virtualClock();
  const events: string[] = [];
  const note = (event: string): void => void events.push(`${nowMs()} ${event}`);
  const answering = (answer: () => void) => {
    later(1, answer);
    return () => note("cancelled");
  };
  const member: OperatedMember = {
    ...{ name: "n1", peerUrl: "http://n1", membership: () => "now", isRunning: () => true },
    client: {
      call: ({ type }, _, done) => answering(() => done({ type: "status", code: "UNKNOWN", text: `no ${type}` })),
      callBytes: (_path, _request, _, done) => answering(() => defragmented && done(defragmented)),
    },
    askVersions: (answer) => answering(() => answer({ etcdcluster: versionAt?.(nowMs()) })),
    rejoin: () => atOnce(() => note("rejoin")),
  };
  const releaseOf = (version: string) => ({
    version,
    isRunBy: () => version === "3.5.0",
    restart: () => atOnce(() => note(`restart ${version}`)),
  });
  const operator = new EtcdOperator({
    ...{ nowMs, later, launch, members: [member], delaysFaults: false, mayRaiseAlarms: false, releaseFlag: "--x" },
    notice: (_, moment) => note(moment),
    expectEnds: (_, areExpected) => void events.push(`expectEnds ${areExpected}`),
    apply: () => atOnce(() => note("apply")),
    releases: () => ready(["3.5.0", "3.7.5"].map(releaseOf)),
  });
  const resultOf = (work: Work<FaultResult>): FaultResult | undefined => {
    const results: FaultResult[] = [];
    launch(work, (result) => results.push(result));
    run();
    return results[0];
  };
  return { operator, events, resultOf, run, nowMs };
}

test.each<[BytesResult | undefined, boolean]>([
  [{ type: "bytes", bytes: new Uint8Array() }, true],
  [undefined, true],
  [{ type: "status", code: "DEADLINE_EXCEEDED", text: "late" }, true],
  [{ type: "connectionLost" }, true],
  [{ type: "connectionRefused" }, false],
  [{ type: "status", code: "UNIMPLEMENTED", text: "unknown method" }, false],
])("a defragmentation with the answer %j is made: %s", (defragmented, isMade) => {
  const { operator, resultOf, events } = worldOf(defragmented && { defragmented });
  expect(resultOf(operator.defragment("n1"))?.skipped !== true).toBe(isMade);
  expect(events.includes("1 defragmentFinished")).toBe(defragmented?.type === "bytes");
  expect(events.includes("3000 cancelled")).toBe(defragmented === undefined);
});

test("a change of release waits until the cluster version allows it", () => {
  const { operator, resultOf, events } = worldOf({ versionAt: (ms) => (ms < 1_000 ? "3.5.0" : "3.6.0") });
  expect(resultOf(operator.changeRelease("n1", "3.7.0"))?.detail).toBe("shut down and started with 3.7.5");
  expect(events).toEqual(["1006 restart 3.7.5"]);
});

test.each([
  ["3.7.5", "etcd cannot skip a release from 3.5.0 to 3.7.5"],
  ["3.5.9", "it runs 3.5.0 already"],
  ["3.6.0", "the run has no build of 3.6.0; add one with --x"],
])("a change to %s is skipped: %s", (version, detail) => {
  const { operator, resultOf, events } = worldOf({ versionAt: () => "3.5.0" });
  expect([resultOf(operator.changeRelease("n1", version)), events]).toMatchObject([{ skipped: true, detail }, []]);
});

test("a removal that the cluster refuses changes no process, and no longer excuses an end", () => {
  const { operator, resultOf, events } = worldOf();
  const none = { add: [], addLearners: [], promote: [], demote: [], transferTo: [] };
  const result = resultOf(operator.change({ ...none, fault: "removeMember", remove: ["n1"] }, "n1"));
  expect(result).toMatchObject({ skipped: true, detail: expect.stringMatching(/^given up.*no memberList/) });
  expect(events).toEqual(["expectEnds true", "expectEnds false"]);
});

test("a new member is started again only up to a limit", () => {
  const { operator, events, run } = worldOf();
  while (operator.repeatJoin("n1")) run();
  expect([events.length, events.at(-1)]).toEqual([30, "15000 rejoin"]);
});

test("the disarming of alarms ends by itself, and earlier on request", () => {
  const [alone, stopped] = [worldOf(), worldOf()];
  for (const { operator } of [alone, stopped]) operator.disarm({ isHealing: false });
  launch(stopped.operator.stopDisarming());
  for (const { run } of [alone, stopped]) run();
  expect([alone.nowMs(), stopped.nowMs()]).toEqual([10_200, 200]);
});
