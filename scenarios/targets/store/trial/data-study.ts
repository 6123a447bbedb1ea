/*
 * Finds out at the end of the trial whether a store file is fit for large data and for deletes. A file may keep its items
 * in a narrow column, and its `remove` may serve only for cleaning up. A bug of the server looks the same, so both are doubts.
 *
 * It also finds out whether the file takes letters of several bytes. The server may refuse them. If it damages them, that is a doubt.
 */

import { cutText } from "../../../../core/text.ts";
import type { Baseline } from "../../../plan/plan.ts";
import type { Machines } from "../../../run/faults/machines.ts";
import { callMsOf } from "../../../run/session/final.ts";
import { all, sleep, type Work } from "../../../run/work.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { isOffered, storeWorkloads, type WorkloadMethod } from "../../../workloads/index.ts";
import { differenceText } from "../../../workloads/json.ts";
import { largeName, namedValue, wholeValue, wideBytesMax, wideName } from "../../../workloads/large-values.ts";
import { registers } from "../../../workloads/registers/registers.ts";
import type { Invocation, ItemProbe } from "../../../workloads/workload.ts";
import { excepts, survives } from "../contract.ts";
import { canDelete, itemBytesMaxOf, largeBytesMin, largestValueBytesOf, usualItemBytes } from "../data-limits.ts";
import { probeKey, type StoreFacts } from "../facts.ts";
import { progressMsOf } from "../limits.ts";
import { failoverMsOf } from "../search/store-scenario.ts";
import type { StoreResult } from "../store-calls.ts";
import { ask, type CallingWorld } from "../timed-call.ts";

/** The nodes after a run without faults. */
export interface StudiedWorld extends CallingWorld {
  readonly store: StoreFacts;
  /** The file that the user can edit. */
  readonly file: string;
  /** The positions of those that take calls. */
  readonly nodes: readonly number[];
  readonly machines: Pick<Machines, "names" | "pause" | "resume" | "kill">;
  readonly nowMs: () => number;
  readonly isRunning: (node: number) => boolean;
  /** Ends the checks of the nodes, so that later crashes and exceptions do not count. */
  readonly endChecks: () => void;
}

type Probe = Invocation<WorkloadMethod>;
const askAgainMs = 100;
/** A function that does not wait for its answer returns within this time. */
const promptMs = 200;
/** A real process stops a little after its signal. */
const signalMs = 20;
/** An error may quote the whole value. */
const errorLengthMax = 120;

interface Study {
  /** What the later runs must leave out. */
  readonly learned: Pick<Baseline, "itemBytesMax" | "refusedValue" | "withoutDeletes" | "keepsUtf8" | "withoutUtf8">;
  readonly doubts: readonly Untested[];
}

/** It may leave all nodes killed. */
export function* studyData(world: StudiedWorld): Work<Study> {
  const ofItems = yield* studyItems(world);
  const refusedValue = yield* refusalOfLargestValue(world);
  const tried = canDelete(world.store) ? yield* tryDeletes(world) : undefined;
  // The letters may break the nodes. So only the last test of deletes follows, which kills the nodes anyway.
  const ofLetters = yield* studyLetters({ ...world, store: { ...world.store, ...ofItems.learned } });
  const problem = typeof tried === "object" ? yield* problemWithoutNodes(world, tried.remover) : tried;
  const ofDeletes = problem === undefined ? undefined : studyOfDeletes(problem, world.file);
  return {
    learned: { ...ofItems.learned, ...(refusedValue && { refusedValue }), ...ofLetters.learned, ...ofDeletes?.learned },
    doubts: [...ofItems.doubts, ...ofLetters.doubts, ...(ofDeletes?.doubts ?? [])],
  };
}

/** A refusal is an honest answer, so only the damage of an acknowledged item is a doubt. */
function* studyItems(world: StudiedWorld): Work<Study> {
  const { store, file } = world;
  const stated = itemBytesMaxOf(store);
  const first = stated === 0 ? undefined : yield* tryItem(world, stated);
  if (first === undefined || first.isKept) return { learned: {}, doubts: [] };
  const usual = stated > usualItemBytes ? yield* tryItem(world, usualItemBytes) : first;
  const { damagedItem } = first.damagedItem === undefined ? usual : first;
  const remedy = `if it cannot keep such items, lower limits.valueBytesMax, or write except: { "large-items": "the reason" } in ${file}`;
  const reason = `the server has acknowledged it, but a read returned ${damagedItem}; ${remedy}`;
  return {
    learned: { itemBytesMax: usual.isKept ? usualItemBytes : 0 },
    doubts: damagedItem === undefined ? [] : [doubtOf("a large item is damaged even without faults", reason)],
  };
}

