/*
 * Compares the observed state of each node with the state that the active faults leave to it.
 *
 * A node may stop serving for as long as several elections take. An election does not stop its process, so a node that no
 * longer answers at all has a much shorter limit, and so has one that hears no peer. Such a node is *hit*: the drill's
 * commands may have reached it.
 */

import type { FailoverLimit } from "../../../../scenarios/run/impact/failover-limit.ts";
import { returnMsOf } from "../control/node-commands.ts";
import { type Damage, damages } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node, NodesFile } from "../file/nodes-file.ts";
import { servingOf } from "../file/quorum.ts";
import type { NodeObserver } from "./node-observer.ts";
import type { Nodes } from "./node-service.ts";
import { lengthMsOf, type Miss, type Outage, secondsText, type Track } from "./track.ts";

/** Each limit is so many election timeouts, but at least that time. */
const limits = {
  silence: { elections: 2, msMin: 2_000 },
  /** Two rounds of an election. A longer outage gets a note. */
  failover: { elections: 4, msMin: 4_000 },
  service: { elections: 10, msMin: 5_000 },
};
/** etcd 3.4 can lose a read index at a failover. All reads then wait for 5 s plus two election timeouts. */
const lostReadIndexMs = 5_000;
/** The longest time for which elections may keep a node with a majority from serving. */
export const serviceLimitMsOf = ({
  failoverMs,
  answersAlone,
}: Pick<Nodes["service"], "failoverMs" | "answersAlone">): number =>
  Math.max(limits.service.msMin, limits.service.elections * failoverMs) + (answersAlone ? lostReadIndexMs : 0);

export const failoverLimitOf = ({ failoverLimitMs, path }: NodesFile, service: Nodes["service"]): FailoverLimit =>
  failoverLimitMs === undefined
    ? { limitMs: serviceLimitMsOf(service), remedy: `if you expect such a gap, set failover-limit in ${path}` }
    : { limitMs: failoverLimitMs };

/** One slow answer proves nothing, and a stall of the drill's own process causes only one miss. */
const missesMin = 3;

const refusalsIn = (misses: readonly Miss[]): number => misses.filter(({ isRefusal }) => isRefusal).length;

/** Whether the fault can keep a node from serving. */
export const disturbs = ({ damage, peer }: NodeFault): boolean =>
  peer !== undefined || damages[damage].state !== undefined;

/** The newest fault. */
interface Action {
  /** For example "the command pause for n2". */
  readonly text: string;
  readonly away: readonly Node[];
  readonly isCut: boolean;
  /** When the drill had seen its effect. Infinite until then. */
  seenMs: number;
  /** A repair has begun since then. The returning node may cause an election. */
  isRepaired: boolean;
}

/** Compares at each tick of the observer, from its creation on. */
export class Health {
  /** The nodes that have not served since a fault. They have `command-timeout` to return. */
  readonly recovering = new Set<Node>();
  /** Any state is right for these nodes, because a command or a restore is in progress. */
  readonly changing = new Set<Node>();
  /** By node: when an outage began that the plan does not have. */
  readonly hitMs = new Map<Node, number>();
  /** The times in which the active faults excuse all nodes from serving. The last one may be endless. */
  readonly excused: { readonly fromMs: number; toMs: number }[] = [];
  #action: Action | undefined;
  readonly #nodes: Nodes;
  readonly #observer: NodeObserver;
  readonly #onFailure: (problem: string) => void;
  /** The tracks that must have answers, each with the time since which it must. */
  readonly #expectedMs = new Map<Track, number>();
  readonly #failed = new Set<Node>();
  readonly #remarks = new Map<Outage, { readonly node: Node; readonly text: string }>();

  constructor(nodes: Nodes, observer: NodeObserver, onFailure: (problem: string) => void) {
    this.#nodes = nodes;
    this.#observer = observer;
    this.#onFailure = onFailure;
    observer.listeners.add((nowMs) => {
      for (const node of nodes.file.nodes) this.#compare(node, nowMs);
      this.#noteExcuse(nowMs);
    });
  }

