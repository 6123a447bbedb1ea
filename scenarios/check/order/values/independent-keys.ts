/*
 * Checks recorded histories of other systems in which each operation concerns one key. Only the keys that are being
 * searched have their operations in memory as objects.
 */
import { counted } from "../../../../core/text.ts";
import { type CheckResult, resultOf, unknownResult, type Violation } from "../../verdict.ts";
import { boundText, type Part, searchInTurn } from "./in-turn.ts";
import { type DescribedOperation, type KeyDomain, OneKey } from "./one-key.ts";
import type { SearchLimits, SearchResult } from "./search.ts";

export interface RecordedKey {
  /** Names the key in verdicts. */
  readonly name: string;
  /** Number of operations. */
  readonly size: number;
  /** Builds the operations, sorted by call. */
  readonly operations: () => readonly DescribedOperation[];
}

export interface IndependentKeys extends KeyDomain {
  readonly keys: readonly RecordedKey[];
}

export function checkIndependentKeys(history: IndependentKeys, stepsMax: number): CheckResult {
  return { ...decide(history, stepsMax), method: "search" };
}

function decide(history: IndependentKeys, stepsMax: number): CheckResult {
  const name = "linearizable";
  const parts = history.keys.filter(({ size }) => size > 0).map((key) => new KeyPart(key, history));
  const judged = parts.reduce((sum, { size }) => sum + size, 0);
  const found = searchInTurn(parts, stepsMax);
  if (found.type === "impossible") return resultOf(name, [found.part.violation()], judged, "");
  if (found.type === "exhausted") {
    const where = `${found.part.key.name} ${boundText(found.bound, stepsMax)}`;
    return {
      ...unknownResult(name, judged, `found no order of the operations on ${where}`),
      isOutOfSteps: found.bound === "steps",
    };
  }
  const wrong = parts.find(({ isVerified }) => !isVerified)?.key.name;
  if (wrong !== undefined) {
    return unknownResult(
      name,
      judged,
      `the order found for ${wrong} failed its verification; this is a bug of the check`,
    );
  }
  const order =
    parts.length === 1
      ? `${counted(judged, "operation fits", "operations fit")} one legal order`
      : `${counted(judged, "operation")} on ${parts.length} keys ${judged === 1 ? "fits" : "fit"} one legal order for each key`;
  return resultOf(name, [], judged, `${order}, found by a search`);
}

class KeyPart implements Part {
  readonly key: RecordedKey;
  readonly size: number;
  isVerified = false;
  readonly #domain: KeyDomain;
  #undecided: OneKey | undefined;

  constructor(key: RecordedKey, domain: KeyDomain) {
    this.key = key;
    this.size = key.size;
    this.#domain = domain;
  }

  /** Verifies an order at once, and returns none of it. */
  search(limits: SearchLimits): SearchResult {
    const found = this.#oneKey().search(limits);
    if (found.type !== "order") return found;
    this.isVerified = this.#oneKey().isLegal(found.order);
    this.#undecided = undefined;
    return { ...found, order: [] };
  }

  violation(): Violation {
    return this.#oneKey().violation();
  }

  #oneKey(): OneKey {
    this.#undecided ??= new OneKey(this.key.name, this.key.operations(), this.#domain);
    return this.#undecided;
  }
}