interface TriedItem {
  readonly isKept: boolean;
  /** What a read has shown of it, if its write has succeeded. */
  readonly damagedItem?: string;
}

function* tryItem(world: StudiedWorld, bytes: number): Work<TriedItem> {
  const itemName = largeName("i", 0, bytes);
  const item = wholeValue(itemName);
  for (const { name, itemProbeOf } of storeWorkloads.filter((it) => isOffered(it, world.store))) {
    if (itemProbeOf === undefined) continue;
    const key = `${probeKey}${name}${bytes}`;
    // An election may be in progress, whose errors say nothing about the size.
    yield* succeeds(world, itemProbeOf(`${key}short`, "i0").write, isAny, progressMsOf(world.store));
    const { write, read, itemsIn } = itemProbeOf(key, item);
    let shown: string | undefined;
    const isIn = (value: unknown): boolean => {
      shown ??= itemsIn(value).find((it) => it.startsWith(itemName));
      return itemsIn(value).includes(item);
    };
    if (!(yield* succeeds(world, write, isAny, 0))) return { isKept: false };
    if (!(yield* succeeds(world, read, isIn)))
      return { isKept: false, damagedItem: shown === undefined ? "no such item" : `"${namedValue(shown)}"` };
  }
  return { isKept: true };
}

/** Returns undefined if a node takes the value, or if short writes fail too. */
function* refusalOfLargestValue(world: StudiedWorld): Work<string | undefined> {
  const { store } = world;
  if (!store.has.includes("write") && !store.has.includes("compareAndSet")) return undefined;
  // An election may be in progress, whose errors say nothing about the size.
  if (!(yield* succeeds(world, creationOf(`${probeKey}short`, "v1", store), isAny, progressMsOf(store))))
    return undefined;
  const write = creationOf(`${probeKey}large`, wholeValue(largeName("v", 0, largestValueBytesOf(store))), store);
  const errors = new Set<string>();
  for (const node of world.nodes) {
    const result = yield* attempt(world, node, write);
    if ("value" in result) return undefined;
    errors.add(JSON.stringify(cutText(result.error.message, errorLengthMax)));
  }
  return (yield* succeeds(world, write, isAny)) ? undefined : [...errors].join(", ");
}

type ValueProbe = ItemProbe<WorkloadMethod>;

function* studyLetters(world: StudiedWorld): Work<Study> {
  const { store } = world;
  const ofKeys = (key: string, value: string): ValueProbe => ({
    write: creationOf(key, value, store),
    read: store.has.includes("read") ? readOf(key) : { method: "compareAndSet", args: [key, value, value] },
    itemsIn: (shown) => (shown === true ? [value] : typeof shown === "string" ? [shown] : []),
  });
  const ofItems = storeWorkloads.filter((it) => isOffered(it, store)).flatMap((it) => it.itemProbeOf ?? []);
  const probes = [
    ...(isOffered(registers, store) ? [{ probeOf: ofKeys, bytes: largestValueBytesOf(store) }] : []),
    ...ofItems.map((probeOf) => ({ probeOf, bytes: itemBytesMaxOf(store) })),
  ].filter(({ bytes }) => bytes >= largeBytesMin);
  if (probes.length === 0 || excepts(store, "utf8")) return { learned: {}, doubts: [] };
  world.endChecks();
  for (const [position, { probeOf, bytes }] of probes.entries()) {
    const wide = wholeValue(wideName("i", 0, Math.min(bytes, wideBytesMax)));
    const problem = yield* problemOfLetters(world, wide, (key, value) => probeOf(probeKey + key + position, value));
    if (problem !== undefined) return studyOfLetters(problem, world.file);
  }
  return { learned: { keepsUtf8: true }, doubts: [] };
}

const refused = "was refused";
const untried = "was not tried, because a value in ASCII failed before it";

function studyOfLetters(problem: string, file: string): Study {
  const withoutUtf8 = `a value with letters outside ASCII ${problem}`;
  const remedy = `check how your code encodes and decodes text, or, if the server is only for ASCII, write except: { utf8: "the reason" } in ${file}`;
  const doubt = doubtOf("letters outside ASCII fail even without faults", `${withoutUtf8}; ${remedy}`);
  return { learned: { withoutUtf8 }, doubts: problem === refused || problem === untried ? [] : [doubt] };
}

