/*
 * Checks the lists of a store: logs, queues and sets. Each read says what the store promises for it, so a history needs
 * no plan. Each rule takes one pass over the items that were read.
 */

import { counted } from "../../../core/text.ts";
import { itemsText, quoteText } from "../texts.ts";
import type { Anomaly } from "../workload.ts";
import { type ListCall, type ListCalls, type ListHistory, type ListRead, listCallsOf } from "./calls.ts";

/** A read with the first occurrence of each item that a client may have appended. The other items break rules of their own. */
interface Read extends ListRead {
  readonly appends: readonly ListCall[];
}

/** What is wrong with a read. */
interface Mistake {
  readonly text: string;
  /** The calls that the read contradicts. */
  readonly earlier: readonly ListCall[];
  readonly expected: string;
  /** The appends of the items that it is about, or an item that no call has appended. */
  readonly items: readonly (ListCall | string)[];
}

/** Reports each rule once for each subject, because all later reads repeat a wrong item. */
type Report = (rule: string, subject: ListCall | string, read: ListRead, mistake: Mistake) => void;

export function checkLists(history: ListHistory) {
  const found: { readonly read: ListCall; readonly violation: Anomaly }[] = [];
  let judged = 0;
  for (const list of listCallsOf(history).values()) {
    const reported = new Set<string>();
    const report: Report = (rule, subject, read, mistake) => {
      const key = `${rule} ${typeof subject === "string" ? subject : subject.id}`;
      if (reported.has(key)) return;
      reported.add(key);
      found.push({ read: read.op, violation: anomalyOf(rule, read, mistake) });
    };
    const reads = list.reads.map((read) => checkItems(read, list, report));
    const lastReads = new Map<ListCall, ListCall>();
    for (const { op, appends } of reads) for (const append of appends) lastReads.set(append, op);
    const isGone = (append: ListCall, { op }: Read): boolean => (lastReads.get(append)?.ret ?? -1) < op.ret;
    checkFreshness(reads, list, { report, isGone });
    checkPrefixes(reads, { report, isGone });
    for (const read of reads) {
      if (read.asked.order === "total") checkRealTime(read, report);
      if (read.asked.order === "client") checkClientOrder(read, report);
    }
    judged += reads.filter(({ asked, appends }) => appends.length >= (asked.order === undefined ? 1 : 2)).length;
  }
  const anomalies = found.sort((a, b) => a.read.ret - b.read.ret).map(({ violation }) => violation);
  return {
    anomalies,
    judged,
    detail: `${counted(judged, "read returns", "reads return")} only appended items, as the store promises`,
  };
}

const readText = (op: ListCall): string => `${op.text()} at ${op.member}`;
const itemOf = ({ request }: ListCall): string => (request.op === "append" ? request.item : "");
const itemText = (append: ListCall): string => quoteText(itemOf(append));
const orderText = (first: ListCall, second: ListCall): string => `${itemText(first)} before ${itemText(second)}`;

function anomalyOf(rule: string, read: ListRead, { text, earlier, expected, items }: Mistake): Anomaly {
  const positions = items
    .map((it) => (typeof it === "string" ? it : itemOf(it)))
    .flatMap((item) => [read.items.indexOf(item), read.items.lastIndexOf(item)]);
  const related = items.flatMap((it) => (typeof it === "string" || earlier.includes(it) ? [] : { call: it.id }));
  const received = itemsText(
    read.items,
    positions.filter((at) => at >= 0),
  );
  const calls = [...earlier, read.op].map(({ id }) => id);
  return { rule, text, calls, wrongAnswer: { call: read.op.id, expected, received, related } };
}

function checkItems(read: ListRead, { appends }: ListCalls, report: Report): Read {
  const { op, items, asked } = read;
  const seen = new Set<ListCall>();
  for (const item of items) {
    const append = appends.get(item);
    const wrong = (rule: string, remark: string, ...earlier: ListCall[]): void =>
      report(rule, item, read, {
        text: `${readText(op)} returns ${quoteText(item)}${remark}`,
        earlier,
        expected: rule === "duplicate-item" ? `${quoteText(item)} only once` : `a list without ${quoteText(item)}`,
        items: [item],
      });
    if (append === undefined || append.call > op.ret) {
      wrong("invented-item", ", which no earlier call has appended to that list");
    } else if (append.outcome === "failed") {
      wrong("refused-item", `, although ${append.text()} was refused: ${append.error}`, append);
    } else if (!seen.has(append)) seen.add(append);
    else if (asked.duplicates !== true) {
      wrong("duplicate-item", ` more than once, although only call ${append.id} has appended it`, append);
    }
  }
  return { ...read, appends: [...seen] };
}

