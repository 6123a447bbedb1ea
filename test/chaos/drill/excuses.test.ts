import { join } from "node:path";
import { expect, test } from "vitest";
import { FaultPointFiles } from "../../../chaos/drill/disk/fault-point-files.ts";
import { PlainDisks } from "../../../chaos/drill/disk/plain-disks.ts";
import { withoutUnpromised } from "../../../chaos/drill/faults/unpromised.ts";
import { excuseFullDisk } from "../../../chaos/drill/observe/full-machine.ts";
import { FaultPoints } from "../../../chaos/member/disk/fault-points.ts";
import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { faultEventOf } from "../../../scenarios/run/faults/fault-effect.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { Recorder } from "../../scenarios/check/history-kit.ts";

const crash = (member: string, endedAtMs: number) =>
  crashViolation(member, { status: { type: "code", code: 2 }, endedAtMs }, []);
const ofCall = (rule: string, id: number): Violation => ({ rule, text: "wrong", calls: [id], watches: [] });

test.each([
  ["a crash before it", crash("a", 500), "violated"],
  ["a crash after it", crash("a", 1_500), "unknown"],
  ["a wrong answer before it", ofCall("wrong-answer", 1), "violated"],
  ["a wrong answer after it", ofCall("wrong-answer", 2), "unknown"],
  ["the loss of an earlier write", ofCall("lost-write", 1), "unknown"],
])("with an old copy of a disk, %s", (_what, violation, verdict) => {
  const restore = faultEventOf("restoreDisk", { members: ["a"], detail: "" }, 1_000);
  const { events } = new Recorder().put(1, "k", "v", 2).add(restore).at(2_000).get(2, "k", 2);
  expect(withoutUnpromised([resultOf("any", [violation], 1, "")], events)).toMatchObject([{ verdict }]);
});

test.each([
  ["b", true, "violated"],
  ["a", true, "unknown"],
  ["b", false, "unknown"],
])("after a restore of a, a wrong watch at %s (guarded: %s) is %s", (member, isGuarded, verdict) => {
  const events: HistoryEvent[] = [
    {
      type: "watchOpen",
      watch: 1,
      client: 1,
      atMs: 0,
      member,
      key: "k",
      prevKv: false,
      noPut: false,
      noDelete: false,
      progressNotify: false,
    },
    faultEventOf("restoreDisk", { members: ["a"], detail: "" }, 1_000),
  ];
  const check = resultOf("watch", [{ rule: "watch-gap", text: "wrong", calls: [], watches: [1] }], 1, "");
  expect(withoutUnpromised([check], events, isGuarded)).toMatchObject([{ verdict }]);
});

test("a full disk of this machine explains only the crash of a member that met it, also beside failing syncs", () => {
  const excused = (member: string) =>
    excuseFullDisk([resultOf("members-stay-up", [crash(member, 1)], 3, "")], {
      members: ["a"],
      needs: new Set(["failingSync"]),
    });
  expect([...excused("a"), ...excused("b")]).toMatchObject([{ verdict: "unknown" }, { verdict: "violated" }]);
});

test.each<[string, (disks: PlainDisks) => Promise<unknown>, (points: FaultPoints) => unknown, string]>([
  ["full", (disks) => disks.fill("n1"), (points) => points.simulatesFullDisk, "failedAtMs"],
  ["failing", (disks) => disks.failSyncs("n1", { persistent: false }), (it) => it.takeSyncFailure(), "failedAtMs"],
  ["slow", (disks) => disks.slowSyncs("n1", 5), (points) => points.slowSyncMs, "delayedAtMs"],
])("a drill learns when its member meets the fault point of a %s disk", async (_kind, make, meet, use) => {
  const directory = temporaryFolder();
  const disks = new PlainDisks({ directory, points: new FaultPointFiles(directory), areSmall: false });
  const member = new FaultPoints(join(directory, "n1.faults"));
  meet(member);
  await make(disks);
  expect(await disks.useOf("n1")).toEqual({});
  meet(member);
  expect(await disks.useOf("n1")).toEqual({ [use]: expect.any(Number) });
});
