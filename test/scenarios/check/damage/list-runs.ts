/*
 * Histories of a correct log, as a drill records them, and their damages. The log keeps more than its reads promise.
 */

import {
  foreignAnswer,
  foreignCall,
  foreignFailure,
  foreignMeta,
} from "../../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { type Op, unreported } from "../../../../scenarios/history/operations.ts";
import type { ListPromises } from "../../../../scenarios/workloads/lists/calls.ts";
import { HistoryRandom } from "../generate.ts";
import { type Damage, damage, inventedValue, ofCall, Subject } from "./subject.ts";

const nodes = ["n1", "n2", "n3"];
const list = "l";

/** Each node has one client. Calls overlap, and some are refused or unanswered before the healing. */
export function listRun(seed: number, promises: ListPromises): Subject {
  const random = new HistoryRandom(seed);
  const events: HistoryEvent[] = [foreignMeta("store", unreported)];
  const record = (event: HistoryEvent, member?: string): void => {
    events.push(Object.assign(event, { atMs: 10 * events.length }, member && { member }));
  };
  const items: string[] = [];
  let lastId = 0;

  function* call(node: string, phase: string): Generator<void, void> {
    const [id, isRead] = [++lastId, phase === "final" || random.percent(40)];
    record(
      foreignCall(id, id, isRead ? { op: "readAll", list, ...promises } : { op: "append", list, item: `i${id}` }),
      node,
    );
    yield;
    const outcome = phase !== "safety" || random.percent(85) ? "ok" : random.pick(["failed", "unknown"] as const);
    if (!isRead && (outcome === "ok" || (outcome === "unknown" && random.percent(50)))) items.push(`i${id}`);
    const lag = promises.stale && phase === "safety" ? random.below(3) : 0;
    const answer: OperationAnswer = isRead
      ? { op: "readAll", items: items.slice(0, Math.max(0, items.length - lag)) }
      : { op: "append", connection: 1 };
    yield;
    record(outcome === "ok" ? foreignAnswer(id, id, answer) : foreignFailure(id, id, outcome, "error"));
  }

  for (const [phase, count] of [
    ["safety", 15],
    ["liveness", 3],
    ["final", 1],
  ] as const) {
    record({ type: "phase", atMs: 0, phase });
    const clients = nodes.map(function* (node) {
      for (let left = count; left > 0; left--) yield* call(node, phase);
    });
    for (const open = new Set(clients); open.size > 0;) {
      const next = random.pick([...open]);
      if (next.next().done) open.delete(next);
    }
  }
  return new Subject(`list ${seed}`, events);
}

const itemOf = ({ step: { source } }: Op): string[] => (source.op === "append" ? [source.item] : []);
const acknowledged = ({ ops }: Subject): Op[] => ops.filter(({ answer }) => answer?.op === "append");

/** `change` returns other items for a read, or a falsy value. */
const ofRead = (
  name: string,
  change: (items: readonly string[], read: Op, subject: Subject) => readonly string[] | false | undefined,
): Damage =>
  ofCall(`a read ${name}`, (op, subject) => {
    const items = op.answer?.op === "readAll" && change(op.answer.items, op, subject);
    return items ? [subject.answer(op, { op: "readAll", items })] : undefined;
  });

const adding = (what: string, isWrong: (append: Op, read: Op) => boolean): Damage =>
  ofRead(`has ${what}`, (items, read, { ops }) => {
    const [item] = ops.filter((op) => isWrong(op, read)).flatMap(itemOf);
    return item !== undefined && [...items, item];
  });

export const items: readonly Damage[] = [
  ofRead("has an item that no call has appended", (found) => [...found, inventedValue]),
  adding("the item of a refused append", ({ outcome }) => outcome === "failed"),
  adding("an item that is appended later", ({ call }, read) => call > read.ret),
  ofRead("has an item twice", (found) => found.length > 0 && [...found, ...found.slice(0, 1)]),
];

/** Swaps the last two items whose appends must keep their order. */
const swapping = (what: string, isOrdered: (earlier: Op, later: Op) => boolean): Damage =>
  ofRead(`swaps ${what}`, (found, _read, subject) => {
    const appends = acknowledged(subject).filter((op) => itemOf(op).some((item) => found.includes(item)));
    const later = appends.at(-1);
    const earlier = later && appends.findLast((op) => isOrdered(op, later));
    const [x, y] = [earlier, later].flatMap((op) => (op ? itemOf(op) : []));
    return x !== undefined && y !== undefined && found.map((item) => (item === x ? y : item === y ? x : item));
  });

export const clientOrder = [swapping("two items of one client", (a, b) => a.member === b.member && a.call < b.call)];

export const totalOrder: readonly Damage[] = [
  ...clientOrder,
  swapping("the items of overlapping appends", (a, b) => a !== b && a.ret > b.call),
  ofRead("has a gap", (found) => found.length > 1 && found.toSpliced(-2, 1)),
];

export const fresh: readonly Damage[] = [
  ofRead("ends before an acknowledged item", (found, read, subject) => {
    const item = acknowledged(subject)
      .filter(({ ret }) => ret < read.call)
      .flatMap(itemOf)
      .at(-1);
    return item !== undefined && found.slice(0, found.indexOf(item));
  }),
];

export const durable: readonly Damage[] = [
  damage("the final reads lack an acknowledged item", (subject) => {
    const finals = subject.ops.filter(({ call }) => call > subject.positionOf("final"));
    const without = (lost: string, { answer }: Op) =>
      answer?.op === "readAll" ? { ...answer, items: answer.items.filter((item) => item !== lost) } : undefined;
    return acknowledged(subject)
      .flatMap(itemOf)
      .map((lost) => finals.map((op) => subject.answer(op, without(lost, op))));
  }),
];
