/*
 * Checks the workloads that add numbers: a counter, and a bank whose transfers keep the total of its accounts.
 *
 * Source: the rules of Jepsen's checkers `counter` and `bank`.
 */
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { type CheckResult, resultOf, unknownResult, type Violation } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";

/** Returns undefined if the value is no integer. JSON has a large one as a string. */
export function integerOf({ values }: JepsenCalls, value: EdnValue): bigint | undefined {
  const digits = /^"?(-?\d+)(?:N|(?:\.0*)?M?)"?$/.exec(values.text(value))?.[1];
  return digits === undefined ? undefined : BigInt(digits);
}

function requireInteger(calls: JepsenCalls, index: number, value: EdnValue): bigint {
  const integer = integerOf(calls, value);
  if (integer === undefined) throw calls.wrongValue(index, value, "an integer");
  return integer;
}

const isRead = (calls: JepsenCalls, index: number): boolean => calls.name(index) === "read";

/** What a call adds to a counter, or what a read returns. @throws FormatError */
function amountOf(calls: JepsenCalls, index: number): bigint {
  if (isRead(calls, index)) return calls.answer(index) === nil ? 0n : requireInteger(calls, index, calls.answer(index));
  const [name, request] = [calls.name(index), calls.request(index)];
  const amount = request === nil && name !== "add" ? 1n : requireInteger(calls, index, request);
  return name.startsWith("dec") ? -amount : amount;
}

/** The keys of a JSON object are strings, while its transfers have numbers. */
const accountOf = ({ values }: JepsenCalls, account: EdnValue): string =>
  values.stringOf(account) ?? values.text(account);

function accountsOfTransfer(calls: JepsenCalls, transfer: number): string[] {
  const items = Array.from(calls.values.itemsOf(calls.request(transfer)), (item) => accountOf(calls, item));
  return items.filter((_, at) => /^:?(?:from|to)$/.test(items[at - 1] ?? ""));
}

/** By account. A vector has the balances of the accounts 0, 1, and so on. Undefined: nil. @throws FormatError */
function balancesOf(calls: JepsenCalls, read: number): Map<string, bigint | undefined> {
  const { values } = calls;
  const [kind, items] = [values.kindOf(calls.answer(read)), Array.from(values.itemsOf(calls.answer(read)))];
  if (!["nil", "map", "sequence"].includes(kind)) {
    throw calls.wrongValue(read, calls.answer(read), "a map from accounts to balances");
  }
  const entries =
    kind === "map"
      ? items.flatMap((item, at) => (at % 2 === 0 ? [] : [[items[at - 1] ?? nil, item] as const]))
      : [...items.entries()];
  return new Map(
    entries.map(([account, balance]) => [
      accountOf(calls, account),
      balance === nil ? undefined : requireInteger(calls, read, balance),
    ]),
  );
}

/** @throws FormatError for a value that the workload cannot have */
export function requireSums(calls: JepsenCalls, workload: "counter" | "bank"): void {
  for (let index = 0; index < calls.length; index++) {
    if (workload === "counter") amountOf(calls, index);
    else if (isRead(calls, index)) balancesOf(calls, index);
  }
}

/** A history does not record the value with which its test created the counter. A read before the first add shows it. */
export function checkCounter(calls: JepsenCalls, initial: bigint | undefined): CheckResult {
  const result = checkBounds(calls, initial ?? 0n);
  const read = calls.find((index) => isRead(calls, index) && calls.outcome(index) === "ok");
  if (result.verdict !== "violated" || initial !== undefined || read === undefined) return result;
  const isEarly = calls.find((index) => !isRead(calls, index) && calls.call(index) < calls.ret(read)) === undefined;
  const guess = amountOf(calls, read);
  if (!isEarly || checkBounds(calls, guess).verdict === "violated") return result;
  return unknownResult(
    "counter",
    result.judged,
    `${result.violations[0]?.text}; if the test begins with that value, give --initial-value ${guess}`,
  );
}

