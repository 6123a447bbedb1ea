/*
 * Writes the events and the output of commands to the history, and keeps their last lines for error messages.
 */
import type { ProgramEvent } from "../../scenarios/history/history.ts";
import type { ProgramCluster } from "../../scenarios/program/program-cluster.ts";

/** A command that prints without end must not fill the memory. Its file still has all of its standard output. */
const recordedLinesMax = 20_000;
const recordedLengthMax = 2_000;
const quotedLinesMax = 8;
const quotedLengthMax = 200;

export class CommandOutput {
  readonly #cluster: ProgramCluster;
  readonly #lastLines = new Map<string, readonly string[]>();
  #lines = 0;

  constructor(cluster: ProgramCluster) {
    this.#cluster = cluster;
  }

  record(caller: string, kind: ProgramEvent["kind"], whole: string): void {
    let text = whole.slice(0, recordedLengthMax);
    if (kind === "output") {
      this.#lastLines.set(caller, [...(this.#lastLines.get(caller) ?? []), text].slice(-quotedLinesMax));
      this.#lines += 1;
      if (this.#lines > recordedLinesMax) return;
      if (this.#lines === recordedLinesMax) text = "(further output is not recorded)";
    }
    this.#cluster.recorder.record({ type: "program", atMs: this.#cluster.nowMs(), caller, kind, text });
  }

  /** Returns the last lines of a command, each after a line break. */
  quote(caller: string): string {
    return (this.#lastLines.get(caller) ?? []).map((line) => `\n  | ${line.slice(0, quotedLengthMax)}`).join("");
  }
}
