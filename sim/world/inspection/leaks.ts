/*
 * The check `leaks`. After the end of a plan it disconnects all clients, and compares what each process holds with the
 * calm cluster. A surplus alone proves nothing: a pool stops growing, and a timer ends later. So a leak must survive all
 * timeouts, and grow again in each repetition of the plan until it passes the limit of pools and caches. Only a run with
 * a surplus pays for that proof.
 *
 * A surplus is listed as not tested if a fault cannot be repeated, if a node takes the skipped time for a stall and
 * ends, or if the growth is too slow to reach a stated limit. A run with exercises counts after them, and before the
 * procedures that restart its members. If it has procedures and a surplus, a second run without them takes the other
 * steps.
 */

import { type Goroutine, stableNameOf } from "../../../scenarios/history/logs/go-stacks.ts";
import { type Fault, faultsWith, faultTable, mayStopMember } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type Conclusion, conclusionOf, notTested } from "../../../scenarios/run/checks/conclusion.ts";
import type { Observer } from "../../../scenarios/run/checks/row.ts";
import { crashReasonIn } from "../../../scenarios/run/logs/crash-log.ts";
import { sleep, type Work } from "../../../scenarios/run/work.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { isLoopback } from "../../machine/net/addresses.ts";
import type { GuestProcess } from "../../machine/process.ts";
import type { GuestNode } from "../node.ts";
import type { Stage } from "../stage.ts";
import { nativeOf } from "../target.ts";
import { limitOf, type MayGrow } from "./growth-limits.ts";
import { type Holding, type Holdings, holdingsOf, keyOf, memoryHolding, ofClients, textOf } from "./holdings.ts";
import { growthText, type Leak, violationsOf } from "./leak-violations.ts";

/** The part of the check that a run can leave open, although it has counted all nodes. */
export const growthPart = "leaks: growth";

export interface LeakWorld extends Pick<Stage, "plan" | "timeline" | "network"> {
  readonly nodes: readonly GuestNode[];
  /** Scripts have descriptors as native programs do, and no goroutines. */
  readonly isInProcess?: boolean;
  /** The goroutines of each node before the first call. */
  readonly calm: ReadonlyMap<GuestNode, readonly Goroutine[]>;
  /** The field of a store file, or `{}` if it has none. Undefined for etcd. */
  readonly mayGrow?: MayGrow | undefined;
  /** Runs a plan and its exercises on the cluster as it is, without a history. Repetitions count from 1. */
  readonly run: (plan: Plan, repetition: number) => Work;
}

/** Fewer are not examined: the work of a moment, such as a request to a peer, needs as many. */
const surplusMin = 3;
/** Nor are the sockets and goroutines of a pool of connections. etcd keeps up to eight of them for each peer. */
const pooledPerPeer = 10;
/** A heap may also grow by so much in each run of the plan: for buffers, and for the records around stored data. */
const heapSlackKib = { perRun: 1_024, perCall: 2 };
/** For a garbage collection, or for an answer with gauges. */
const measureMs = 10;
/** The check makes `min`, and goes on if a suspect can reach its limit within `max`. */
const repetitions = { min: 3, max: 40, ofSmallPool: 12 };
/** A small pool that fills slowly gets some more repetitions too. */
const smallPoolMax = 128;
/** For the nodes to notice that their clients are gone. */
const disconnectMs = 30;
const hourMs = 3_600_000;
const endedByRestart = "a closing step restarted the members while one held more than before the plan";

/** So many times, all clocks skip `skipMs`, and the nodes then run for `runMs`. */
interface Wait {
  readonly times: number;
  readonly skipMs: number;
  readonly runMs: number;
}