function* problemOfLetters(
  world: StudiedWorld,
  value: string,
  probeOf: (key: string, value: string) => ValueProbe,
): Work<string | undefined> {
  const limitMs = progressMsOf(world.store);
  const { write, read, itemsIn } = probeOf("utf", value);
  // An election may be in progress, whose errors say nothing about the value.
  const before = probeOf("before", "i0");
  const showsBefore = (shown: unknown): boolean => before.itemsIn(shown).length > 0;
  if (!(yield* succeeds(world, before.write, isAny, limitMs))) return untried;
  if (!(yield* succeeds(world, before.read, showsBefore, limitMs))) return untried;
  const haveAllSurvived = (): boolean => world.machines.names.every((_, node) => world.isRunning(node));
  const isTaken = yield* succeeds(world, write, isAny);
  if (!isTaken && !haveAllSurvived()) return "ended a node";
  if (!isTaken && (yield* isUnanswered(world, write))) return "got no answer";
  // The next value of a log or a connection shows a length that counts letters instead of bytes.
  const next = probeOf("after", "i0");
  if (!(yield* succeeds(world, next.write, isAny))) return "blocked the next write";
  if (!isTaken) return refused;
  let shownItem: string | undefined;
  const isShown = (shown: unknown): boolean => {
    [shownItem] = itemsIn(shown);
    return shownItem !== undefined;
  };
  const isWhole = (shown: unknown): boolean => itemsIn(shown).includes(value);
  if (!(yield* succeeds(world, read, isShown, limitMs))) return "could not be read";
  if (!(yield* succeeds(world, read, isWhole))) {
    const difference = differenceText({ name: "the write", value }, { name: "the read", value: shownItem });
    return `came back damaged${difference === undefined ? "" : ` (${difference})`}`;
  }
  for (const node of world.nodes) {
    // Some nodes answer no reads, and some keep no copy of that key.
    const shown = yield* attempt(world, node, before.read);
    if ("error" in shown || !showsBefore(shown.value)) continue;
    if (!(yield* succeeds({ ...world, nodes: [node] }, read, isWhole, limitMs))) return "reached only some nodes whole";
  }
  return haveAllSurvived() ? undefined : "ended a node";
}

function* isUnanswered(world: StudiedWorld, probe: Probe): Work<boolean> {
  for (const node of world.nodes) if ((yield* attempt(world, node, probe)).isLate) return true;
  return false;
}

function studyOfDeletes(problem: string, file: string): Study {
  const remedy = `if remove serves only for cleaning up, write except: { deletes: "the reason" } in ${file}`;
  return {
    // The search keeps its deletes if it can prove the problem, and then reports it with a plan.
    learned: problem === keptAtOnce || problem === keptForGood ? {} : { withoutDeletes: problem },
    doubts: [doubtOf("deletes fail even without faults", `${problem}; ${remedy}`)],
  };
}

const keptAtOnce = "read returned a value right after remove";
const keptForGood = "read did not return undefined after remove";

/** Returns a problem, or a node at which deletes work. */
function* tryDeletes(world: StudiedWorld): Work<string | { readonly remover: number }> {
  let remover: number | undefined;
  // A node that takes no writes may refuse the call, but it must not pretend to succeed.
  for (const node of world.nodes) {
    const key = `${probeKey}gone${node}`;
    const isCreated = yield* succeeds(world, creationOf(key, "v1", world.store), isAny, progressMsOf(world.store));
    if (!isCreated || !(yield* succeeds(world, readOf(key), (it) => it === "v1")))
      return "no key could be created for a delete";
    const result = yield* attempt(world, node, removalOf(key));
    if (isMistake(result)) return "remove has a mistake in its code";
    if (!isTrue(result)) continue;
    remover = node;
    const problem = yield* problemAfterDelete(world, node, key);
    if (problem !== undefined) return problem;
  }
  if (remover === undefined) return "remove failed at each node";
  return (yield* problemWithoutPeers(world, remover)) ?? { remover };
}

