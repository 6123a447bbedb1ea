/*
 * Keeps the log lines of all nodes of a run, also if it has no trace, and reports the progress of a slow run.
 */
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import { isRepairName } from "../../scenarios/plan/faults/faults.ts";
import { realNowMs } from "../machine/watchdog.ts";

/** Where a run is. */
export interface RunPosition {
  readonly phase: "start" | "safety" | "liveness" | "final" | "inspection";
  /** The time of the history. In the phase "start", the time since the nodes were started. */
  readonly atMs: number;
  /** The running commands, or else the node that has worked most. */
  readonly busy?: string | undefined;
  readonly lastFault?: string | undefined;
}

/** The position of a slow run, and its log lines since the previous report. */
export interface RunProgress extends RunPosition {
  readonly lines: readonly TraceEvent[];
  /** The user should read it before the run ends. */
  readonly remark?: string;
}

/** Says what keeps a run from ending. */
export function activityOf(
  history: readonly HistoryEvent[],
  busiestNode: string | undefined,
): Pick<RunPosition, "busy" | "lastFault"> {
  const commands = new Set<string>();
  let lastFault: string | undefined;
  for (const event of history) {
    if (event.type === "program" && event.kind === "started") commands.add(event.caller);
    if (event.type === "program" && event.kind === "exited") commands.delete(event.caller);
    if (event.type === "fault" && event.result === "done" && !isRepairName(event.fault))
      lastFault = [event.powerLoss ? "powerLoss" : event.fault, ...event.members].join(" ");
  }
  return { busy: [...commands].join(", ") || busiestNode, lastFault };
}

const linesMax = 500_000;
const reportEveryMs = 1_000;

/** It only listens, so the run stays the same. */
export class RunLog {
  readonly lines: TraceEvent[] = [];
  #reported = { lines: 0, atMs: realNowMs() };

  add(line: Omit<TraceEvent, "kind" | "position">): void {
    const position = this.lines.length;
    if (position > linesMax) return;
    const text = position < linesMax ? line.text : `(Faultline keeps only the first ${linesMax} lines of all nodes)`;
    this.lines.push({ ...line, text, position, kind: "note", isLog: true });
  }

  /** Returns the new lines once in each second of real time, and otherwise undefined. */
  takeDue(): readonly TraceEvent[] | undefined {
    const atMs = realNowMs();
    if (atMs < this.#reported.atMs + reportEveryMs) return undefined;
    const fresh = this.lines.slice(this.#reported.lines);
    this.#reported = { lines: this.lines.length, atMs };
    return fresh;
  }
}