  /** A sentence for each unplanned outage that has ended before its limit. */
  get notes(): string[] {
    return [...this.#remarks.values()].flatMap(({ node, text }) => (this.#failed.has(node) ? [] : text));
  }

  /** Makes a fault. @param away the nodes that it may keep from serving */
  async during<Result>(damage: Damage, away: readonly Node[], make: () => Promise<Result>): Promise<Result> {
    const names = [...new Set(away)].map(({ name }) => name).join(", ");
    const text = `the command ${damage}${names && ` for ${names}`}`;
    const action = { text, away, isCut: damage === "cut", seenMs: Infinity, isRepaired: false };
    this.#action = action;
    for (const node of away) for (const set of [this.recovering, this.changing]) set.add(node);
    try {
      return await make();
    } finally {
      action.seenMs = performance.now();
      if (damage !== "restore") for (const node of away) this.changing.delete(node);
    }
  }

  /**
   * Waits until the majority of a new partition serves, or until the probes show whether the partition has hit it too. After an
   * earlier repair, a wrong command would look like a slow election.
   */
  async untilCutIsJudged(signal: AbortSignal): Promise<void> {
    const isOpen = (node: Node): boolean => (this.#outageMsInCut(node) ?? Infinity) < this.#msOf("silence");
    const isJudged = (): boolean => signal.aborted || !this.#nodes.file.nodes.some(isOpen);
    if (!isJudged()) await this.#observer.until(isJudged);
  }

  /** Call it before a repair. A node that was silent for the whole fault is hit, however long the elections take. */
  noteRepair(): void {
    const action = this.#action;
    if (action === undefined || action.isRepaired) return;
    for (const node of this.#nodes.file.nodes) {
      const { answers, runs } = this.#observer.of(node);
      const misses = runs.missesSince(this.#expectedMs.get(runs) ?? Infinity);
      if (misses.length >= missesMin && (answers.outage?.fromMs ?? Infinity) <= action.seenMs)
        this.noteHit(node, `has not answered during the whole fault (${secondsText(lengthMsOf(misses))})`);
    }
    action.isRepaired = true;
  }

  /** Waits until new probes show each node as healthy as the active faults allow. The signal must abort after a failure. */
  untilHealthy(signal: AbortSignal): Promise<void> {
    const beganMs = performance.now();
    const isShown = ([track, sinceMs]: [Track, number]): boolean => track.hasAnsweredSince(Math.max(beganMs, sinceMs));
    return this.#observer.until(() => signal.aborted || [...this.#expectedMs].every(isShown));
  }

  /** The time within which the node must serve. */
  limitMsOf(node: Node): number {
    const { file, service } = this.#nodes;
    if (this.recovering.has(node)) return returnMsOf(file, node);
    return serviceLimitMsOf(service);
  }

  /** Reports that the node has not served within its limit. */
  noteLate(node: Node): void {
    const repair = this.#nodes.control.lastRepairs.get(node)?.text ?? "its repair";
    const limit = `${this.limitMsOf(node) / 1_000} s`;
    const detail = this.recovering.has(node)
      ? ` ${limit} after ${repair}; check that repair, read its log, or raise command-timeout`
      : `, although no fault touches it (for ${limit})`;
    this.#fail(node, `${node.name} does not serve${detail}`);
  }

  /** Reports an outage that the plan does not have. @param what for example "has stopped answering" */
  noteHit(node: Node, what: string, fromMs = this.#observer.of(node).runs.outage?.fromMs ?? performance.now()): void {
    if (!this.hitMs.has(node)) this.hitMs.set(node, fromMs);
    this.#fail(node, `${node.name} ${what}, although ${this.#whyUnplanned(node)}`);
  }

  /** Returns the part of the problem that follows "although", with the remedy. */
  #whyUnplanned(node: Node): string {
    const action = this.#action;
    if (action === undefined)
      return "the plan leaves it alone; read its log, or give the drill the command of your own restart after --";
    if (action.away.includes(node))
      return `${action.text} does not explain that; read its log, and check the load of its machine and the later repairs`;
    const suspect = action.isRepaired ? `${action.text} or a repair` : action.text;
    return `the plan leaves it alone; check whether ${suspect} also reaches ${node.name}, and read its log`;
  }

  #fail(node: Node, problem: string): void {
    if (!this.#failed.has(node)) this.#onFailure(problem);
    this.#failed.add(node);
  }

  #msOf(name: keyof typeof limits): number {
    return Math.max(limits[name].msMin, limits[name].elections * this.#nodes.service.failoverMs);
  }

  #compare(node: Node, nowMs: number): void {
    const { runs, serves } = this.#observer.of(node);
    const isUp = !this.changing.has(node) && this.#nodes.control.stateOf(node.name) === "running";
    const servesSinceMs = this.#expect(serves, isUp && this.#hasMajority(node), nowMs);
    if (serves.hasAnsweredSince(servesSinceMs)) this.recovering.delete(node);
    const runsSinceMs = this.#expect(runs, isUp && !this.recovering.has(node), nowMs);
    this.#compareProcess(node, runs, runs.missesSince(runsSinceMs));
    this.#compareService(node, serves, serves.missesSince(servesSinceMs));
  }

  #noteExcuse(nowMs: number): void {
    const mustServe = (node: Node): boolean =>
      this.#expectedMs.has(this.#observer.of(node).serves) && !this.recovering.has(node);
    const last = this.excused.at(-1);
    if (!this.#nodes.file.nodes.some(mustServe)) {
      if (last?.toMs !== Infinity) this.excused.push({ fromMs: nowMs, toMs: Infinity });
    } else if (last?.toMs === Infinity) last.toMs = nowMs;
  }

