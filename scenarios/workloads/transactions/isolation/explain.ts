/*
 * Gives an anomaly its name and its sentence, and a cycle the reason for each arrow.
 */
import type { Anomaly, CycleStep } from "../../workload.ts";
import { type Dependency, kinds, noStep } from "./graph.ts";
import type { IsolationRule } from "./levels.ts";
import type { TransactionHistory } from "./table.ts";
import type { Versions, WrongRead } from "./versions.ts";

export type IsolationAnomaly = Anomaly & { readonly rule: IsolationRule };

/** A sentence names only the beginning of a longer cycle. */
const reasonsShownMax = 6;
const leads: { readonly [Rule in IsolationRule]?: string } = {
  "write-cycle": "transactions overwrite each other in a circle",
  "circular-flow": "transactions depend on each other's writes in a circle",
  "lost-update": "a transaction writes a key that another has changed since its read",
  "read-skew": "a transaction misses a write that it depends on",
  "fractured-read": "a transaction sees only a part of another one's writes",
  "long-fork": "transactions see independent writes in different orders",
  "nonadjacent-cycle": "transactions miss writes in a way that no order of snapshots explains",
  "write-skew": "transactions miss each other's writes, so no serial order exists",
  "unexplained-reads": "no order of the transactions explains their reads",
  "session-cycle": "no order of the transactions respects the order of each client",
  "real-time-cycle": "no order of the transactions respects real time",
};
const kindNames = ["ww", "wr", "ww", "rw", "rw", "real time", "rw", "session"] as const;

export function anomalyOfCycle(
  history: TransactionHistory,
  cycle: readonly Dependency[],
  rule = ruleOf(history, cycle),
): IsolationAnomaly {
  const steps = cycle.map((dependency): CycleStep => {
    const { from, kind } = dependency;
    return {
      ...{ call: history.idOf(from), name: history.nameOf(from), lines: history.stepTextsOf(from) },
      ...{ kind: kindNames[kind] ?? "", reason: reasonOf(history, dependency) },
    };
  });
  const text = `${leads[rule]}: ${reasonsText(history, cycle)}`;
  const involved = cycle.flatMap(({ kind, from, toStep }) =>
    kind === kinds.wwBySnapshot ? [from, history.table.ownerOf(toStep)] : from,
  );
  return { rule, text, calls: [...new Set(involved.map(history.idOf))].sort((a, b) => a - b), cycle: steps };
}

/** Says why each transaction of a way precedes the next. */
export function reasonsText(history: TransactionHistory, way: readonly Dependency[]): string {
  const reasons = way.slice(0, reasonsShownMax).map((dependency) => reasonOf(history, dependency));
  return [...reasons, ...(way.length > reasons.length ? ["…"] : [])].join("; ");
}

/** Names a cycle by the kinds of its edges. */
export function ruleOf({ table }: TransactionHistory, cycle: readonly Dependency[]): IsolationRule {
  const count = (kind: number): number => cycle.filter((dependency) => dependency.kind === kind).length;
  if (count(kinds.realTime) + count(kinds.rwByTime) > 0) return "real-time-cycle";
  if (count(kinds.session) > 0) return "session-cycle";
  if (count(kinds.wwBySnapshot) > 0 && count(kinds.rw) <= 1) return "fractured-read";
  if (count(kinds.rw) + count(kinds.update) === 0) return count(kinds.wr) === 0 ? "write-cycle" : "circular-flow";
  if (count(kinds.rw) <= 1) {
    const keys = new Set(cycle.map(({ fromStep }) => table.keys[fromStep]));
    return keys.size === 1 && count(kinds.wr) === 0 ? "lost-update" : "read-skew";
  }
  const isAdjacent = cycle.some(({ kind }, at) => kind === kinds.rw && cycle.at(at - 1)?.kind === kinds.rw);
  if (isAdjacent) return "write-skew";
  return count(kinds.rw) + count(kinds.wr) === cycle.length ? "long-fork" : "nonadjacent-cycle";
}

