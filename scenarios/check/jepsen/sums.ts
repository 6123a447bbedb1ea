/*
 * Checks the workloads that add numbers: a counter, and a bank whose transfers keep the total of its accounts.
 *
 * Source: the rules of Jepsen's checkers `counter` and `bank`.
 */
import { counted } from "../../../core/text.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { overlapRemark, type RelatedCall } from "../../workloads/wrong-answer.ts";
import { type CheckResult, lackingResult, resultOf, unknownResult, type Violation, violationsMax } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { isSubsetSum } from "./subset-sum.ts";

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
  values.text(account).replace(/^"(.*)"$/s, "$1");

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
export function requireSums(calls: JepsenCalls, workload: "counter" | "eventual-counter" | "bank"): void {
  for (let index = 0; index < calls.length; index++) {
    if (workload !== "bank") amountOf(calls, index);
    else if (isRead(calls, index)) balancesOf(calls, index);
  }
}

/** @param isEventual only the final reads must include the acknowledged adds */
export function checkCounter(calls: JepsenCalls, initial: bigint | undefined, isEventual: boolean): CheckResult {
  const result = checkFromAnyStart(calls, initial, isEventual);
  if (result.verdict !== "violated" || isEventual || checkReads(calls, initial ?? 0n, true).verdict !== "holds")
    return result;
  const right = calls.finals.size > 0 ? "the reads with :final? true are right" : "the last read is right";
  const remark = `${right}; if the counter is only eventually consistent, give --workload eventual-counter`;
  return { ...result, detail: `${result.detail}; ${remark}` };
}

/** A history does not record the value with which its test created the counter. A read before the first add shows it. */
function checkFromAnyStart(calls: JepsenCalls, initial: bigint | undefined, isEventual: boolean): CheckResult {
  const result = checkReads(calls, initial ?? 0n, isEventual);
  const read = calls.find((index) => isRead(calls, index) && calls.outcome(index) === "ok");
  if (result.verdict !== "violated" || initial !== undefined || read === undefined) return result;
  const isEarly = calls.find((index) => !isRead(calls, index) && calls.call(index) < calls.ret(read)) === undefined;
  const guess = amountOf(calls, read);
  if (!isEarly || checkReads(calls, guess, isEventual).verdict === "violated") return result;
  return unknownResult(
    "counter",
    result.judged,
    `${result.violations[0]?.text}; if the test begins with that value, give --initial-value ${guess}`,
  );
}

/** The answered reads with `:final? true`. In a history without that field: the last read, if it follows all adds. */
function finalReadsOf(calls: JepsenCalls, group: readonly number[]): number[] {
  const reads = group.filter((index) => isRead(calls, index) && calls.outcome(index) === "ok");
  if (calls.finals.size > 0) return reads.filter((read) => calls.finals.has(read));
  const adds = group.filter((index) => !isRead(calls, index) && calls.outcome(index) === "ok");
  return reads.slice(-1).filter((read) => adds.every((add) => calls.ret(add) < calls.call(read)));
}

const counterText = ({ values }: JepsenCalls, key: EdnValue): string =>
  key === nil ? "the counter" : `counter ${values.text(key)}`;

/** Each read must lie within its bounds, and a final read must also be a sum of whole adds. */
function checkReads(calls: JepsenCalls, initial: bigint, isEventual: boolean): CheckResult {
  const result = checkBounds(calls, initial, isEventual);
  if (result.verdict === "violated") return result;
  const violations: Violation[] = [];
  let undecided: string | undefined;
  let remark = "";
  for (const [key, group] of calls.byKey) {
    const adds = group.filter((index) => !isRead(calls, index) && calls.outcome(index) !== "fail");
    const reads = finalReadsOf(calls, group);
    for (const read of reads) {
      const isCertain = (add: number): boolean => calls.outcome(add) === "ok" && calls.ret(add) < calls.call(read);
      const certain = adds.filter(isCertain).reduce((sum, add) => sum + amountOf(calls, add), initial);
      const open = adds.filter((add) => !isCertain(add) && calls.call(add) < calls.ret(read));
      const amounts = open.map((add) => amountOf(calls, add));
      const rest = amountOf(calls, read) - certain;
      const isPossible = isSubsetSum(rest, amounts);
      const returns = `the final read of ${counterText(calls, key)} (${calls.place(read)}) returns ${certain + rest}`;
      if (isPossible === undefined)
        undecided ??= `${returns}, and the ${open.length} adds that it may include have too many sums to try; add smaller amounts`;
      else if (!isPossible) {
        const text = `${returns}, but the acknowledged adds give ${certain}, and no choice of the other adds gives the difference of ${rest}`;
        const expected = `${certain}, plus the sum of some of the ${open.length} other adds`;
        const related = open
          .slice(-addsShownMax)
          .map((add) => ({ call: calls.id(add), remark: "which it may include" }));
        const wrongAnswer = { call: calls.id(read), expected, received: `${certain + rest}`, related };
        violations.push({ rule: "counter-sum", text, calls: [calls.id(read)], watches: [], wrongAnswer });
      }
    }
    const answers = new Set(reads.map((read) => amountOf(calls, read)));
    if (answers.size > 1)
      remark ||= `; the final reads of ${counterText(calls, key)} disagree (${[...answers].join(", ")}), so the history does not show that it converges`;
  }
  if (violations.length > 0) return resultOf("counter", violations, result.judged, "");
  if (undecided !== undefined) return unknownResult("counter", result.judged, undecided);
  return { ...result, detail: result.detail + remark };
}

