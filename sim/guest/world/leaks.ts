/*
 * The check `leaks`. After the end of a plan it disconnects all clients, and compares what each process holds with the
 * calm cluster. A surplus alone proves nothing: a pool stops growing, and a timer ends later. So a leak must survive all
 * timeouts, and grow again in each repetition of the plan. Only a run with a surplus pays for that proof.
 */
import { type CheckResult, resultOf, untestedResult, type Violation } from "../../../scenarios/check/verdict.ts";
import { crashReasonIn } from "../../../scenarios/drive/member-log.ts";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import { type Fault, mayStopMember } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Goroutine } from "../../../scenarios/program/go/stacks.ts";
import type { GuestProcess } from "../host/process.ts";
import { leakedText } from "./goroutines.ts";
import { type Holding, type Holdings, holdingsOf } from "./holdings.ts";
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

type Steps = Generator<(done: () => void) => void, void>;

export class LeakSearch {
  readonly #world: LeakWorld;
  /** The highest count of any node, because their roles change. */
  readonly #calm = new Map<string, number>();
  readonly #untested: Untested[] = [];
  #suspects: readonly Suspect[] = [];
  #judged = 0;
  #lack: string | undefined = "the run did not end with a cluster that serves";

  /** Call it in the calm cluster. */
  constructor(world: LeakWorld) {
    this.#world = world;
    for (const [node, goroutines] of world.calm) {
      for (const [key, { count }] of holdingsOf(node, goroutines)) {
        this.#calm.set(key, Math.max(count, this.#calm.get(key) ?? 0));
      }
    }
  }

  get untested(): readonly Untested[] {
    return this.#untested;
  }

  get check(): CheckResult {
    if (this.#lack !== undefined) return untestedResult(leaksCheck, this.#lack);
    const holds = "no process gathers goroutines, open files or sockets";
    // Leaked goroutines keep their files and sockets, so those are the same bug.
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
    carryOut(this.#steps(), done);
  }

  /** Replaces `begin` in a run that goes on. Skipped time and repetitions would break the expectations of that run. */
  countOnly(done: () => void): void {
    carryOut(this.#findSuspects(), () => {
      this.#lack = this.#suspects.length > 0 ? endedByRestart : undefined;
      this.#world.network.admitClients();
      done();
    });
  }

  *#findSuspects(): Steps {
    this.#lack = "the simulation met a limit after the plan";
    yield* this.#wait(disconnectMs);
    this.#suspects = this.#world.nodes.flatMap((node) => this.#suspectsOf(node)).sort(byWeight);
  }

  *#steps(): Steps {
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
      yield (done) => run({ ...plan, faults }, turn + 1, done);
      const examined = this.#suspects;
      yield* this.#wait(disconnectMs);
      yield* this.#settle(shortWaits, hasGrown);
      if (turn > 0 || faults.length === plan.faults.length) continue;
      for (const suspect of examined.filter((it) => !this.#suspects.includes(it) && this.#hasSurplus(it))) {
        this.#leaveOut(suspect, "they did not grow again, but some faults of the plan cannot be repeated");
      }
    }
    yield* this.#settle(longWaits, hasGrown);
    this.#lack = undefined;
  }

  #suspectsOf(node: GuestNode): Suspect[] {
    const { process } = node;
    if (process === undefined || node.isRemoved || node.membership !== "now") return [];
    this.#judged += 1;
    return [...holdingsOf(node, node.goroutines())]
      .map(([key, holding]) => ({ node, process, key, holding, counts: [this.#calm.get(key) ?? 0] }))
      .filter(this.#hasSurplus);
  }

  readonly #hasSurplus = (suspect: Suspect): boolean => {
    const { members } = this.#world.plan;
    const { kind, goroutines } = suspect.holding;
    // A peer that has joined also gets goroutines of the server's own.
    const isOfPeers =
      members.some(({ joins }) => joins) ||
      !goroutines.some(({ creator }) => creator && suspect.node.isOwn(creator.function));
    return surplusOf(suspect) >= surplusMin + (kind !== "file" && isOfPeers ? pooledPerPeer * (members.length - 1) : 0);
  };

  /** Waits while a suspect remains. Skipping the clocks costs nothing, and an idle second as much as five calls. */
  *#settle(waits: readonly Wait[], remains: (suspect: Suspect) => boolean): Steps {
    for (const { hours, runMs } of waits) {
      if (this.#suspects.length === 0) return;
      for (let hour = 0; hour < hours; hour++) {
        for (const node of this.#world.nodes) node.skipTime(hourMs);
        yield* this.#wait(runMs);
      }
      this.#count();
      this.#suspects = this.#suspects.filter(remains);
    }
  }

  *#wait(ms: number): Steps {
    const { network, timeline } = this.#world;
    network.shutOutClients();
    yield (done) => timeline.later(ms, done);
  }

  #count(): void {
    const counted = new Map<GuestNode, Holdings>();
    for (const suspect of this.#suspects) {
      const { node, process, key, holding } = suspect;
      if (node.process !== process) {
        if (node.process === undefined) this.#leaveOut(suspect, `it then ended: ${crashReasonIn(node.lines)}`);
        suspect.holding = { ...holding, count: 0 };
        continue;
      }
      const holdings = counted.get(node) ?? holdingsOf(node, node.goroutines());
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

function carryOut(steps: Steps, done: () => void): void {
  const step = steps.next();
  if (step.done) done();
  else step.value(() => carryOut(steps, done));
}

const surplusOf = ({ holding, counts: [calm = 0] }: Suspect): number => holding.count - calm;

/** A pool grows a little whenever more calls overlap than ever before. A leak grows as much as in the plan itself. */
function hasGrown({ holding, counts }: Suspect): boolean {
  const [calm = 0, first = 0] = counts;
  return holding.count - (counts.at(-1) ?? 0) >= Math.max(2, (first - calm) / 3);
}

const kinds = ["goroutine", "file", "socket"];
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

const nouns = { goroutine: "goroutines from", file: "descriptors of", socket: "sockets with" };
const textOf = ({ kind, place }: Holding): string => `${nouns[kind]} ${place}`;

function violationOf({ node, holding, counts: [calm, first, ...later] }: Suspect): Violation {
  const { kind, place, count, goroutines } = holding;
  const growth = `${calm} in the calm cluster, ${first} after the plan, and ${later.join(", ")} and ${count} after each repetition of it`;
  return {
    rule: `${kind}-leak`,
    text: `${node.name} gathers ${textOf(holding)}: ${growth}. They stay for a day after the last client has disconnected`,
    calls: [],
    watches: [],
    member: node.name,
    place,
    ...(kind === "goroutine" && { stack: leakedText(goroutines) }),
  };
}