function reasonOf(history: TransactionHistory, { kind, from, to, fromStep, toStep }: Dependency): string {
  const [first, second] = [history.nameOf(from), history.nameOf(to)];
  if (kind === kinds.realTime) return `${first} returned before ${second} began`;
  if (kind === kinds.session) return `one client ran ${first} before ${second}`;
  const { verb, written, wrote, key, read } = wordsOf(history);
  if (kind === kinds.ww) return `${first} ${wrote(fromStep)} before ${second} ${verb} ${written(toStep)}`;
  if (kind === kinds.wr) return `${first} ${wrote(fromStep)}, and ${second} read that`;
  if (kind === kinds.wwBySnapshot) {
    const reader = history.nameOf(history.table.ownerOf(toStep));
    return `${first} ${wrote(fromStep)}, and ${reader} saw another of its writes, but ${read(toStep)}, which ${second} wrote`;
  }
  const missed =
    "initial" in history.data
      ? `${first} ${read(fromStep)} before ${second} wrote ${written(toStep)} to it`
      : `${first} read ${key(fromStep)} without ${written(toStep)}, which ${second} appended`;
  if (kind === kinds.update) return `${missed}, and ${first} wrote that key too`;
  return kind === kinds.rwByTime ? `${missed}, and ${second} began after the older write had returned` : missed;
}

export function anomalyOfRead(history: TransactionHistory, versions: Versions, wrong: WrongRead): IsolationAnomaly {
  const { rule, read, other } = wrong;
  const { table } = history;
  const [reader, second] = [table.ownerOf(read), table.ownerOf(other)];
  if (rule === "lost-update") {
    const missed = (fromStep: number, rival: number): Dependency => ({
      ...{ kind: kinds.rw, from: table.ownerOf(fromStep), to: table.ownerOf(rival) },
      ...{ fromStep, toStep: versions.ownAfter[rival] ?? noStep },
    });
    return anomalyOfCycle(history, [missed(other, read), missed(read, other)], rule);
  }
  const words = wordsOf(history, wrongPositionsOf(history, versions, wrong));
  const text = `${history.nameOf(reader)} ${words.read(read)}, ${contradictionOf(history, versions, wrong, words)}`;
  const transactions = other === noStep || second === reader ? [reader] : [second, reader];
  return { rule, text, calls: transactions.map((transaction) => history.idOf(transaction)) };
}

/** The places in the list that the sentence is about. */
function wrongPositionsOf({ data, table }: TransactionHistory, versions: Versions, wrong: WrongRead): number[] {
  if ("initial" in data || wrong.rule === "non-repeatable-read") return [];
  const items = Array.from(data.itemsOf(table.valueAt(wrong.read)));
  const earlier = table.valueAt(versions.ownBefore[wrong.other] ?? noStep);
  const first = items.indexOf(wrong.item);
  const second = wrong.rule === "incompatible-order" ? items.indexOf(earlier) : items.indexOf(wrong.item, first + 1);
  return [first, second].filter((position) => position >= 0);
}

function contradictionOf(
  history: TransactionHistory,
  versions: Versions,
  { rule, read, other, item }: WrongRead,
  { written, wrote, ...words }: ReturnType<typeof wordsOf>,
): string {
  if (other === noStep) return `but no transaction wrote ${history.writtenText(item)} there`;
  const name = history.nameOf(history.table.ownerOf(other));
  switch (rule) {
    case "aborted-read":
      return `but ${name}, which ${wrote(other)}, was aborted`;
    case "intermediate-read":
      return `but ${name} ${wrote(other)} and then ${written(versions.ownAfter[other] ?? noStep)}, in one transaction`;
    case "repeated-item":
      return `with ${written(other)} twice, but ${name} appended it only once`;
    case "internal-read":
      return other < read
        ? `although it had just ${wrote(other).replace("wrote", "written")}`
        : `before it ${wrote(other)} itself`;
    case "non-repeatable-read":
      return `although it had ${words.read(other)} before`;
    default:
      // An incompatible order contradicts either another read, or the order of two appends of one transaction.
      return history.table.isWrite[other]
        ? `but ${name} appended ${written(versions.ownBefore[other] ?? noStep)} before ${written(other)}`
        : `but ${name} ${words.read(other)}, with another item in the place of ${history.writtenText(item)}`;
  }
}

/** Each returns a part of a sentence about one step. @param positions the items that a read of a long list must show */
export function wordsOf(history: TransactionHistory, positions?: readonly number[]) {
  const { table } = history;
  const key = (step: number): string => history.keyText(table.keys[step] ?? 0);
  const written = (step: number): string => history.writtenText(table.valueAt(step));
  const verb = "initial" in history.data ? "wrote" : "appended";
  return {
    verb,
    name: (step: number) => history.nameOf(table.ownerOf(step)),
    key,
    written,
    wrote: (step: number) => `${verb} ${written(step)} to ${key(step)}`,
    read: (step: number) => `read ${key(step)} as ${history.readText(table.valueAt(step), positions)}`,
  };
}