/** A fresh read includes each add that had returned before its call, and may include each that was called before its return. */
function checkBounds(calls: JepsenCalls, initial: bigint, isEventual: boolean): CheckResult {
  const violations: Violation[] = [];
  let judged = 0;
  let followsAdd = false;
  let unread: string | undefined;
  for (const [key, group] of calls.byKey) {
    const of = counterText(calls, key);
    const fresh = new Set(isEventual ? finalReadsOf(calls, group) : group);
    if (fresh.size === 0) unread ??= of;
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
    let hasAdd = false;
    /** The reads within their bounds, in the order of their returns. */
    const right: number[] = [];
    const earlier = violations.length;
    for (const { index, isCall } of events) {
      const amount = amountOf(calls, index);
      if (isRead(calls, index)) followsAdd ||= isCall && hasAdd && fresh.has(index);
      else hasAdd ||= !isCall;
      if (!isRead(calls, index)) (isCall ? called : returned)[amount > 0n ? "up" : "down"] += amount;
      else if (isCall) atCall.set(index, fresh.has(index) ? { ...returned } : { up: 0n, down: 0n });
      else {
        const { up, down } = atCall.get(index) ?? returned;
        const [least, most] = [initial + up + called.down, initial + down + called.up];
        if (up !== 0n || down !== 0n) judged++;
        if (least <= amount && amount <= most) {
          right.push(index);
          continue;
        }
        const expected = least === most ? `${least}` : `${least} to ${most}`;
        const text = `the read of ${of} (${calls.place(index)}) returns ${amount}, but the adds allow only ${expected}`;
        // A counter stays wrong, so only its first wrong read shows when it went wrong.
        const related = violations.length === earlier ? callsSinceRightRead(calls, group, right, index) : [];
        violations.push({
          rule: amount < least ? "counter-low" : "counter-high",
          text,
          calls: [calls.id(index)],
          watches: [],
          wrongAnswer: { call: calls.id(index), expected, received: `${amount}`, related },
        });
      }
    }
  }
  if (violations.length === 0 && unread !== undefined)
    return unknownResult("counter", judged, `no final read of ${unread} succeeded; end the test with a read`);
  if (violations.length === 0 && judged === 0)
    return lackingResult(
      "counter",
      followsAdd
        ? "each acknowledged add before a read is 0, so no add could have been missed; add other amounts"
        : "no read follows an acknowledged add, so no add could have been missed",
    );
  return resultOf(
    "counter",
    violations,
    judged,
    `${counted(judged, isEventual ? "final read" : "read")} ${judged === 1 ? "lies" : "lie"} within the bounds that the adds allow`,
  );
}

const addsShownMax = 6;

/** The last right read before a wrong one, and the last adds that can lie between them. */
function callsSinceRightRead(
  calls: JepsenCalls,
  group: readonly number[],
  right: readonly number[],
  wrong: number,
): RelatedCall[] {
  const last = right.findLast((read) => calls.ret(read) < calls.call(wrong));
  const since = last === undefined ? -1 : calls.call(last);
  const adds = group
    .filter((it) => !isRead(calls, it) && calls.call(it) < calls.ret(wrong))
    .filter((it) => (calls.outcome(it) === "ok" ? calls.ret(it) : calls.call(it)) > since);
  const more = adds.length - addsShownMax;
  const remark = `the last right answer${more > 0 ? `; the steps leave out the next ${counted(more, "add")}` : ""}`;
  return [
    ...(last === undefined ? [] : [{ call: calls.id(last), remark }]),
    ...adds.slice(-addsShownMax).map((add) => ({ call: calls.id(add) })),
  ];
}

interface BankOptions {
  /** Undefined: a read before the first transfer must show it. */
  readonly total: bigint | undefined;
  readonly allowsNegative: boolean;
}

interface BankRead {
  readonly index: number;
  readonly balances: readonly (readonly [account: string, balance: bigint | undefined])[];
  readonly sum: bigint;
}

