/*
 * Follows the slow runs of a pool. Their threads report once a second, so that a user can tell a slow run from a hang.
 * Ctrl-C ends a thread at once, so the reports also carry the logs.
 */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parentPort, threadId } from "node:worker_threads";
import { assert } from "../../core/index.ts";
import { fileNameOf, RunDirectory } from "../../reports/files/run-directory.ts";
import { printOverProgress } from "../../reports/host/command.ts";
import { secondsText } from "../../reports/host/html.ts";
import { row } from "../../reports/host/labels.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunPosition, RunProgress } from "../world/run-log.ts";

/** A message of a thread. */
export type SlowRunReport = { readonly threadId: number } & (
  | { readonly type: "begun"; readonly plan: Plan; readonly progress: RunProgress }
  | { readonly type: "advanced"; readonly progress: RunProgress }
  | { readonly type: "ended" }
);

/** Runs the work on a worker thread, and sends its progress to the pool. */
export async function reportingProgress<Result>(
  plan: Plan,
  work: (onProgress: (progress: RunProgress) => void) => Promise<Result>,
): Promise<Result> {
  const send = (report: SlowRunReport): void => parentPort?.postMessage(report);
  let hasBegun = false;
  try {
    return await work((progress) => {
      send(hasBegun ? { type: "advanced", threadId, progress } : { type: "begun", threadId, plan, progress });
      hasBegun = true;
    });
  } finally {
    if (hasBegun) send({ type: "ended", threadId });
  }
}

interface SlowRun {
  readonly plan: Plan;
  readonly lines: (readonly TraceEvent[])[];
  /** The real time of its first report. */
  readonly beganMs: number;
  position: RunPosition;
}

const phaseTexts: { readonly [Phase in RunPosition["phase"]]: string } = {
  start: "start",
  safety: "test",
  liveness: "recovery",
  final: "final reads",
  inspection: "check for idle work and leaks",
};

/** A run is unusually slow after this time, and after this many times the mean of the ended runs that had reported. */
const slowMsMin = 10_000;
const slowFactor = 3;

/** The runs that have reported and have not ended. */
export class SlowRuns {
  /** By thread, the oldest first. */
  readonly #runs = new Map<number, SlowRun>();
  readonly #ended = { runs: 0, ms: 0 };

  readonly note = (report: SlowRunReport): void => {
    if (report.type === "ended") {
      const nowMs = performance.now();
      this.#ended.runs += 1;
      this.#ended.ms += nowMs - (this.#runs.get(report.threadId)?.beganMs ?? nowMs);
      this.#runs.delete(report.threadId);
      return;
    }
    const { lines, remark, ...position } = report.progress;
    if (remark !== undefined) printOverProgress(remark);
    if (report.type === "begun")
      this.#runs.set(report.threadId, { plan: report.plan, lines: [], beganMs: performance.now(), position });
    const run = this.#runs.get(report.threadId);
    assert(run !== undefined, "a run begins before it advances");
    run.position = position;
    run.lines.push(lines);
  };

  /** Says where the oldest run is, for a progress line. Undefined unless that run is unusually slow. */
  readonly activity = (): string | undefined => {
    const [run] = this.#runs.values();
    const usualMs = this.#ended.ms / Math.max(1, this.#ended.runs);
    if (run === undefined || performance.now() - run.beganMs < Math.max(slowMsMin, slowFactor * usualMs))
      return undefined;
    const { atMs, phase, busy } = run.position;
    const place = `${busy ? `: ${busy} is busy` : ","} at ${(atMs / 1_000).toFixed(1)} s`;
    return `seed ${run.plan.seed} is slow in its ${phaseTexts[phase]}${place}`;
  };

  /** The simulated time of the oldest run. Undefined if none has reported. */
  get atMs(): number | undefined {
    return this.#runs.values().next().value?.position.atMs;
  }

  /** The log lines so far. */
  get lines(): readonly TraceEvent[] {
    return [...this.#runs.values()].flatMap(({ lines }) => lines.flat());
  }

  /** Undefined if that plan does not run, or has not reported yet. */
  runOf(plan: Plan): SlowRun | undefined {
    return [...this.#runs.values()].find((run) => isDeepStrictEqual(run.plan, plan));
  }

  /** Writes the plan and the logs of each run below `out`. @returns a line for each directory */
  write(out: string): string[] {
    const byName = new Map([...this.#runs.values()].map((run) => [`${run.plan.scenario}-${run.plan.seed}`, run]));
    return [...byName].map(([name, { plan, lines, position }]) => {
      const path = join(out, fileNameOf(`${name}-interrupted`));
      RunDirectory.create(path, plan).writeLogs(lines.flat());
      return row(
        "wrote",
        `${path}, with the plan of an interrupted run, and its logs up to ${secondsText(position.atMs)}`,
      ).join();
    });
  }
}