/** A read includes each add that had returned before its call, and may include each that was called before its return. */
function checkBounds(calls: JepsenCalls, initial: bigint): CheckResult {
  const violations: Violation[] = [];
  let judged = 0;
  for (const [key, group] of calls.byKey) {
    const events = group
      .filter((index) => calls.outcome(index) === "ok" || (calls.outcome(index) !== "fail" && !isRead(calls, index)))
      .flatMap((index) => [
        { index, at: calls.call(index), isCall: true },
        ...(calls.outcome(index) === "ok" ? [{ index, at: calls.ret(index), isCall: false }] : []),
      ])
      .sort((a, b) => a.at - b.at);
    /** The sums of the increments and of the decrements so far. */
    const [called, returned] = [
      { up: 0n, down: 0n },
      { up: 0n, down: 0n },
    ];
    const atCall = new Map<number, typeof returned>();
    for (const { index, isCall } of events) {
      const amount = amountOf(calls, index);
      if (!isRead(calls, index)) (isCall ? called : returned)[amount > 0n ? "up" : "down"] += amount;
      else if (isCall) atCall.set(index, { ...returned });
      else {
        const { up, down } = atCall.get(index) ?? returned;
        const [least, most] = [initial + up + called.down, initial + down + called.up];
        if (up !== 0n || down !== 0n) judged++;
        if (least <= amount && amount <= most) continue;
        const of = key === nil ? "the counter" : `counter ${calls.values.text(key)}`;
        const text = `the read of ${of} (${calls.place(index)}) returns ${amount}, but the adds allow only ${least === most ? least : `${least} to ${most}`}`;
        violations.push({
          rule: amount < least ? "counter-low" : "counter-high",
          text,
          calls: [calls.id(index)],
          watches: [],
        });
      }
    }
  }
  if (violations.length === 0 && judged === 0)
    return unknownResult("counter", 0, "no read follows an acknowledged add, so no add could have been missed");
  return resultOf("counter", violations, judged, `${judged} reads lie within the bounds that the adds allow`);
}

/** @param options.total undefined: the total that most reads show */
export function checkBank(
  calls: JepsenCalls,
  options: { readonly total: bigint | undefined; readonly allowsNegative: boolean },
): CheckResult {
  const violations: Violation[] = [];
  const totals = new Set<bigint>();
  let [judged, isGuessed] = [0, false];
  for (const group of calls.byKey.values()) {
    const reads = group
      .filter((index) => isRead(calls, index) && calls.outcome(index) === "ok")
      .map((index) => {
        const balances = [...balancesOf(calls, index)];
        return { index, balances, sum: balances.reduce((sum: bigint, [, balance = 0n]) => sum + balance, 0n) };
      });
    const firstTransfer = group.find((index) => !isRead(calls, index) && calls.outcome(index) !== "fail");
    const beganAt = firstTransfer === undefined ? Number.POSITIVE_INFINITY : calls.call(firstTransfer);
    const filled = reads.filter(({ balances }) => balances.length > 0);
    const early = filled.filter(({ index }) => calls.ret(index) < beganAt);
    const transferred = group.flatMap((index) => accountsOfTransfer(calls, index));
    const accounts = new Set([...transferred, ...(filled[0]?.balances ?? []).map(([account]) => account)]);
    isGuessed ||= options.total === undefined && early.length === 0;
    // Reads before the first transfer show the total even if a later one loses money for good.
    const total = options.total ?? mostFrequent((early.length > 0 ? early : filled).map(({ sum }) => sum));
    if (total !== undefined) totals.add(total);
    if (reads.length > 1 || options.total !== undefined) judged += reads.length - early.length;
    for (const { index, balances, sum } of reads) {
      const report = (rule: string, what: string) =>
        violations.push({
          rule,
          text: `the read in ${calls.place(index)} ${what}`,
          calls: [calls.id(index)],
          watches: [],
        });
      const missing = balances.find(([, balance]) => balance === undefined);
      const negative = options.allowsNegative ? undefined : balances.find(([, balance = 0n]) => balance < 0n);
      const extra = balances.find(([account]) => !accounts.has(account));
      if (balances.length === 0) report("bank-total", "has no accounts");
      else if (extra) report("bank-total", `has account ${extra[0]}, which neither the first read nor a transfer has`);
      else if (missing) report("bank-total", `has no balance for account ${missing[0]}`);
      else if (sum !== total) report("bank-total", `has a total of ${sum} instead of ${total}`);
      if (negative)
        report(
          "bank-negative",
          `has ${negative[1]} in account ${negative[0]}; if the test allows that, give --allow-negative-balances`,
        );
    }
  }
  if (violations.length === 0 && judged === 0)
    return unknownResult("bank", 0, "no two reads lie around or after a transfer, so no total could have been wrong");
  return resultOf(
    "bank",
    violations,
    judged,
    `${judged} reads after a transfer keep the total of ${[...totals].join(", ")}${isGuessed ? "; no read shows the total before the first transfer, so give it with --initial-value" : ""}`,
  );
}

function mostFrequent(sums: readonly bigint[]): bigint | undefined {
  const counts = new Map<bigint, number>();
  for (const sum of sums) counts.set(sum, (counts.get(sum) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0];
}
