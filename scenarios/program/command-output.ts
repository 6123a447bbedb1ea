/*
 * Writes the events and the output of commands to the history, and keeps their last lines for error messages.
 *
 * A command that prints without end must not fill the memory, nor displace the output of the others. After its first
 * lines, the history therefore gets only the last lines of each second. Its file still has all of its standard output.
 */
import type { ProgramEvent } from "../history/history.ts";
import type { ProgramCluster } from "./program-cluster.ts";

const firstLinesMax = 5_000;
const lastLinesMax = 8;
const sampleMs = 1_000;
const quotedLengthMax = 200;

interface Output {
  readonly last: string[];
  printed: number;
  /** The newest lines, which are not in the history yet. */
  unrecorded: number;
  recordedMs: number;
}

export class CommandOutput {
  readonly #cluster: Pick<ProgramCluster, "recorder" | "nowMs">;
  readonly #outputs = new Map<string, Output>();

  constructor(cluster: Pick<ProgramCluster, "recorder" | "nowMs">) {
    this.#cluster = cluster;
  }

  record(caller: string, kind: ProgramEvent["kind"], text: string): void {
    const output = this.#outputs.get(caller) ?? { last: [], printed: 0, unrecorded: 0, recordedMs: 0 };
    this.#outputs.set(caller, output);
    if (kind !== "output") {
      this.#flush(caller, output);
      this.#record(caller, kind, text);
      return;
    }
    if (output.last.push(text) > lastLinesMax) output.last.shift();
    output.printed += 1;
    output.unrecorded += 1;
    const isDue = output.printed <= firstLinesMax || this.#cluster.nowMs() >= output.recordedMs + sampleMs;
    if (isDue) this.#flush(caller, output);
  }

  /** Records the last lines of all commands. */
  flush(): void {
    for (const [caller, output] of this.#outputs) this.#flush(caller, output);
  }

  /** Returns the last lines of a command, each after a line break. */
  quote(caller: string): string {
    return (this.#outputs.get(caller)?.last ?? []).map((line) => `\n  | ${line.slice(0, quotedLengthMax)}`).join("");
  }

  #flush(caller: string, output: Output): void {
    if (output.unrecorded === 0) return;
    const omitted = output.unrecorded - lastLinesMax;
    if (omitted > 0) this.#record(caller, "output", `(${omitted} lines are not recorded)`);
    for (const line of output.last.slice(-output.unrecorded)) this.#record(caller, "output", line);
    output.unrecorded = 0;
    output.recordedMs = this.#cluster.nowMs();
  }

  #record(caller: string, kind: ProgramEvent["kind"], text: string): void {
    this.#cluster.recorder.record({ type: "program", atMs: this.#cluster.nowMs(), caller, kind, text });
  }
}