const shortWaits: readonly Wait[] = [
  { times: 1, skipMs: hourMs, runMs: 200 },
  { times: 2, skipMs: hourMs, runMs: 600 },
];
/** For timeouts that follow each other, for those that count ticks, and for keys that expire after days. */
const longWaits: readonly Wait[] = [
  { times: 24, skipMs: hourMs, runMs: 500 },
  { times: 1, skipMs: hourMs, runMs: 60_000 },
  { times: 5, skipMs: 6 * 24 * hourMs, runMs: 500 },
];

/** What the check counts in one kind of guest, and how long it waits. */
interface Method {
  readonly counted: string;
  readonly shortWaits: readonly Wait[];
  readonly longWaits: readonly Wait[];
  /** The sum of the long waits. */
  readonly lasts: string;
  /** A pool may add so many to any count but that of the sockets of clients, without being examined. */
  readonly pooled: number;
}

const ofGo: Method = {
  counted: "goroutines, open files, sockets or memory",
  shortWaits,
  longWaits,
  lasts: "a month",
  pooled: 0,
};
/** Repetitions of native programs are costly. So is skipped time, because a timer of a JVM makes up for each period. */
const ofNative: Method = {
  counted: "open files, sockets or other descriptors",
  shortWaits: [
    { times: 1, skipMs: 0, runMs: 1_000 },
    { times: 1, skipMs: hourMs / 12, runMs: 1_000 },
  ],
  longWaits: [{ times: 12, skipMs: hourMs / 12, runMs: 5_000 }],
  lasts: "an hour",
  pooled: 12,
};

interface Suspect {
  readonly node: GuestNode;
  readonly process: GuestProcess;
  readonly key: string;
  /** Before the last repetition, and now. */
  before: Holding;
  holding: Holding;
  /** In the calm cluster, after the plan, and after each repetition so far. */
  readonly counts: number[];
}

export class LeakSearch implements Observer {
  /** It has run the plan again. */
  hasRepeated = false;
  readonly #world: LeakWorld;
  /** The highest count of any node, because their roles change. */
  readonly #calm = new Map<string, number>();
  readonly #heapSlackKib: number;
  readonly #method: Method;
  readonly #isClient: ((ip: number) => boolean) | undefined;
  readonly #untested: Untested[] = [];
  #suspects: readonly Suspect[] = [];
  #judged = 0;
  #lack: string | undefined = "the run did not end with a cluster that serves";