/** Reads that agree prove nothing about the time before them, so a bank holds only if its first total is known. */
export function checkBank(calls: JepsenCalls, options: BankOptions): CheckResult {
  const banks = Array.from(calls.byKey.values(), (group) => {
    const reads = group
      .filter((index) => isRead(calls, index) && calls.outcome(index) === "ok")
      .map((index): BankRead => {
        const balances = [...balancesOf(calls, index)];
        return { index, balances, sum: balances.reduce((sum: bigint, [, balance = 0n]) => sum + balance, 0n) };
      });
    const transfers = group.filter((index) => !isRead(calls, index));
    const first = transfers.find((index) => calls.outcome(index) !== "fail");
    // A history that records no transfers does not show when they began.
    const beganAt = transfers.length === 0 ? -1 : first === undefined ? never : calls.call(first);
    return { reads, transfers, late: reads.filter(({ index }) => calls.ret(index) > beganAt) };
  });
  const violations = banks.flatMap(({ reads, transfers }) => wrongReadsOf(calls, reads, transfers, options));
  const judged = banks.reduce((sum, { late }) => sum + late.length, 0);
  if (violations.length === 0 && judged === 0)
    return lackingResult("bank", "no read follows a transfer, so no total could have been wrong");
  const [unproven] = banks.flatMap(({ reads, late }) => (late.length === reads.length ? late.slice(0, 1) : []));
  if (violations.length === 0 && options.total === undefined && unproven !== undefined) {
    const problem = `the reads agree on a total of ${unproven.sum}, but none shows the total before the first transfer`;
    return unknownResult(
      "bank",
      judged,
      `${problem}; if the test begins with that total, give --initial-value ${unproven.sum}`,
    );
  }
  const totals = new Set(banks.flatMap(({ reads }) => reads.map(({ sum }) => sum)));
  return resultOf(
    "bank",
    violations,
    judged,
    `${counted(judged, "read keeps", "reads keep")} the total of ${[...totals].join(", ")}`,
  );
}

/** Without a given total, either of two reads that differ can be the wrong one, so a violation names both. */
function wrongReadsOf(
  calls: JepsenCalls,
  reads: readonly BankRead[],
  transfers: readonly number[],
  { total, allowsNegative }: BankOptions,
): Violation[] {
  const violations: Violation[] = [];
  const report = (rule: string, text: string, ...shown: readonly BankRead[]) =>
    violations.push({ rule, text, calls: shown.map(({ index }) => calls.id(index)), watches: [] });
  const reportTotal = (text: string, right: bigint, { index, sum }: BankRead, earlier?: BankRead): void => {
    const shown = earlier === undefined ? [index] : [earlier.index, index];
    // A result lists only the first violations.
    const overlapping = (violations.length < violationsMax ? transfers : []).filter(
      (it) => calls.outcome(it) === "ok" && calls.call(it) < calls.ret(index) && calls.call(index) < calls.ret(it),
    );
    const related = overlapping.slice(-addsShownMax).map((it) => ({ call: calls.id(it), remark: overlapRemark }));
    const wrongAnswer = {
      call: calls.id(index),
      expected: `a total of ${right}`,
      received: `a total of ${sum}`,
      related,
    };
    violations.push({ rule: "bank-total", text, calls: shown.map((it) => calls.id(it)), watches: [], wrongAnswer });
  };
  const nameOf = ({ index }: BankRead): string => `the read in ${calls.place(index)}`;
  const first = reads.find(({ balances }) => balances.length > 0);
  const transferred = transfers.flatMap((index) => accountsOfTransfer(calls, index));
  const accounts = new Set([...transferred, ...(first?.balances ?? []).map(([account]) => account)]);
  let previous: BankRead | undefined;
  for (const read of reads) {
    const { balances, sum } = read;
    const missing = balances.find(([, balance]) => balance === undefined);
    const negative = allowsNegative ? undefined : balances.find(([, balance = 0n]) => balance < 0n);
    const extra = transfers.length > 0 && balances.find(([account]) => !accounts.has(account));
    if (balances.length === 0) report("bank-total", `${nameOf(read)} has no accounts`, read);
    else if (extra && first)
      report(
        "bank-total",
        `${nameOf(read)} has account ${extra[0]}, which neither ${nameOf(first)} nor a transfer has`,
        first,
        read,
      );
    else if (missing) report("bank-total", `${nameOf(read)} has no balance for account ${missing[0]}`, read);
    else {
      if (previous !== undefined && sum !== previous.sum && sum !== total) {
        const text = `the total changes from ${previous.sum} to ${sum} between ${nameOf(previous)} and ${nameOf(read)}`;
        reportTotal(text, total ?? previous.sum, read, previous);
      } else if (total !== undefined && sum !== total)
        reportTotal(`${nameOf(read)} has a total of ${sum} instead of ${total}`, total, read);
      previous = read;
    }
    if (negative) {
      const remedy = "if the test allows that, give --allow-negative-balances";
      report("bank-negative", `${nameOf(read)} has ${negative[1]} in account ${negative[0]}; ${remedy}`, read);
    }
  }
  return violations;
}