/** A function for cleaning up may ignore an answer that reports an error. A node without its peers gives such answers. */
function* problemWithoutPeers(world: StudiedWorld, node: number): Work<string | undefined> {
  const { machines, store, later } = world;
  const key = `${probeKey}alone`;
  if (store.nodes === 1 || !survives(store, "pause")) return undefined;
  if (!(yield* succeeds(world, creationOf(key, "v1", store), isAny))) return undefined;
  const paused = machines.names.filter((name, position) => position !== node && machines.pause(name));
  yield* sleep(later, 2 * failoverMsOf(store));
  const [written, removed] = yield* all([
    attempt(world, node, creationOf(`${key}too`, "v1", store)),
    attempt(world, node, removalOf(key)),
  ]);
  for (const name of paused) machines.resume(name);
  return "error" in written && isTrue(removed) ? "remove succeeded at a node that could not write" : undefined;
}

function* problemAfterDelete(world: StudiedWorld, node: number, key: string): Work<string | undefined> {
  const { has, promises } = world.store;
  const isMissing = (value: unknown): boolean => value === undefined;
  for (const reader of promises.includes("linearizable-reads") ? world.nodes : []) {
    const result = yield* attempt(world, reader, readOf(key));
    if ("value" in result && !isMissing(result.value)) return keptAtOnce;
  }
  if (!(yield* succeeds(world, readOf(key), isMissing))) return keptForGood;
  for (const missing of [key, `${key}never`]) {
    if (isMistake(yield* attempt(world, node, removalOf(missing))))
      return "remove has a mistake in its code for a missing key";
  }
  const writes: Probe[] = [
    { method: "compareAndSet", args: [key, undefined, "v2"] },
    { method: "write", args: [key, "v3"] },
  ];
  for (const write of writes.filter(({ method }) => has.includes(method))) {
    const hasWritten = yield* succeeds(world, write, (it) => it !== false && it !== "stale");
    if (!hasWritten || !(yield* succeeds(world, readOf(key), (it) => it === write.args.at(-1)))) {
      return `${write.method} did not create a key again after remove`;
    }
    yield* attempt(world, node, removalOf(key));
  }
  return undefined;
}

/**
 * A function for cleaning up often ignores its errors, or does not wait for its answer. So the nodes are paused before the
 * call, and killed during it. After a kill, `connect` would fail in its place.
 */
function* problemWithoutNodes(world: StudiedWorld, node: number): Work<string | undefined> {
  const { machines, store, later } = world;
  if (!survives(store, "pause") && !survives(store, "kill")) return undefined;
  const paused = machines.names.filter((name) => machines.pause(name));
  yield* sleep(later, signalMs);
  let hasReturned = false;
  function* remove(): Work<StoreResult> {
    const result = yield* attempt(world, node, removalOf(`${probeKey}gone`), promptMs + callMsOf(store.limits));
    hasReturned = true;
    return result;
  }
  function* kill(): Work {
    yield* sleep(later, promptMs);
    if (!hasReturned && survives(store, "kill")) yield* machines.kill(machines.names);
  }
  const [result] = yield* all([remove(), kill()]);
  for (const name of paused) machines.resume(name);
  if (isMistake(result)) return "remove has a mistake in its code for a node that is down";
  return isTrue(result) ? "remove succeeded while all nodes were paused or down" : undefined;
}

const readOf = (key: string): Probe => ({ method: "read", args: [key] });
const removalOf = (key: string): Probe => ({ method: "remove", args: [key] });
const creationOf = (key: string, value: string, { has }: StoreFacts): Probe =>
  has.includes("write")
    ? { method: "write", args: [key, value] }
    : { method: "compareAndSet", args: [key, undefined, value] };

const isAny = (): boolean => true;
const isTrue = (result: StoreResult): boolean => "value" in result && result.value === true;
const isMistake = (result: StoreResult): boolean => "error" in result && result.error.isMistake;

/** Asks the nodes in turn, each at least once, until one gives the wanted answer. The default time lets reads lag. */
function* succeeds(
  world: StudiedWorld,
  probe: Probe,
  isWanted: (value: unknown) => boolean,
  withinMs = 1_000 + 2 * failoverMsOf(world.store),
): Work<boolean> {
  for (const untilMs = world.nowMs() + withinMs; ; yield* sleep(world.later, askAgainMs)) {
    for (const node of world.nodes) {
      const result = yield* attempt(world, node, probe);
      if (isMistake(result)) return false;
      if ("value" in result && isWanted(result.value)) return true;
    }
    if (world.nowMs() >= untilMs) return false;
  }
}

const attempt = (
  world: StudiedWorld,
  node: number,
  probe: Probe,
  limitMs = callMsOf(world.store.limits),
): ReturnType<typeof ask> =>
  ask(world, world.stretch?.(limitMs) ?? limitMs, node, { ...probe, method: "tryOut", args: [probe] });
