/*
 * The result of a run as one line for a terminal, as a JSON object and as an exit code.
 */

import { asPassed, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import type { VerdictWord } from "../../scenarios/check/verdict.ts";
import type { FaultEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import { procedureEvent } from "../../scenarios/history/procedure.ts";
import { isOwnTarget, ranCommands, ranOnNodes, testedOf } from "../../scenarios/history/tested.ts";
import { programCheck } from "../../scenarios/targets/client/program-failure.ts";
import { namesStore } from "../../scenarios/targets/store/store-name.ts";
import { accountOfRun } from "../../scenarios/verdict/account.ts";
import type { Judgement } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { tallyOfRun } from "../../scenarios/verdict/run-tally.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { exitCodes } from "../host/exit-code.ts";
import { amountText, durationText } from "../host/html.ts";
import { callCountOf } from "./account-text.ts";
import { countOfDoubts } from "./doubt-text.ts";
import { row } from "./screen.ts";

/** Only "holds" passes; "unknown" fails. */
export const exitCodeOfVerdict = (verdict: VerdictWord): number =>
  verdict === "holds" ? exitCodes.passed : exitCodes.failed;

const exitCodeOfUnknown = {
  runs: exitCodes.failed,
  shards: exitCodes.usage,
  machine: exitCodes.broken,
  signal: exitCodes.interrupted,
} as const;

/** The exit code of a command. A violation outranks an interruption. */
export const exitCodeOfJudgement = ({ verdict, unknownBy }: Judgement): number =>
  unknownBy === undefined ? exitCodeOfVerdict(verdict) : exitCodeOfUnknown[unknownBy];

/** One line for each reason other than a failed run for which a command has not passed. */
export const linesOfProblems = ({ problems }: Judgement): string[] =>
  problems.flatMap(({ name, text }) => (name === "doubt" ? [] : row(name === "unseen" ? "failure" : "untested", text)));

/** A sentence for violated drills of other servers with etcd's API, which a reader may take for Faultline's own member. */
export function findingOf({
  verdict,
  world,
  target,
  checks,
}: Pick<RunResult, "verdict" | "world" | "target" | "checks">): string | undefined {
  // The failure of a user's program or procedure says nothing about the members.
  const ofUser = [programCheck, procedureEvent];
  if (checks.every((check) => ofUser.includes(check.name) || check.verdict !== "violated")) return undefined;
  // A wrong procedure, such as one that wipes the volumes, also violates the other checks.
  if (checks.some((check) => check.name === procedureEvent && check.verdict === "violated")) return undefined;
  if (verdict !== "violated" || world !== "real" || isOwnTarget(target) || namesStore(target)) return undefined;
  const isOfWatches = checks.every((check) => check.name === "watch" || check.verdict !== "violated");
  const hint = isOfWatches ? "; if your release is known for this bug, accept it with --accepted DIR" : "";
  if (ranOnNodes({ world, target })) return `this is how your cluster itself behaves in this run${hint}`;
  return `this is how ${target} itself behaves in this run; no Faultline member took part`;
}

export interface FaultRow {
  readonly atMs: number;
  readonly fault: string;
  readonly member: string;
  readonly result: "done" | "skipped";
  readonly detail: string;
}

/** The faults of a history, for the JSON object and the fault table. */
export function faultRows(history: readonly HistoryEvent[]): FaultRow[] {
  return history
    .filter((event): event is FaultEvent => event.type === "fault")
    .map(({ atMs, fault, members, result, detail }) => ({ atMs, fault, member: members.join(","), result, detail }));
}

/**
 * The JSON object that `--json` prints for a run. Only a drill has `target`, `network`, `faults`, `impacts` and
 * `unavailableMs`; only a simulated run has `digest`, `events` and `simulatedMs`.
 *
 * @param runDirectory undefined if the run was not kept
 */
export function jsonOfRun(
  run: Omit<RunResult, "plan">,
  runDirectory: string | undefined,
): { readonly [field: string]: unknown } {
  return {
    scenario: run.scenario,
    seed: run.seed,
    ...(run.scope === undefined ? {} : { scope: run.scope }),
    ...(run.varied === undefined ? {} : { varied: run.varied }),
    ...(run.limit === undefined ? {} : { limit: run.limit }),
    ...(run.blocked ? { blocked: run.blocked } : {}),
    ...(run.known === undefined ? {} : { known: run.known }),
    ...(run.schedules === undefined ? {} : { schedules: run.schedules }),
    ...(run.recordedOnMachine === undefined ? {} : { recordedOnMachine: run.recordedOnMachine }),
    ...(run.causes && {
      causes: run.causes.map(({ cause, known, follows, mechanism }) => ({
        cause,
        isKnown: known !== undefined,
        follows,
        mechanism,
      })),
    }),
    ...(run.digest === undefined ? {} : { digest: run.digest }),
    ...(run.world === "real" ? { target: run.target, network: run.network ?? "proxy" } : {}),
    tested: testedOf(run),
    verdict: verdictForCommand(run),
    checks: run.checks.map(asPassed).map(({ name, verdict, detail, meant }) => {
      return { name, verdict, detail, ...(meant === undefined ? {} : { meant }) };
    }),
    ...accountOfRun(run),
    ...(run.tests && { tests: run.tests }),
    ...(run.startedAt && { startedAt: run.startedAt }),
    ...(run.cluster && { cluster: run.cluster }),
    ...(run.world === "real"
      ? { faults: faultRows(run.history), impacts: run.impacts ?? [], unavailableMs: run.unavailableMs ?? null }
      : {}),
    ...(run.events === undefined ? {} : { events: run.events }),
    ...(run.simulatedMs === undefined ? {} : { simulatedMs: run.simulatedMs }),
    wallMs: run.wallMs,
    operations: run.operations,
    run: runDirectory ?? null,
    tool: toolVersion,
  };
}

/** The origin of a run and its size. */
export function headlineOf(run: Omit<RunResult, "plan" | "history">): string {
  const { origin = `seed ${run.seed}` } = run;
  const size = ranCommands(run)
    ? ""
    : `${amountText(callCountOf(tallyOfRun(run), run.operations), run.scope === undefined ? "call" : "step")}, `;
  const gap =
    run.unavailableMs === undefined ? "" : `, at most ${durationText(run.unavailableMs)} without an acknowledged write`;
  return `${run.scenario} ${origin}${run.varied && !ranCommands(run) ? ", varied," : ""} on ${run.target}: ${size}${[...countOfDoubts(run), durationText(run.wallMs)].join(", ")}${gap}`;
}

/** For one part of a command, such as a run. Only the verdict of the whole command begins a line. */
export const linesOfPart = (text: string, verdict: string): string[] => row("tried", `${text} → ${verdict}`);
