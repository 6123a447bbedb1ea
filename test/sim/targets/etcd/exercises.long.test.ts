/*
 * The exercises on releases of etcd in the simulator. The first run on a machine compiles them.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { readPlanFile } from "../../../../reports/files/plan-file.ts";
import {
  exerciseNames,
  exercises,
  type PlannedExercises,
  procedureNames,
} from "../../../../scenarios/plan/exercises.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { buildsOfTarget } from "../../../../sim/targets/etcd/etcd-builds.ts";
import { readGauges } from "../../../../sim/targets/etcd/gauges.ts";
import { EtcdMember } from "../../../../sim/targets/etcd/member.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";
import { putsPlan } from "./puts-plan.ts";

const noGo = whyNoGo();

/** The leader loses its power, and starts again. */
async function planOn(release: string, planned: Partial<PlannedExercises>): Promise<Plan> {
  const plan = putsPlan((await buildsOfTarget(`etcd@${release}`)) ?? [], [
    { atMs: 700, fault: { fault: "kill", target: "leader", powerLoss: true } },
    { atMs: 1_200, fault: { fault: "restart", target: "all" } },
  ]);
  const none = { during: [], after: [], procedures: [] };
  return {
    ...plan,
    members: plan.members.map((member) => ({ ...member, flags: ["--bcrypt-cost=4"] })),
    checks: ["progress"],
    exercises: { ...none, pauseMs: 50, gatewayPercent: 30, isSmall: true, ...planned },
  };
}

describe.skipIf(noGo !== undefined)(`exercises in virtual time${noGo === undefined ? "" : `: ${noGo}`}`, () => {
  beforeAll(async () => {
    for (const release of ["3.5.17", "3.7.5"]) await planOn(release, {});
  }, 2 * buildMsMax);

  test("etcd 3.7.5 passes each exercise, and a run repeats exactly", async () => {
    const during = exerciseNames.filter((name) => exercises[name].beside !== "never");
    // These two meet open bugs of that release.
    const after = exerciseNames.filter((name) => name !== "oddRequests" && name !== "asRoot");
    const plan = await planOn("3.7.5", { during, after });
    const [first, second] = [await guestScope.run(plan), await guestScope.run(plan)];
    const check = first.checks.find(({ name }) => name === "exercises");
    expect(check).toMatchObject({ verdict: "holds" });
    expect(check?.judged).toBeGreaterThan(exerciseNames.length);
    expect(first.checks).toContainEqual(expect.objectContaining({ name: "leaks", verdict: "holds", judged: 3 }));
    expect(first.untested).toContainEqual(expect.objectContaining({ kind: "test", name: "v2" }));
    expect([second.digest, second.checks]).toEqual([first.digest, first.checks]);
  });

  test("etcd 3.7.5 keeps its state through every procedure but the restore, which is listed as not tested", async () => {
    const result = await guestScope.run(await planOn("3.7.5", { after: ["records"], procedures: procedureNames }));
    expect(result.checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
    expect(result.untested).toContainEqual(expect.objectContaining({ kind: "test", name: "restore" }));
  });

  test("a leak that only an exercise causes is found, although a procedure restarts the members", async () => {
    const gauges = new Set<string>();
    const spy = vi.spyOn(EtcdMember.prototype, "readGauges").mockImplementation(function (this: EtcdMember, onGauge) {
      readGauges(this.machine, (name) => gauges.add(name));
      onGauge("planted", 3 * this.lines.filter((line) => line.includes('"added a user"')).length);
    });
    onTestFinished(() => spy.mockRestore());
    const plan = await planOn("3.7.5", { after: ["records"], procedures: ["crash"] });
    const { checks } = await guestScope.run({ ...plan, faults: [] });
    expect(checks.flatMap(({ violations }) => violations)).toMatchObject(
      plan.members.map(({ name }) => ({ rule: "gauge-leak", place: "planted", member: name })),
    );
    expect(gauges.size).toBe(4);
  });

  test("the put of a refused transaction stays in etcd 3.5.17, and the plan shrinks to that exercise", async () => {
    const out = temporaryFolder();
    const file = join(out, "plan.json");
    writeFileSync(file, serialisePlan(await planOn("3.5.17", { during: ["records"], after: ["leases", "keys"] })));
    const { code, stdout } = await printedBy(() => run(["replay", file, "--no-shrink", "--out", out]));
    expect([code, stdout]).toEqual([1, expect.stringContaining("refused-write-applied")]);
    const directory = join(out, "puts-1-etcd-3.5.17-replay");
    await printedBy(() => run(["shrink", directory, "--shrink-runs", "6"]));
    const { plan } = readPlanFile(join(directory, "shrunk.json"));
    expect(plan).toMatchObject({ exercises: { during: [], after: ["keys"] } });
    expect(readFileSync(join(directory, "report.html"), "utf8")).toContain("has the put of a refused transaction");
  });
});
