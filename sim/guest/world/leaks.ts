/*
 * The check `leaks`. After the end of a plan it disconnects all clients, and compares what each process holds with the
 * calm cluster. A surplus alone proves nothing: a pool stops growing, and a timer ends later. So a leak must survive all
 * timeouts, and grow again in each repetition of the plan. Only a run with a surplus pays for that proof.
 */
import { type CheckResult, resultOf, untestedResult, type Violation } from "../../../scenarios/check/verdict.ts";
import { crashReasonIn } from "../../../scenarios/drive/crash-log.ts";
import { launch, sleep, type Work, waitFor } from "../../../scenarios/drive/work.ts";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import type { Goroutine } from "../../../scenarios/log/go-stacks.ts";
import { type Fault, mayStopMember } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { GuestProcess } from "../machine/process.ts";
import { leakedText } from "./goroutines.ts";
import { copiesMax, type Holding, type Holdings, holdingsOf, keyOf, memoryHolding } from "./holdings.ts";
import type { GuestNode } from "./node.ts";
import type { Stage } from "./stage.ts";

export const leaksCheck = "leaks";

export interface LeakWorld extends Pick<Stage, "plan" | "timeline" | "network"> {
  readonly nodes: readonly GuestNode[];
  /** The goroutines of each node before the first call. */
  readonly calm: ReadonlyMap<GuestNode, readonly Goroutine[]>;
  /** Runs a plan and its exercises on the cluster as it is, without a history. Repetitions count from 1. */
  readonly run: (plan: Plan, repetition: number, done: () => void) => void;
}

/** Fewer are not examined: the work of a moment, such as a request to a peer, needs as many. */
const surplusMin = 3;
/** Nor are the sockets and goroutines of a pool of connections. etcd keeps up to eight of them for each peer. */
const pooledPerPeer = 10;
/** A heap may also grow by so much in each run of the plan: for buffers, and for the records around stored data. */
const heapSlackKib = { perRun: 1_024, perCall: 2 };
/** For a garbage collection, or for an answer with gauges. */
const measureMs = 10;
const repetitions = 3;
/** For the nodes to notice that their clients are gone. */
const disconnectMs = 30;
const hourMs = 3_600_000;
const endedByRestart = "a procedure restarted the members while one held more than in the calm cluster";

/** For each of the `hours`, all clocks skip one, and the nodes then run for `runMs`. */
interface Wait {
  readonly hours: number;
  readonly runMs: number;
}

const shortWaits: readonly Wait[] = [
  { hours: 1, runMs: 200 },
  { hours: 2, runMs: 600 },
];
/** For timeouts that follow each other, and then for those that count ticks. */
const longWaits: readonly Wait[] = [
  { hours: 24, runMs: 500 },
  { hours: 1, runMs: 60_000 },
];

interface Suspect {
  readonly node: GuestNode;
  readonly process: GuestProcess;
  readonly key: string;
  holding: Holding;
  /** In the calm cluster, after the plan, and after each repetition so far. */
  readonly counts: number[];
}

export class LeakSearch {
  readonly #world: LeakWorld;
  /** The highest count of any node, because their roles change. */
  readonly #calm = new Map<string, number>();
  readonly #heapSlackKib: number;
  readonly #untested: Untested[] = [];
  #suspects: readonly Suspect[] = [];
  #judged = 0;
  #lack: string | undefined = "the run did not end with a cluster that serves";

