/*
 * `faultline sim --exhaustive` explores all interleavings of small scenarios instead of random seeds. The command
 * passes only when it has exhausted a scenario or reached a limit from the command line.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { linesOfScreen, row, rows } from "../../reports/explain/screen.ts";
import { exitCodeOfVerdict } from "../../reports/explain/verdict.ts";
import { fileNameOf } from "../../reports/files/run-directory.ts";
import { withAbortSignal } from "../../reports/host/abort-signal.ts";
import { Progress } from "../../reports/host/command.ts";
import { faultlineLine } from "../../reports/host/command-line.ts";
import { afterVerdict, exitCodes, UsageError } from "../../reports/host/exit-code.ts";
import { amountText, countText } from "../../reports/host/html.ts";
import { replaceTextFile, requireWritableDirectory } from "../../reports/host/output.ts";
import { printResult } from "../../reports/host/print.ts";
import { smallScenarioNamed, smallScenarios } from "../../scenarios/catalog/small/index.ts";
import type { SmallScenario } from "../../scenarios/catalog/small/small-scenario.ts";
import { ownMember, type Tested, testedText } from "../../scenarios/history/tested.ts";
import { didYouMean } from "../../scenarios/similar-names.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { type Ending, Explorer } from "../scopes/raft/exhaustive/explorer.ts";
import { describePath } from "../scopes/raft/exhaustive/path.ts";

export interface ExhaustiveFlags {
  readonly depth?: number;
  readonly statesMax?: number;
  readonly budgetS?: number;
  readonly out: string;
  readonly json?: true;
}

/** A state takes about 60 bytes. */
export const statesMaxDefault = 12_000_000;
/** States to expand before the time limit is checked again. */
const sliceStates = 500;

type End = Ending | "time" | "interrupted";

/** The JSON line of a scenario, and verdict.json of a kept run. */
interface ExhaustiveReport {
  readonly scenario: string;
  readonly tested: Tested;
  readonly verdict: "holds" | "violated" | "unknown";
  readonly end: End;
  readonly states: number;
  readonly transitions: number;
  /** All paths of this length were tried; for a violation, the length of the path to it. */
  readonly depth: number;
  /** States found but not expanded. */
  readonly waiting: number;
  readonly wallMs: number;
  readonly statesPerSecond: number;
  /** Upper bound for the probability that two different states were taken for one. */
  readonly collisionChance: number;
  readonly rule: string | null;
  readonly text: string | null;
  readonly steps: readonly string[];
  readonly run: string | null;
}

/**
 * @param names all small scenarios when empty
 * @returns exit code
 */
export async function exhaust(names: readonly string[], flags: ExhaustiveFlags): Promise<number> {
  const chosen = chosenBy(names);
  return withAbortSignal(async (signal) => {
    const ends: ExhaustiveReport[] = [];
    for (const scenario of chosen) {
      if (signal.aborted) break;
      const report = await explore(scenario, flags, signal);
      ends.push(report);
      if (flags.json) process.stdout.write(`${JSON.stringify({ ...report, tool: toolVersion })}\n`);
    }
    const failed = ends.filter(({ verdict }) => verdict === "violated");
    const isComplete = !signal.aborted && ends.every(({ verdict }) => verdict === "holds");
    const verdict = failed.length > 0 ? "violated" : isComplete ? "holds" : "unknown";
    const exhausted = ends.filter(({ end }) => end === "exhausted").length;
    const lines = linesOfScreen({
      head: row("run", `${testedText(ownMember)}, all interleavings of small scenarios`),
      failures: failed.map((report) => linesOfFailure(report, flags)),
      summary: ends.flatMap((report) => linesOfExtent(report, flags)),
      page: undefined,
      verdict,
      figures: `${exhausted} of ${amountText(chosen.length, "scenario")} exhausted${verdict === "holds" && exhausted < chosen.length ? ", and the others up to your limits" : ""}`,
    });
    printResult(lines, flags);
    return verdict === "unknown" && signal.aborted ? exitCodes.interrupted : exitCodeOfVerdict(verdict);
  });
}

/** The small scenarios as lines for `--help`. */
export const smallScenariosHelp = smallScenarios.map(({ name, why }) => [name, why] as const);

function chosenBy(names: readonly string[]): readonly SmallScenario[] {
  if (names.length === 0) return smallScenarios;
  const known = smallScenarios.map(({ name }) => name);
  return names.map((name) => {
    const scenario = smallScenarioNamed(name);
    if (scenario !== undefined) return scenario;
    const hint = didYouMean(name, known, `there are ${known.join(", ")}`);
    throw new UsageError(`no small scenario is named "${name}"; ${hint}`);
  });
}