  /** Returns the time since which the track must have answers. It is infinite if the track needs none now. */
  #expect(track: Track, isExpected: boolean, nowMs: number): number {
    if (!isExpected) this.#expectedMs.delete(track);
    else if (!this.#expectedMs.has(track)) this.#expectedMs.set(track, nowMs);
    return this.#expectedMs.get(track) ?? Infinity;
  }

  #hasMajority(node: Node): boolean {
    const { file, control, service } = this.#nodes;
    // An untouched node cannot serve while those that make up its majority still start.
    const starting = this.recovering.has(node) ? this.changing : this.recovering;
    const faults = control.due.filter(disturbs);
    const absences = faults.concat([...starting].map((it) => ({ node: it, damage: "kill" })));
    // Such a node may also be up, and lead behind a link that works in one direction.
    const servesInBoth = (): boolean => [faults, absences].every((it) => servingOf(file, it).includes(node));
    return absences.length === 0 || (service.needsOnlyMajority && servesInBoth());
  }

  #compareProcess(node: Node, track: Track, misses: readonly Miss[]): void {
    if (misses.length < missesMin) return;
    this.#remark(node, track, `did not answer for ${secondsText(lengthMsOf(misses))}`);
    // Some stores restart their followers during a failover.
    const isGone = this.#nodes.service.answersAlone && refusalsIn(misses) >= missesMin;
    const limitMs = this.#msOf("silence");
    if (isGone) this.noteHit(node, "refuses its connections");
    else if (lengthMsOf(misses) >= limitMs) this.noteHit(node, `has not answered for ${limitMs / 1_000} s`);
  }

  #compareService(node: Node, track: Track, misses: readonly Miss[]): void {
    if (misses.length < missesMin) return;
    if (this.#isCutOff(node)) this.noteHit(node, "reaches no majority", misses[0]?.askedMs);
    // The node that is hit explains why the others do not serve.
    if (this.hitMs.size > 0) return;
    const lengthMs = lengthMsOf(misses);
    if (lengthMs >= this.limitMsOf(node)) this.noteLate(node);
    else if (lengthMs >= this.#msOf("failover") && !this.recovering.has(node))
      this.#remark(node, track, `did not serve for ${secondsText(lengthMs)}`);
  }

  /** An election begins within three election timeouts of a partition. The wait for its effect has taken more than one. */
  #isCutOff(node: Node): boolean {
    const misses = this.#observer.of(node).hearsPeers.outage?.misses ?? [];
    return (this.#outageMsInCut(node) ?? 0) >= this.#msOf("silence") && refusalsIn(misses) >= missesMin;
  }

  /** For a member of etcd that must serve, but has not done so since the newest fault, a partition: the time since its effect. */
  #outageMsInCut(node: Node): number | undefined {
    const action = this.#action;
    if (action?.isCut !== true || action.isRepaired || !this.#nodes.service.answersAlone) return undefined;
    const { serves } = this.#observer.of(node);
    const mustServe = this.#expectedMs.has(serves) && !this.recovering.has(node);
    const isOfFault = serves.outage !== undefined && serves.outage.fromMs <= action.seenMs;
    return mustServe && isOfFault ? lengthMsOf(serves.missesSince(action.seenMs)) : undefined;
  }

  #remark(node: Node, { outage }: Track, what: string): void {
    if (outage !== undefined)
      this.#remarks.set(outage, { node, text: `${node.name} ${what}, although no fault touched it` });
  }
}
