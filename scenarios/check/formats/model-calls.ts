/*
 * Reads JSON Lines with one call of a user's model on each line. Times are only compared, and equal times are concurrent.
 */

import type { HistoryEvent } from "../../history/history.ts";
import type { Fields } from "../../history/text/json-records.ts";
import { FormatError } from "../../history/text/records.ts";
import { describeValue } from "../../shape.ts";
import { foreignAnswer, foreignCall, foreignFailure, foreignMeta, inOwnTimes, type TimedEvent } from "./foreign.ts";
import { LineReader } from "./kv-jsonl.ts";

/** One call that a client has made, for `checkHistory` with a model. */
export interface RecordedCall {
  readonly client: number;
  /** Its name in `model.calls`. */
  readonly name: string;
  /** Each key is an object of its own. Absent in all calls: there is one object. */
  readonly key?: string;
  /** Both are JSON. Absent: null, but no violation may depend on an absent output. */
  readonly input?: unknown;
  readonly output?: unknown;
  /** The times of the call and of its answer, from one clock and in any unit. Only the status "ok" needs `ret`. */
  readonly call: number;
  readonly ret?: number;
  /** "fail": it certainly had no effect. */
  readonly status: "ok" | "fail" | "unknown";
}

const fieldNames = ["client", "name", "key", "input", "output", "call", "ret", "status"];
const porcupineRemedy =
  'for operations of Porcupine, rename ClientId, Input, Output, Call and Return to client, input, output, call and ret, and add name and "status": "ok"';

/** Whether a history with this first record has this format. */
export const isModelCall = (first: Fields): boolean =>
  first["type"] === "calls" || ("name" in first && !("type" in first));

/** The id of a call is its line. */
export class ModelCalls {
  /** The ids of the answered calls without the field `output`. */
  readonly withoutOutput: number[] = [];
  readonly #events: TimedEvent[] = [];
  #lastId = 0;
  #hasKeys: boolean | undefined;

  /** @throws FormatError */
  add(fields: Fields, line: number): void {
    const read = new LineReader(fields, line);
    if (fields["type"] === "calls") {
      if (read.number("format") !== 1) throw new FormatError(line, `"format" to be 1`);
      return;
    }
    // A misspelled output would count as null, and a forgotten key as another object.
    const other = Object.keys(fields).find((name) => !fieldNames.includes(name));
    if (other !== undefined) {
      const remedy = "ClientId" in fields && "Return" in fields ? `; ${porcupineRemedy}` : "";
      throw new FormatError(line, `only the fields ${fieldNames.join(", ")}, got ${describeValue(other)}${remedy}`);
    }
    const rounded = fieldNames.find((name) => mayBeRounded(fields[name]));
    if (rounded !== undefined)
      throw new FormatError(
        line,
        `numbers below 2^53 in "${rounded}"; write a larger value as a string, and count times from the start`,
      );
    this.#hasKeys ??= "key" in fields;
    if (this.#hasKeys !== "key" in fields) throw new FormatError(line, `"key" in all calls or in none`);
    // A list in JSON may have all calls on one line.
    const id = Math.max(line, this.#lastId + 1);
    this.#lastId = id;
    const { input = null, output = null } = fields;
    const client = read.number("client");
    const key = this.#hasKeys ? read.text("key") : "";
    const status = read.text("status");
    const call = timeOf(read, "call");
    this.#at(call, foreignCall(id, client, { op: "invoke", name: read.text("name"), key, input, writes: true }));
    if (status === "unknown") return;
    if (status === "fail") return void this.#at(call, foreignFailure(id, client, "failed", "fail"));
    if (status !== "ok")
      throw new FormatError(line, `"status" to be ok, unknown or fail, got ${describeValue(status)}`);
    const ret = timeOf(read, "ret");
    if (ret < call) throw new FormatError(line, `"ret" (${ret}) not to be before "call" (${call})`);
    if (!("output" in fields)) this.withoutOutput.push(id);
    this.#at(ret, foreignAnswer(id, client, { op: "invoke", output, writes: true }));
  }

  events(): HistoryEvent[] {
    return inOwnTimes(foreignMeta("calls", 1), this.#events);
  }

  #at(time: number, event: HistoryEvent): void {
    this.#events.push({ time, event });
  }
}

/** Two different numbers of that size can be read as the same one, which would hide a violation. */
const mayBeRounded = (value: unknown): boolean =>
  typeof value === "number"
    ? Math.abs(value) > Number.MAX_SAFE_INTEGER
    : typeof value === "object" && value !== null && Object.values(value).some(mayBeRounded);

function timeOf({ fields, line }: LineReader, name: string): number {
  const time = fields[name];
  if (typeof time === "number" && Number.isFinite(time)) return time;
  throw new FormatError(line, `"${name}" to be a number, got ${describeValue(time)}`);
}