interface Comparison {
  readonly report: Report;
  /** True if neither this read nor a later one has the item of that append. */
  readonly isGone: (append: ListCall, read: Read) => boolean;
}

/** A read that may not be stale has each item that an append or a read had confirmed before its call. */
function checkFreshness(reads: readonly Read[], { appends }: ListCalls, { report, isGone }: Comparison): void {
  const proofs = new Map([...appends.values()].flatMap((op) => (op.outcome === "ok" ? [[op, op] as const] : [])));
  for (const { op, appends: shown } of reads) {
    for (const append of shown) if (op.ret < (proofs.get(append)?.ret ?? op.ret + 1)) proofs.set(append, op);
  }
  const waiting = [...proofs].sort(([, a], [, b]) => b.ret - a.ret);
  const known = new Map<ListCall, ListCall>();
  for (const read of reads.filter(({ asked }) => asked.stale !== true).sort((a, b) => a.op.call - b.op.call)) {
    for (let next = waiting.at(-1); next !== undefined && next[1].ret < read.op.call; next = waiting.at(-1)) {
      known.set(...next);
      waiting.pop();
    }
    const present = new Set(read.appends);
    for (const [append, proof] of known) {
      if (present.has(append)) continue;
      // Each item is missed once, so a store that loses everything costs no more time than a correct one.
      known.delete(append);
      const confirmed = proof === append ? `${proof.text()} was acknowledged` : `${readText(proof)} had returned it`;
      const text = `${readText(read.op)} lacks ${itemText(append)}, although ${confirmed} before`;
      const mistake = { text, earlier: [proof], expected: `a list with ${itemText(append)}`, items: [append] };
      if (!isGone(append, read)) report("stale-list", read.op, read, mistake);
      else report("vanished-item", read.op, read, { ...mistake, text: `${text}; no later read has it` });
    }
  }
}

/** In a total order, one of any two reads is the beginning of the other. So each is compared only with the longest. */
function checkPrefixes(reads: readonly Read[], { report, isGone }: Comparison): void {
  let longest: Read | undefined;
  /** For each position of `longest`, the first read that showed its item there. */
  const firsts: ListCall[] = [];
  for (const read of reads.filter(({ asked }) => asked.order === "total")) {
    const known = longest?.appends ?? [];
    const position = read.appends.findIndex((append, at) => append !== (known[at] ?? append));
    const [before, now, first] = [known[position], read.appends[position], firsts[position]];
    if (before !== undefined && now !== undefined && first !== undefined) {
      const text = `item ${position + 1} is ${itemText(before)} in ${readText(first)}, but ${itemText(now)} in ${readText(read.op)}`;
      const expected = `${itemText(before)} as item ${position + 1}`;
      const mistake = { text, earlier: [first], expected, items: [before, now] };
      if (!isGone(before, read)) report("diverged-lists", before, read, mistake);
      else
        report("vanished-item", read.op, read, { ...mistake, text: `${text}; no later read has ${itemText(before)}` });
      firsts.length = position;
    } else if (read.appends.length <= known.length) continue;
    longest = read;
    while (firsts.length < read.appends.length) firsts.push(read.op);
  }
}

function checkRealTime(read: Read, report: Report): void {
  const { op, appends } = read;
  let latest: ListCall | undefined;
  for (const append of appends) {
    if (latest !== undefined && append.ret < latest.call) {
      const text = `${readText(op)} has ${itemText(latest)} before ${itemText(append)}, although ${append.text()} was acknowledged before ${latest.text()} began`;
      const items = [append, latest];
      report("item-order", append, read, { text, earlier: items, expected: orderText(append, latest), items });
    }
    if (append.call > (latest?.call ?? -1)) latest = append;
  }
}

/** Only an answer names its connection. An append without one may take effect at any later time. */
function checkClientOrder(read: Read, report: Report): void {
  const { op, appends } = read;
  const latests = new Map<string, ListCall>();
  for (const append of appends) {
    if (append.answer?.op !== "append") continue;
    const client = `${append.member} ${append.answer.connection}`;
    const latest = latests.get(client);
    if (latest === undefined || latest.call < append.call) latests.set(client, append);
    else {
      const text = `${readText(op)} has ${itemText(latest)} before ${itemText(append)}, although one client of ${append.member} made ${append.text()} and then ${latest.text()}`;
      const items = [append, latest];
      report("client-order", append, read, { text, earlier: items, expected: orderText(append, latest), items });
    }
  }
}
