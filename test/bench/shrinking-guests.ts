/*
 * Shrinks the first failure of each cause that a search of a Go server has told, with the default budget.
 *
 *     faultline sim --search-runs 60 --target etcd@3.5.2 --no-shrink --drills 0 --out FOLDER
 *     node --import tsx test/bench/shrinking-guests.ts FOLDER [--causes 10] [--only PATTERN] [--attempts]
 *
 * `--only` selects among these causes by their text or directory. `--attempts` prints each run.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { spending } from "../../reports/campaign/budget.ts";
import { readRun } from "../../reports/files/read-run.ts";
import { findingsOf, focusedOn, groupOfCause, toldCausesOf } from "../../scenarios/findings/causes.ts";
import { callsOf, sizeOf } from "../../scenarios/findings/shrink/shrink-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { readPlan } from "../../sim/campaign/read-plan.ts";
import { showingCauseOf, shrinkFailure } from "../../sim/campaign/shrink-failure.ts";
import { defaultShrinking } from "../../sim/commands/write-run-command.ts";
import { guestScope } from "../../sim/guest/scope.ts";
import { isGuestPlan } from "../../sim/guest/world/target.ts";
import { defaultMode, type RunMode } from "../../sim/scope.ts";
import { printFigure } from "./cost/figure.ts";

const goal = { parts: 30, cpuS: 120 };

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    causes: { type: "string", default: "10" },
    only: { type: "string", default: "" },
    attempts: { type: "boolean" },
  },
});
const [folder] = positionals;
if (folder === undefined) throw new Error("give the output folder of a search");

/** A search runs its seeds in ascending order. */
function firstFailuresIn(out: string) {
  const firsts = new Map<string, { readonly name: string; readonly cause: string; readonly failed: RunResult }>();
  const names = readdirSync(out).filter((name) => existsSync(join(out, name, "verdict.json")));
  for (const name of names.sort((a, b) => a.localeCompare(b, "en", { numeric: true }))) {
    const plan = readPlan(join(out, name));
    if (!isGuestPlan(plan)) throw new Error(`${name} is no run of a Go server`);
    const run = { ...readRun(join(out, name)).run, plan };
    for (const finding of toldCausesOf(findingsOf(run))) {
      if (firsts.has(groupOfCause(finding))) continue;
      const failed = focusedOn(run, (cause) => (cause === finding.cause ? 0 : 1)) ?? run;
      firsts.set(groupOfCause(finding), { name, cause: finding.cause, failed });
    }
  }
  return [...firsts.values()];
}

function cpuS(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000_000;
}

const partsText = ({ faults, clients, watches, phases }: Plan): string =>
  `${faults.length} faults, ${clients.length} clients, ${callsOf(clients).length} calls, ${watches.length} watches, ${phases.safetyMs} ms`;

const failures = firstFailuresIn(folder)
  .slice(0, Number(values.causes))
  .filter(({ name, cause }) => new RegExp(values.only).test(`${name} ${cause}`));
let met = 0;
for (const { name, cause, failed } of failures) {
  const beganS = cpuS();
  const runOnGuests = async (plan: Plan, { untilMs }: Pick<RunMode, "untilMs"> = {}) => {
    const run = await guestScope.run(plan, { ...defaultMode, untilMs });
    if (values.attempts) {
      const result = showingCauseOf(failed, run) === undefined ? "lost" : "kept";
      process.stderr.write(`  ${(cpuS() - beganS).toFixed(1)} s, ${result}: ${partsText(plan)}\n`);
    }
    return run;
  };
  const { plan, tries } = await shrinkFailure(failed, {
    mayGoOn: spending(defaultShrinking(true)),
    pool: { runOnGuests },
  });
  const spentS = cpuS() - beganS;
  if (sizeOf(plan) <= goal.parts && spentS <= goal.cpuS) met += 1;
  const figures = `${sizeOf(failed.plan)} to ${sizeOf(plan)} parts, ${tries} runs, ${spentS.toFixed(0)} CPU s`;
  process.stderr.write(`${figures}: ${cause} (${name})\n`);
}
printFigure({
  what: `first failures of ${failures.length} causes that shrink to ${goal.parts} parts in ${goal.cpuS} CPU seconds`,
  unit: "%",
  value: (100 * met) / failures.length,
  atLeast: 80,
});