  constructor(world: LeakWorld) {
    this.#world = world;
    this.#method = nativeOf(world.plan.target) === undefined && !world.isInProcess ? ofGo : ofNative;
    if (this.#method === ofNative)
      this.#isClient = (ip) => !isLoopback(ip) && world.nodes.every(({ machine }) => machine.ip !== ip);
    const calls = world.plan.clients.reduce((sum, client) => sum + client.calls.length, 0);
    this.#heapSlackKib = heapSlackKib.perRun + heapSlackKib.perCall * calls;
  }

  /** Call it before the first call of the plan. */
  countCalm(): void {
    for (const [node, goroutines] of this.#world.calm) {
      const { process } = node;
      // A collection would change the run, so the calm heap includes the garbage of the start.
      const memory = process?.heap ? [memoryHolding(process.heap.allocatedBytes, process)] : [];
      for (const holding of [...holdingsOf(node, goroutines, this.#isClient).values(), ...memory]) {
        if (holding.place === ofClients) continue;
        this.#calm.set(keyOf(holding), Math.max(holding.count, this.#calmCountOf(holding)));
      }
      if (this.#method === ofNative) continue;
      if (process === undefined || process.heap !== undefined || this.#untested.length > 0) continue;
      const reason = "memory is not compared: the host cannot find the heap of this build; link it without -s";
      this.#untested.push({ kind: "check", name: growthPart, reason });
    }
  }

  conclude(): Conclusion {
    const gaps = this.#untested;
    if (this.#lack !== undefined) return { ...notTested(this.#lack), gaps };
    const violations = violationsOf(this.#suspects.map(this.#leakOf));
    const evidence = `no process gathers ${this.#method.counted}`;
    return { ...conclusionOf({ violations, judged: this.#judged, evidence, lack: "no node ran at the end" }), gaps };
  }

  /** `beforeRestarts` has found a surplus. Only a run without the restarts can tell whether it is a leak. */
  get isUndecided(): boolean {
    return this.#lack === endedByRestart;
  }

  /** Replaces `afterPlan` in a run that goes on. Skipped time and repetitions would break the expectations of that run. */
  *beforeRestarts(): Work {
    yield* this.#findSuspects();
    this.#lack = this.#suspects.some(({ holding }) => !holding.mayBeData) ? endedByRestart : undefined;
    this.#suspects = [];
    this.#world.network.admitClients();
  }

  *#findSuspects(): Work {
    this.#lack = "the simulation met a limit after the plan";
    yield* this.#wait(disconnectMs);
    const suspects: Suspect[] = [];
    for (const node of this.#world.nodes) suspects.push(...(yield* this.#suspectsOf(node)));
    this.#suspects = suspects.sort(byWeight);
  }

  *afterPlan(): Work {
    if (this.#judged > 0) return;
    yield* this.#findSuspects();
    yield* this.#settle(this.#method.shortWaits, this.#hasSurplus);
    let turn = 0;
    while (turn < repetitions.min) yield* this.#repeat(++turn);
    yield* this.#settle(this.#method.longWaits, this.#hasGrown);
    const canPassLimit = (suspect: Suspect): boolean => {
      const growth = suspect.holding.count - (suspect.counts.at(-1) ?? 0);
      const room = this.#roomOf(suspect);
      // Leaked goroutines and sockets hold memory, which would only pass its limit much later.
      const hasHolder = this.#suspects.some((it) => it.node === suspect.node && this.#roomOf(it) < 0);
      if (suspect.holding.kind === "memory" && hasHolder) return false;
      const isSmall = suspect.holding.kind !== "memory" && surplusOf(suspect) <= smallPoolMax;
      return room >= 0 && (room < growth * (repetitions.max - turn) || (isSmall && turn < repetitions.ofSmallPool));
    };
    while (this.#suspects.some(canPassLimit)) yield* this.#repeat(++turn);
    this.#suspects = this.#suspects.filter((suspect) => {
      const limit = limitOf(suspect.holding, this.#world.mayGrow);
      const needsProof = limit?.isStated === true || suspect.holding.mayBeData === true;
      if (!needsProof || (limit !== undefined && this.#roomOf(suspect) < 0)) return true;
      const why = limit ? `the check has ended before they passed ${limit.text}` : "they may grow with its data";
      this.#leaveOut(suspect, `${growthText(suspect)}; ${why}`);
      return false;
    });
    this.#lack = undefined;
  }

  *#repeat(turn: number): Work {
    const { nodes, plan, run, network } = this.#world;
    const examined = this.#suspects;
    const [first] = examined;
    if (first === undefined) return;
    for (const suspect of examined) {
      suspect.before = suspect.holding;
      suspect.counts.push(suspect.holding.count);
    }
    const others = nodes.filter((it) => it !== first.node && it.isRunning);
    const other = others.find((it) => examined.every(({ node }) => node !== it)) ?? others[0];
    const faults = plan.faults.flatMap(({ atMs, fault }) => {
      const repeated = repeatedFault(fault, other?.name);
      return repeated === undefined ? [] : { atMs, fault: repeated };
    });
    network.admitClients();
    this.hasRepeated = true;
    yield* run({ ...plan, faults }, turn);
    yield* this.#wait(disconnectMs);
    yield* this.#settle(this.#method.shortWaits, this.#hasGrown);
    if (turn > 1 || faults.length === plan.faults.length) return;
    for (const suspect of examined.filter((it) => !this.#suspects.includes(it) && this.#hasSurplus(it))) {
      this.#leaveOut(suspect, "they did not grow again, but some faults of the plan cannot be repeated");
    }
  }

  /** How far it was below its limit before the last repetition. Negative: it has grown although it was above. */
  #roomOf({ holding, counts }: Suspect): number {
    const limit = limitOf(holding, this.#world.mayGrow);
    return limit === undefined ? -1 : (counts[0] ?? 0) + limit.count - (counts.at(-1) ?? 0);
  }

  readonly #leakOf = (suspect: Suspect): Leak => {
    const limit = limitOf(suspect.holding, this.#world.mayGrow);
    const passed =
      this.#roomOf(suspect) < 0
        ? `That is more than ${limit?.text} allows`
        : `The check has ended before they reached ${limit?.text}`;
    return {
      ...suspect,
      lasts: this.#method.lasts,
      remedy: limit && `${passed}; if it is a pool or a cache, give its limit in that field of the store file`,
    };
  };

  *#suspectsOf(node: GuestNode): Work<Suspect[]> {
    const { process } = node;
    if (process === undefined || node.isRemoved || node.membership !== "now") return [];
    this.#judged += 1;
    return [...(yield* this.#holdingsOf(node))]
      .map(([key, holding]) => ({ node, process, key, before: holding, holding, counts: [this.#calmCountOf(holding)] }))
      .filter(this.#hasSurplus);
  }

  #calmCountOf(holding: Holding): number {
    return this.#calm.get(keyOf(holding)) ?? 0;
  }

  *#holdingsOf(node: GuestNode): Work<Holdings> {
    const holdings = new Map(holdingsOf(node, node.goroutines(), this.#isClient));
    const add = (holding: Holding): void => void holdings.set(keyOf(holding), holding);
    const memory = yield* this.#memorySurplusOf(node);
    if (memory !== undefined) add(memory);
    node.readGauges?.((place, count) => add({ kind: "gauge", place, count, goroutines: [] }));
    yield* this.#wait(measureMs);
    return holdings;
  }

  /** Collects garbage only while a surplus remains. The objects of a `sync.Pool` survive one collection. */
  *#memorySurplusOf(node: GuestNode): Work<Holding | undefined> {
    const { process } = node;
    if (process?.heap === undefined) return undefined;
    let bytes: number | undefined = process.heap.allocatedBytes;
    for (let collections = 0; bytes !== undefined && node.process === process; collections++) {
      const holding = memoryHolding(bytes, process);
      if (holding.count - this.#calmCountOf(holding) < this.#heapSlackKib) break;
      if (collections === 2) return { ...holding, sites: yield* this.#sitesOf(node) };
      process.heap.collect();
      yield* this.#wait(measureMs);
      bytes = process.heap.liveBytes;
    }
    return undefined;
  }

  *#sitesOf({ process, isOwn }: GuestNode): Work<ReadonlyMap<string, number>> {
    const sites = new Map<string, number>();
    if (process?.sampleHeap === undefined) return sites;
    process.sampleHeap((functions, bytes) => {
      const name = stableNameOf(
        functions.find(isOwn) ?? functions.find((it) => !it.startsWith("runtime.")) ?? "runtime",
      );
      sites.set(name, (sites.get(name) ?? 0) + bytes / 1_024);
    });
    yield* this.#wait(measureMs);
    return sites;
  }

  /** A pool grows a little whenever more calls overlap than ever before. A leak grows as much as in the plan itself. */
  readonly #hasGrown = ({ holding, counts }: Suspect): boolean => {
    const [calm = 0, first = 0] = counts;
    const growthMin = holding.kind === "memory" ? this.#heapSlackKib : 2;
    return holding.count - (counts.at(-1) ?? 0) >= Math.max(growthMin, (first - calm) / 3);
  };

  readonly #hasSurplus = (suspect: Suspect): boolean => {
    const { members } = this.#world.plan;
    const { kind, place, goroutines } = suspect.holding;
    if (place === ofClients) return surplusOf(suspect) >= surplusMin;
    // A peer that has joined also gets goroutines of the server's own.
    const isOfPeers =
      members.some(({ joins }) => joins) ||
      !goroutines.some(({ creator }) => creator && suspect.node.isOwn(creator.function));
    const isPooled = (kind === "goroutine" || kind === "socket") && isOfPeers;
    return (
      surplusOf(suspect) >= surplusMin + this.#method.pooled + (isPooled ? pooledPerPeer * (members.length - 1) : 0)
    );
  };

  /** Waits while a suspect remains. Skipping the clocks costs nothing, and an idle second as much as five calls. */
  *#settle(waits: readonly Wait[], remains: (suspect: Suspect) => boolean): Work {
    for (const { times, skipMs, runMs } of waits) {
      if (this.#suspects.length === 0) return;
      for (let time = 0; time < times; time++) {
        yield* this.#skip(skipMs, runMs);
      }
      yield* this.#count();
      this.#suspects = this.#suspects.filter(remains);
    }
  }

  *#skip(skipMs: number, runMs: number): Work {
    const running = this.#world.nodes.filter(({ process }) => process !== undefined);
    for (const node of this.#world.nodes) node.skipTime(skipMs);
    for (const node of running) node.skipsTime = skipMs > 0;
    yield* this.#wait(runMs);
    for (const node of running) {
      node.skipsTime = false;
      if (node.process === undefined)
        this.#note(`a process ended when the check skipped time: ${crashReasonIn(node.lines)}`);
    }
  }

  *#wait(ms: number): Work {
    const { network, timeline } = this.#world;
    network.shutOutClients();
    yield* sleep(timeline.later, ms);
  }

  *#count(): Work {
    const counted = new Map<GuestNode, Holdings>();
    for (const suspect of this.#suspects) {
      const { node, process, key, holding } = suspect;
      if (node.process !== process) {
        const hasTwin = this.#suspects.some((it) => it.key === key && it.node.process === it.process);
        if (node.process === undefined) this.#leaveOut(suspect, `it then ended: ${crashReasonIn(node.lines)}`);
        else if (!hasTwin) this.#leaveOut(suspect, "a fault of the plan then restarted it");
        suspect.holding = { ...holding, count: 0 };
        continue;
      }
      const holdings = counted.get(node) ?? (yield* this.#holdingsOf(node));
      counted.set(node, holdings);
      suspect.holding = holdings.get(key) ?? { ...holding, count: 0 };
    }
  }

  #leaveOut({ holding }: Suspect, why: string): void {
    this.#note(`a process has more ${textOf(holding)} than at its start; ${why}`);
  }

  #note(reason: string): void {
    if (!this.#untested.some((it) => it.reason === reason))
      this.#untested.push({ kind: "check", name: growthPart, reason });
  }
}

const surplusOf = ({ holding, counts: [calm = 0] }: Suspect): number => holding.count - calm;

const kinds = ["goroutine", "file", "socket", "gauge", "memory"];
const byWeight = (a: Suspect, b: Suspect): number =>
  kinds.indexOf(a.holding.kind) - kinds.indexOf(b.holding.kind) || surplusOf(b) - surplusOf(a);

/** These change the cluster or its data for good. */
const unrepeatable: readonly Fault["fault"][] = faultsWith(
  ({ kind, blame }) => kind === "membership" || blame === "damage",
);

/**
 * Returns undefined for a fault that cannot be repeated.
 *
 * @param other the node that ends in place of any other, so that the first suspect keeps its process
 */
function repeatedFault(fault: Fault, other: string | undefined): Fault | undefined {
  if (fault.fault === "restart") return { ...fault, target: "all" };
  if (faultTable[fault.fault].harm.node === "down" && "target" in fault) {
    return other === undefined ? undefined : { ...fault, target: other };
  }
  return mayStopMember(fault) || unrepeatable.includes(fault.fault) ? undefined : fault;
}
