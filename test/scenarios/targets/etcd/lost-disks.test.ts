/*
 * The replacement of a member that has lost its disk, on a fake member in virtual time.
 */
import { expect, test } from "vitest";
import { atOnce, launch, ready, type Work } from "../../../../scenarios/run/work.ts";
import { LostDisks, type MemberDisks } from "../../../../scenarios/targets/etcd/lost-disks.ts";
import { virtualClock } from "../../run/virtual-clock.ts";

const refusal = '{"level":"fatal","msg":"discovery failed","error":"member 1f has already been bootstrapped"}';

/** Wipes n1, and starts it once for each entry of `healings`. Returns the remarks on each start. */
function startsOf(
  member: "ends" | "crashes" | "creates a log" | "hangs",
  hasMajority: boolean,
  healings: readonly boolean[],
) {
  const { nowMs, later, run } = virtualClock();
  const expectedEnds: boolean[] = [];
  const unused = (): never => expect.unreachable();
  const disks: MemberDisks = {
    ...{ nowMs, later, copy: unused, restore: unused, changeLog: unused },
    wipe: () => atOnce(),
    stateOf: () => ((member === "ends" || member === "crashes") && nowMs() >= 1_000 ? "down" : "running"),
    hasLog: () => member === "creates a log" && nowMs() >= 1_000,
    lastLines: () => [member === "ends" ? refusal : "cannot open the backend"],
    expectRefusal: (_, isExpected) => void expectedEnds.push(isExpected),
  };
  const lost = new LostDisks(disks, {
    hasMajority: () => ready(hasMajority),
    replace: (name) => ready({ members: [name], detail: "" }),
  });
  const remarks: string[] = [];
  function* steps(): Work {
    yield* lost.faults.wipeDisk?.("n1") ?? unused();
    for (const isHealing of healings) remarks.push((yield* lost.replaceWiped(["n1", "n2"], { isHealing })).join());
  }
  launch(steps());
  run();
  return { remarks, expectedEnds, endMs: nowMs() };
}

const replaced = "n1 refused to start on an empty disk and was removed and added again";

test("a member that refuses its empty disk is replaced once", () => {
  expect(startsOf("ends", true, [false, false]).remarks).toEqual([replaced, ""]);
});

test("a member that exits on its empty disk for another reason is not replaced", () => {
  expect(startsOf("crashes", true, [false, true])).toMatchObject({ remarks: ["", ""], expectedEnds: [true, true] });
});

test("without a majority, only a healing tries the replacement", () => {
  expect(startsOf("ends", false, [false, true]).remarks).toEqual([expect.stringContaining("replaced yet"), replaced]);
});

test.each([
  ["creates a log", 1_000],
  ["hangs", 60_000],
] as const)("a member that %s is not replaced, and its later end has no excuse", (member, endMs) => {
  expect(startsOf(member, true, [true, true])).toEqual({ remarks: ["", ""], expectedEnds: [true, false], endMs });
});

test("a copy from before the replacement of its member is not restored", () => {
  const unused = (): never => expect.unreachable();
  const disks: MemberDisks = {
    ...{ ...virtualClock(), restore: unused, changeLog: unused, hasLog: unused },
    ...{ copy: () => atOnce(), wipe: () => atOnce(), expectRefusal: () => undefined, lastLines: () => [refusal] },
    stateOf: () => "down",
  };
  const lost = new LostDisks(disks, { hasMajority: unused, replace: (name) => ready({ members: [name], detail: "" }) });
  const results: unknown[] = [];
  function* steps(): Work {
    yield* lost.faults.copyDisk?.("n1", { fault: "copyDisk", target: "n1", label: "old" }) ?? unused();
    yield* lost.faults.wipeDisk?.("n1") ?? unused();
    yield* lost.replaceWiped(["n1"], { isHealing: true });
    results.push(yield* lost.faults.restoreDisk?.({ fault: "restoreDisk", label: "old" }) ?? unused());
  }
  launch(steps());
  expect(results).toMatchObject([{ skipped: true, detail: expect.stringContaining("copy the disk again") }]);
});

test("only a loss that was made explains lost state, at its member and from its time on", () => {
  const unused = (): never => expect.unreachable();
  const disks: MemberDisks = {
    ...{ later: unused, changeLog: unused, hasLog: unused, lastLines: unused, expectRefusal: unused, stateOf: unused },
    ...{ nowMs: () => 500, copy: () => atOnce(), wipe: () => atOnce(), restore: () => ready(undefined) },
  };
  const lost = new LostDisks(disks, undefined);
  function* steps(): Work {
    yield* lost.faults.copyDisk?.("n1", { fault: "copyDisk", target: "n1", label: "old" }) ?? unused();
    yield* lost.faults.restoreDisk?.({ fault: "restoreDisk", label: "other" }) ?? unused();
    yield* lost.faults.wipeDisk?.("n2") ?? unused();
  }
  launch(steps());
  expect([lost.lostUntil(499), lost.lostUntil(500)]).toEqual([[], ["n2"]]);
});
