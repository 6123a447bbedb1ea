/*
 * Reads the steps of Jepsen's transactions, such as `[:append key item]`. In JSON their names are strings.
 */
import { type EdnValue, type EdnValues, nil } from "../../history/text/edn-values.ts";

type StepKind = "read" | "write" | "append";

const kinds = new Map<string, StepKind>([
  ["r", "read"],
  ["read", "read"],
  ["w", "write"],
  ["write", "write"],
  ["append", "append"],
]);

export class StepReader {
  readonly #values: EdnValues;
  readonly #kinds = new Map<EdnValue, StepKind | undefined>();

  constructor(values: EdnValues) {
    this.#values = values;
  }

  /** Returns undefined if the value is no step. A read may lack its value. */
  kindOf(step: EdnValue): StepKind | undefined {
    const values = this.#values;
    const isComplete = values.isTuple(step, 3);
    if (!isComplete && !values.isTuple(step, 2)) return undefined;
    const name = values.itemOf(step, 0);
    if (!this.#kinds.has(name)) this.#kinds.set(name, kinds.get(values.text(name).replace(/[:"]/g, "")));
    const kind = this.#kinds.get(name);
    return isComplete || kind === "read" ? kind : undefined;
  }

  valueOf(step: EdnValue): EdnValue {
    return this.#values.isTuple(step, 3) ? this.#values.itemOf(step, 2) : nil;
  }

  /** True for a list of steps, also as `[key steps]`. */
  isTransaction(value: EdnValue): boolean {
    const hasSteps = (list: EdnValue): boolean =>
      this.#values.kindOf(list) === "sequence" &&
      this.#values.itemsOf(list).some((step) => this.kindOf(step) !== undefined);
    return hasSteps(value) || (this.#values.isTuple(value, 2) && hasSteps(this.#values.itemOf(value, 1)));
  }
}