/** A limit from the command line is an expected end. The default limit of states only protects memory. */
const isExpected = (end: End, { statesMax }: ExhaustiveFlags): boolean =>
  end === "exhausted" || end === "depth" || end === "time" || (end === "states" && statesMax !== undefined);

async function explore(scenario: SmallScenario, flags: ExhaustiveFlags, stop: AbortSignal): Promise<ExhaustiveReport> {
  const progress = new Progress();
  const startedMs = performance.now();
  const explorer = new Explorer(scenario, {
    statesMax: flags.statesMax ?? statesMaxDefault,
    depthMax: flags.depth,
  });
  let end: End | undefined;
  while (end === undefined) {
    explorer.advance(sliceStates);
    const seconds = (performance.now() - startedMs) / 1_000;
    const { states, depth, waiting } = explorer;
    progress.show(
      `${scenario.name}: depth ${depth}, ${countText(states)} states, ${countText(waiting)} waiting, ${countText(states / Math.max(seconds, 0.001))}/s`,
    );
    end = explorer.ending;
    if (end !== undefined) break;
    if (flags.budgetS !== undefined && seconds >= flags.budgetS) end = "time";
    await nextTurn();
    if (stop.aborted) end = "interrupted";
  }
  progress.clear();
  const wallMs = performance.now() - startedMs;
  const { violation } = explorer;
  const steps = violation === undefined ? [] : describePath(explorer.cluster, violation.path);
  const report: ExhaustiveReport = {
    scenario: scenario.name,
    verdict: end === "violated" ? "violated" : isExpected(end, flags) ? "holds" : "unknown",
    end,
    states: explorer.states,
    transitions: explorer.transitions,
    depth: violation?.path.length ?? explorer.depth,
    waiting: end === "exhausted" ? 0 : explorer.waiting,
    wallMs: Math.round(wallMs),
    statesPerSecond: Math.round((explorer.states / Math.max(wallMs, 1)) * 1_000),
    collisionChance: explorer.collisionProbability,
    tested: ownMember,
    rule: violation?.rule ?? null,
    text: violation?.text ?? null,
    steps,
    run: violation === undefined ? null : join(flags.out, fileNameOf(`${scenario.name}-exhaustive`)),
  };
  const { run, verdict } = report;
  return { ...report, run: (run && (await afterVerdict(verdict, () => keep(report, run, scenario)))) ?? null };
}

/** Writes the path, the verdict and the scenario to a directory, and returns that. */
function keep(report: ExhaustiveReport, path: string, scenario: SmallScenario): string {
  requireWritableDirectory("--out", path);
  // The verdict is written last, so that it never stands beside the files of another search.
  rmSync(join(path, "verdict.json"), { force: true });
  replaceTextFile(join(path, "path.txt"), `${report.steps.join("\n")}\n`);
  replaceTextFile(join(path, "scenario.json"), `${JSON.stringify(scenario, undefined, 2)}\n`);
  replaceTextFile(join(path, "verdict.json"), `${JSON.stringify({ tool: toolVersion, ...report }, undefined, 2)}\n`);
  return path;
}

function linesOfExtent(report: ExhaustiveReport, flags: ExhaustiveFlags): string[] {
  const { scenario, end, states, transitions, depth, wallMs, statesPerSecond, collisionChance } = report;
  return rows(end === "exhausted" || end === "violated" ? "tried" : "untested", [
    `${scenario}: ${endText(report, flags)}; ${countText(states)} states, ${countText(transitions)} transitions, depth ${depth}, ${(wallMs / 1_000).toFixed(1)} s`,
    `${countText(statesPerSecond)} states/s; probability that two states were confused: below ${collisionChance.toExponential(0)}`,
  ]);
}

function linesOfFailure({ scenario, rule, text, steps, run }: ExhaustiveReport, flags: ExhaustiveFlags): string[] {
  // The other limits only end a search earlier.
  const limit = flags.statesMax === undefined ? [] : ["--states-max", String(flags.statesMax)];
  return [
    ...rows("failure", [`${rule}: ${text}`, ...steps]),
    ...row("repeat", faultlineLine(["sim", "--exhaustive", scenario, ...limit])),
    ...row("wrote", run ?? undefined),
  ];
}

function endText({ end, waiting }: ExhaustiveReport, flags: ExhaustiveFlags): string {
  const open = `not exhausted: ${countText(waiting)} states not expanded`;
  const inMemory = `${countText(statesMaxDefault)} states, to limit memory (--states-max raises the limit)`;
  return {
    exhausted: "exhausted",
    violated: "a rule was broken",
    states: `stopped at ${flags.statesMax === undefined ? inMemory : "--states-max"}, ${open}`,
    depth: `stopped at --depth, ${open}`,
    time: `stopped at --budget-s, ${open}`,
    interrupted: `interrupted, ${open}`,
  }[end];
}
