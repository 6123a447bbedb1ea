/*
 * Searches for an order of a history without revisions, separately for each group of keys that no operation connects. A
 * group with one key and simple operations has a faster search (key-search.ts) and gives smaller evidence.
 */

import { answerText, opText } from "../../../history/operation-text.ts";
import {
  answerWrote,
  type CompactHistory,
  hasUncountedDelete,
  mayWrite,
  never,
  type Op,
} from "../../../history/operations.ts";
import { quoteKey } from "../../../workloads/texts.ts";
import type { CallText, LongestOrder, Violation } from "../../verdict.ts";
import { KeyGroups } from "../key-groups.ts";
import type { Order } from "../verify-order.ts";
import { boundText, type Part, searchInTurn } from "./in-turn.ts";
import { reduce } from "./key-operation-of.ts";
import { type DescribedOperation, OneKey, valueText } from "./one-key.ts";
import { type Deepest, type SearchLimits, type SearchResult, searchOrder } from "./search.ts";
import { type Move, ValueModel } from "./value-model.ts";

export type ValueSearchResult =
  | { readonly type: "order"; readonly order: Order; readonly steps: number }
  | { readonly type: "impossible"; readonly violation: () => Violation; readonly steps: number }
  /** `detail`: which operations have no order yet, and the limit that was reached. */
  | { readonly type: "exhausted"; readonly detail: string; readonly bound: "steps" | "memory"; readonly steps: number };

/** Revisions in the answers are ignored, except that they determine what is tried first. */
export function searchWithoutRevisions(history: CompactHistory, stepsMax: number): ValueSearchResult {
  const found = searchInTurn(groupsOf(history), stepsMax);
  const { steps } = found;
  if (found.type === "impossible") {
    return { type: "impossible", violation: () => found.part.violation(found.stuck, found.deepest), steps };
  }
  if (found.type === "exhausted") {
    return {
      type: "exhausted",
      detail: `${found.part.where} ${boundText(found.bound, stepsMax)}`,
      bound: found.bound,
      steps,
    };
  }
  const points: { readonly at: number; readonly entry: number }[] = [];
  const expiries: string[] = [];
  for (const [{ moves }, order] of found.orders) {
    // Each operation takes effect at the latest call so far. That is within its own interval, and no two groups share a
    // time.
    let at = -1;
    for (const index of order) {
      const move = moves[index] as Move;
      at = Math.max(at, move.search.call);
      if (move.op === undefined) expiries.push(move.lease);
      points.push({ at, entry: move.op === undefined ? -expiries.length : move.op.index });
    }
  }
  points.sort((a, b) => a.at - b.at);
  return { type: "order", order: { entries: points.map((point) => point.entry), expiries }, steps };
}

/** The operations on keys that belong together. */
class Group implements Part {
  readonly moves: Move[] = [];
  readonly #keys: readonly string[];
  readonly #key: string | undefined;
  #oneKey: OneKey | undefined;
  /** That of the last search, if it found no order. */
  #model: ValueModel | undefined;

  constructor(keys: readonly string[], key: string | undefined) {
    this.#keys = keys;
    this.#key = key;
  }

  get size(): number {
    return this.moves.length;
  }

  get where(): string {
    return this.#key === undefined ? "the operations" : `the operations on ${quoteKey(this.#key)}`;
  }

  /** Call after all moves are added. An unanswered read can connect keys that no other operation does. */
  reduce(): void {
    const key = keyOf(this.moves[0]);
    const operations: DescribedOperation[] = [];
    for (const { op, search } of this.moves) {
      const reduced = op === undefined ? undefined : reduce(op);
      if (op === undefined || reduced === undefined || keyOf({ op }) !== key) return;
      const { before, change, text } = reduced;
      const { call, ret } = search;
      operations.push({ id: op.id, call, ret, before, change, text: `${text} (call ${op.id})` });
    }
    this.#oneKey = new OneKey(quoteKey(this.#key ?? ""), operations, { initial: undefined, textOf: valueText });
  }

  search(limits: SearchLimits): SearchResult {
    if (this.#oneKey !== undefined) return this.#oneKey.search(limits);
    const operations = this.moves.map((move) => move.search);
    const model = new ValueModel(this.#keys, this.moves);
    const found = searchOrder(operations, model, limits);
    this.#model = found.type === "impossible" ? model : undefined;
    return found;
  }

  violation(stuck: number, deepest: Deepest | undefined): Violation {
    if (this.#oneKey !== undefined) return this.#oneKey.violation();
    const op = this.moves[stuck]?.op;
    return {
      rule: "no-order",
      text: `no order of ${this.where} explains the answers; every order fails at ${opText(op)} or earlier`,
      calls: op === undefined ? [] : [op.id],
      watches: [],
      ...(deepest === undefined ? {} : { order: this.#longestOrder(deepest) }),
    };
  }

  #longestOrder({ length, last, state, next }: Deepest): LongestOrder {
    const described = (position: number): CallText => {
      const { op, lease } = this.moves[position] as Move;
      return { call: op?.id ?? 0, text: op === undefined ? `lease ${lease} expires` : opText(op) };
    };
    const rejected = next.map((position) => {
      const answer = this.moves[position]?.op?.answer;
      return { ...described(position), reason: `this state does not give its answer, ${answer && answerText(answer)}` };
    });
    return { length, last: last.map(described), state: this.#model?.stateText(state) ?? "", rejected };
  }
}

/** The number of the key that a reducible operation concerns. */
const keyOf = (move: Pick<Move, "op"> | undefined): number | undefined =>
  move?.op?.step.txn?.compares[0]?.low ?? move?.op?.step.low;

function groupsOf(history: CompactHistory): Group[] {
  const numbers = new KeyGroups(history);
  const groups = new Map<number, Group>();
  const add = (number: number, op: Op | undefined, lease: string, search: Move["search"]): void => {
    let group = groups.get(number);
    if (group === undefined) {
      group = new Group(history.keys, history.keys[number]);
      groups.set(number, group);
    }
    group.moves.push({ op, lease, search });
  };
  for (const op of history.ops) {
    if (op.role !== "ordered" || op.outcome === "failed") continue;
    if (op.outcome === "unknown" && !mayWrite(op.step)) continue;
    const hint = op.revision > 0 ? op.revision : op.index;
    const idle = op.answer !== undefined && answerWrote(op.answer) === false && !hasUncountedDelete(op.answer);
    add(numbers.ofStep(op.step), op, "", { call: op.call, ret: op.ret, hint, idle });
    if (op.step.kind === "grant") {
      const lease = op.answer?.op === "leaseGrant" ? op.answer.lease : op.step.lease;
      add(numbers.ofLease(lease), undefined, lease, {
        call: op.call,
        ret: never,
        hint: Number.MAX_SAFE_INTEGER,
        idle: false,
      });
    }
  }
  const sorted = [...groups.keys()].sort((a, b) => a - b);
  return sorted.flatMap((number) => {
    const group = groups.get(number);
    group?.reduce();
    return group ?? [];
  });
}
