/*
 * One output of the log. A line that cannot be written is lost, but the member continues: a full log partition or a
 * closed pipe must not stop a database. zap, etcd's logger, does the same. The first lost line is reported on standard
 * error. When writing works again, a line in the log contains the number of lost ones.
 */
import { messageOf } from "../../../core/text.ts";
import { writeToStandardError } from "./line-file.ts";

/** Writes a whole line, or throws an error of the system. */
export interface LineTarget {
  write(line: string): void;
}

export class LogOutput {
  readonly #target: LineTarget;
  readonly #name: string;
  readonly #format: (line: string) => string;
  #lost = 0;
  #error = "";

  /**
   * @param options.name as given by --log-outputs
   * @param options.format converts a JSON line to the format of the log
   */
  constructor(target: LineTarget, options: { readonly name: string; readonly format: (line: string) => string }) {
    this.#target = target;
    this.#name = options.name;
    this.#format = options.format;
  }

  /** Never throws. */
  write(line: string): void {
    try {
      if (this.#lost > 0) {
        const fields = { output: this.#name, lost: this.#lost, error: this.#error };
        this.#target.write(this.#format(lineOf("warn", "log lines were lost", fields)));
        this.#lost = 0;
      }
      this.#target.write(this.#format(line));
    } catch (error) {
      this.#error = messageOf(error);
      if (this.#lost === 0) this.#report();
      this.#lost++;
    }
  }

  #report(): void {
    const fields = { output: this.#name, error: this.#error };
    writeToStandardError(
      this.#format(lineOf("error", "cannot write the log; lines are lost until this works", fields)),
    );
  }
}

const lineOf = (level: string, msg: string, fields: { readonly [name: string]: unknown }): string =>
  `${JSON.stringify({ level, ts: new Date().toISOString(), msg, ...fields })}\n`;
