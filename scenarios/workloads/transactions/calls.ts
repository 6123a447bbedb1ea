/*
 * The calls of transactions, as plans and histories record them, and their form for the check of isolation.
 */
import { itemsText, quoteText } from "../texts.ts";
import type { Call, Calls } from "../workload.ts";
import type { IsolationLevel } from "./isolation/levels.ts";
import { type TransactionHistory, TransactionTable } from "./isolation/table.ts";

/** Each key holds a list. No item is appended twice. */
export type TransactionStep = (
  | { readonly op: "read"; readonly key: string }
  | { readonly op: "append"; readonly key: string; readonly item: string }
) & {
  /** A pause before the step, in which other transactions can begin and end. */
  readonly waitMs?: number;
};

export interface TransactionRequest {
  readonly op: "transact";
  /** What the store promises. */
  readonly level: IsolationLevel;
  readonly steps: readonly TransactionStep[];
}

export interface TransactionAnswer {
  readonly op: "transact";
  /** For each step: the items of a read, or null for an append. */
  readonly results: readonly (readonly string[] | null)[];
  /** The number of the client that `connect` has returned. Only the levels that order each session record it. */
  readonly session?: number;
}

export type TransactionCall = Call<TransactionRequest, TransactionAnswer>;
export type TransactionCalls = Calls<TransactionRequest, TransactionAnswer>;

export const stepText = (step: TransactionStep): string =>
  `${step.op === "read" ? "read" : `append ${quoteText(step.item)} to`} ${quoteText(step.key)}`;

export const listText = (items: readonly string[], positions?: readonly number[]): string =>
  items.length === 0 ? "[]" : `[${itemsText(items, positions)}]`;

export function transactionHistoryOf({ calls }: TransactionCalls): TransactionHistory {
  const table = new TransactionTable();
  const [keys, items] = [new Numbering(), new Numbering()];
  const reads: (readonly string[])[] = [];
  for (const call of calls) {
    table.begin(call, call.answer?.session);
    for (const [at, step] of call.request.steps.entries()) {
      const read = call.answer?.results[at];
      if (step.op === "append") table.step(true, keys.numberOf(step.key), items.numberOf(step.item));
      else if (read) table.step(false, keys.numberOf(step.key), reads.push(read) - 1);
    }
  }
  return {
    table,
    data: { itemsOf: (read) => reads[read]?.map((item) => items.numberOf(item)) ?? [] },
    idOf: (at) => calls[at]?.id ?? 0,
    nameOf: (at) => `call ${calls[at]?.id}`,
    stepTextsOf: (at) =>
      calls[at]?.request.steps.map((step, position) => {
        const read = calls[at]?.answer?.results[position];
        return read ? `${stepText(step)} → ${listText(read)}` : stepText(step);
      }) ?? [],
    keyText: (key) => keys.textOf(key),
    writtenText: (item) => items.textOf(item),
    readText: (read, positions) => listText(reads[read] ?? [], positions),
  };
}

class Numbering {
  readonly #numbers = new Map<string, number>();
  readonly #texts: string[] = [];

  numberOf(text: string): number {
    const number = this.#numbers.get(text) ?? this.#texts.push(text) - 1;
    this.#numbers.set(text, number);
    return number;
  }

  textOf(number: number): string {
    return quoteText(this.#texts[number] ?? "");
  }
}