  /** Call it in the calm cluster. */
  constructor(world: LeakWorld) {
    this.#world = world;
    const calls = world.plan.clients.reduce((sum, client) => sum + client.calls.length, 0);
    this.#heapSlackKib = heapSlackKib.perRun + heapSlackKib.perCall * calls;
    for (const [node, goroutines] of world.calm) {
      const { process } = node;
      // A collection would change the run, so the calm heap includes the garbage of the start.
      const memory = process?.heap ? [memoryHolding(process.heap.allocatedBytes, process)] : [];
      for (const holding of [...holdingsOf(node, goroutines).values(), ...memory]) {
        this.#calm.set(keyOf(holding), Math.max(holding.count, this.#calmCountOf(holding)));
      }
      if (process === undefined || process.heap !== undefined || this.#untested.length > 0) continue;
      const reason = "memory is not compared: the host cannot find the heap of this build; link it without -s";
      this.#untested.push({ kind: "check", name: leaksCheck, reason });
    }
  }

  get untested(): readonly Untested[] {
    return this.#untested;
  }

  get check(): CheckResult {
    if (this.#lack !== undefined) return untestedResult(leaksCheck, this.#lack);
    const holds = "no process gathers goroutines, open files, sockets or memory";
    // Leaked goroutines keep their files, sockets and memory, so those are the same bug.
    return resultOf(leaksCheck, this.#suspects.slice(0, 1).map(violationOf), this.#judged, holds);
  }

  get hasCounted(): boolean {
    return this.#judged > 0;
  }

  /** `countOnly` has found a surplus. Only a run without the restarts can tell whether it is a leak. */
  get isUndecided(): boolean {
    return this.#lack === endedByRestart;
  }

  /** Call it when the plan has ended. */
  begin(done: () => void): void {
    launch(this.#steps(), done);
  }

  /** Replaces `begin` in a run that goes on. Skipped time and repetitions would break the expectations of that run. */
  countOnly(done: () => void): void {
    launch(this.#findSuspects(), () => {
      this.#lack = this.#suspects.length > 0 ? endedByRestart : undefined;
      this.#world.network.admitClients();
      done();
    });
  }

  *#findSuspects(): Work {
    this.#lack = "the simulation met a limit after the plan";
    yield* this.#wait(disconnectMs);
    const suspects: Suspect[] = [];
    for (const node of this.#world.nodes) suspects.push(...(yield* this.#suspectsOf(node)));
    this.#suspects = suspects.sort(byWeight);
  }

  *#steps(): Work {
    const { nodes, plan, run, network } = this.#world;
    yield* this.#findSuspects();
    yield* this.#settle(shortWaits, this.#hasSurplus);
    for (let turn = 0; turn < repetitions; turn++) {
      const [first] = this.#suspects;
      if (first === undefined) break;
      for (const { counts, holding } of this.#suspects) counts.push(holding.count);
      const faults = plan.faults.flatMap(({ atMs, fault }) => {
        const repeated = repeatedFault(fault, nodes.find((it) => it !== first.node && it.isRunning)?.name);
        return repeated === undefined ? [] : { atMs, fault: repeated };
      });
      network.admitClients();
      yield* waitFor((done) => run({ ...plan, faults }, turn + 1, done));
      const examined = this.#suspects;
      yield* this.#wait(disconnectMs);
      yield* this.#settle(shortWaits, this.#hasGrown);
      if (turn > 0 || faults.length === plan.faults.length) continue;
      for (const suspect of examined.filter((it) => !this.#suspects.includes(it) && this.#hasSurplus(it))) {
        this.#leaveOut(suspect, "they did not grow again, but some faults of the plan cannot be repeated");
      }
    }
    yield* this.#settle(longWaits, this.#hasGrown);
    this.#lack = undefined;
  }

  *#suspectsOf(node: GuestNode): Work<Suspect[]> {
    const { process } = node;
    if (process === undefined || node.isRemoved || node.membership !== "now") return [];
    this.#judged += 1;
    return [...(yield* this.#holdingsOf(node))]
      .map(([key, holding]) => ({ node, process, key, holding, counts: [this.#calmCountOf(holding)] }))
      .filter(this.#hasSurplus);
  }

  #calmCountOf(holding: Holding): number {
    return this.#calm.get(keyOf(holding)) ?? 0;
  }

  *#holdingsOf(node: GuestNode): Work<Holdings> {
    const holdings = new Map(holdingsOf(node, node.goroutines()));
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
      if (collections === 2) return holding;
      process.heap.collect();
      yield* this.#wait(measureMs);
      bytes = process.heap.liveBytes;
    }
    return undefined;
  }

  /** A pool grows a little whenever more calls overlap than ever before. A leak grows as much as in the plan itself. */
  readonly #hasGrown = ({ holding, counts }: Suspect): boolean => {
    const [calm = 0, first = 0] = counts;
    const growthMin = holding.kind === "memory" ? this.#heapSlackKib : 2;
    return holding.count - (counts.at(-1) ?? 0) >= Math.max(growthMin, (first - calm) / 3);
  };

  readonly #hasSurplus = (suspect: Suspect): boolean => {
    const { members } = this.#world.plan;
    const { kind, goroutines } = suspect.holding;
    // A peer that has joined also gets goroutines of the server's own.
    const isOfPeers =
      members.some(({ joins }) => joins) ||
      !goroutines.some(({ creator }) => creator && suspect.node.isOwn(creator.function));
    const isPooled = (kind === "goroutine" || kind === "socket") && isOfPeers;
    return surplusOf(suspect) >= surplusMin + (isPooled ? pooledPerPeer * (members.length - 1) : 0);
  };

  /** Waits while a suspect remains. Skipping the clocks costs nothing, and an idle second as much as five calls. */
  *#settle(waits: readonly Wait[], remains: (suspect: Suspect) => boolean): Work {
    for (const { hours, runMs } of waits) {
      if (this.#suspects.length === 0) return;
      for (let hour = 0; hour < hours; hour++) {
        for (const node of this.#world.nodes) node.skipTime(hourMs);
        yield* this.#wait(runMs);
      }
      yield* this.#count();
      this.#suspects = this.#suspects.filter(remains);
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
        if (node.process === undefined) this.#leaveOut(suspect, `it then ended: ${crashReasonIn(node.lines)}`);
        suspect.holding = { ...holding, count: 0 };
        continue;
      }
      const holdings = counted.get(node) ?? (yield* this.#holdingsOf(node));
      counted.set(node, holdings);
      suspect.holding = holdings.get(key) ?? { ...holding, count: 0 };
    }
  }

  #leaveOut({ holding }: Suspect, why: string): void {
    const reason = `a process has more ${textOf(holding)} than at its start; ${why}`;
    if (!this.#untested.some((it) => it.reason === reason))
      this.#untested.push({ kind: "check", name: leaksCheck, reason });
  }
}

const surplusOf = ({ holding, counts: [calm = 0] }: Suspect): number => holding.count - calm;

const kinds = ["goroutine", "file", "socket", "gauge", "memory"];
const byWeight = (a: Suspect, b: Suspect): number =>
  kinds.indexOf(a.holding.kind) - kinds.indexOf(b.holding.kind) || surplusOf(b) - surplusOf(a);

/** These change the cluster or its data for good. */
const unrepeatable: readonly Fault["fault"][] = ["addMember", "promoteMember", "damageDisk", "operation"];

/**
 * Returns undefined for a fault that cannot be repeated.
 *
 * @param other the node that ends in place of any other, so that the first suspect keeps its process
 */
function repeatedFault(fault: Fault, other: string | undefined): Fault | undefined {
  if (fault.fault === "restart") return { ...fault, target: "all" };
  if (fault.fault === "kill" || fault.fault === "terminate" || fault.fault === "shutDown") {
    return other === undefined ? undefined : { ...fault, target: other };
  }
  return mayStopMember(fault) || unrepeatable.includes(fault.fault) ? undefined : fault;
}

const nouns = {
  goroutine: "goroutines from",
  file: "descriptors of",
  socket: "sockets with",
  gauge: "objects of the gauge",
  memory: "memory in",
};
const textOf = ({ kind, place }: Holding): string => `${nouns[kind]} ${place}`;

function violationOf({ node, holding, counts: [calm, first, ...later] }: Suspect): Violation {
  const { kind, place, count, goroutines } = holding;
  const growth = `${calm} in the calm cluster, ${first} after the plan, and ${later.join(", ")} and ${count} after each repetition of it`;
  const unit = kind === "memory" ? `. The figures are KiB, less ${copiesMax} times the bytes that it has read` : "";
  return {
    rule: `${kind}-leak`,
    text: `${node.name} gathers ${textOf(holding)}: ${growth}. They stay for a day after the last client has disconnected${unit}`,
    calls: [],
    watches: [],
    member: node.name,
    place,
    ...(kind === "goroutine" && { stack: leakedText(goroutines) }),
  };
}
