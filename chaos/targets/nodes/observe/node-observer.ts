/*
 * Probes each node from the start of a run to its end, whatever state the plan expects. The effect and the length of each
 * fault, the health of the other nodes, the waits after a repair and the final state all come from its tracks.
 */
import { assert } from "../../../../core/index.ts";
import type { Attempt } from "../../../../scenarios/run/impact/attempts.ts";
import type { Node } from "../file/nodes-file.ts";
import type { NodeService } from "./node-service.ts";
import { peersProbeOf, portProbeOf, probeMs } from "./probes.ts";
import { Track } from "./track.ts";

/** What the drill has seen of one node. All times are those of `performance.now()`. */
export interface NodeTracks {
  /** An answer proves that the server runs. */
  readonly answers: Track;
  /** An outage shows that the server does not run. On etcd, it is the same track as `answers`. */
  readonly runs: Track;
  /** The reads of a client. */
  readonly serves: Track;
  /** An outage shows that a member of etcd knows no leader, and takes part in no election. */
  readonly hearsPeers: Track;
}

/** One probe that the observer repeats. */
interface Series {
  readonly track: Track;
  readonly ask: () => Promise<boolean>;
  readonly pauseMs: number;
  /** When the awaited probe was sent. An overdue probe is no longer awaited. */
  askedMs: number | undefined;
  idleSinceMs: number;
}

const overdueMs = 500;
const tickMs = 50;
const pauseMs = 200;
/** A server may log each empty connection. */
const portPauseMs = 1_000;
/** With longer pauses, a measured gap in the writes could be wrong by more than a second. */
const slownessMax = 3;

/** Begins to probe when it is created. */
export class NodeObserver {
  /** As in `FaultCycle`. An operator gives a slow or distant cluster a long election timeout. */
  readonly slowness: number;
  /** The finished probes of `serves`. */
  readonly reads: Attempt[] = [];
  /** Those of them that have failed because the node refuses the drill's user. */
  readonly denials: { readonly atMs: number; readonly reason: string }[] = [];
  /** These tracks get a probe at each tick, because a supervisor can replace a killed process very quickly. */
  readonly hurried = new Set<Track>();
  /** Each is called after each tick. */
  readonly listeners = new Set<(nowMs: number) => void>();
  readonly #tracks = new Map<Node, NodeTracks>();
  readonly #series: Series[] = [];
  readonly #timer = setInterval(() => this.#tick(), tickMs);
  #isClosed = false;

  constructor(nodes: readonly Node[], service: NodeService) {
    this.slowness = Math.min(slownessMax, Math.max(1, Math.round(service.failoverMs / 1_000)));
    for (const node of nodes) {
      const answers = this.#repeat(() => service.isAlive(node, probeMs));
      const serves = this.#repeat(() => this.#read(node, service));
      this.#tracks.set(node, {
        answers,
        runs: service.answersAlone ? answers : this.#repeat(portProbeOf(node, answers), portPauseMs),
        serves,
        hearsPeers: service.answersAlone ? this.#repeat(peersProbeOf(node, serves, { nodes, service })) : new Track(),
      });
    }
  }

  of(node: Node): NodeTracks {
    const tracks = this.#tracks.get(node);
    assert(tracks !== undefined, "each node is observed");
    return tracks;
  }

  /** Resolves at the first tick at which the condition is true. */
  until(isMet: (nowMs: number) => boolean): Promise<void> {
    assert(!this.#isClosed, "no step waits for a closed observer");
    return new Promise((resolve) => {
      const listener = (nowMs: number): void => {
        if (!isMet(nowMs)) return;
        this.listeners.delete(listener);
        resolve();
      };
      this.listeners.add(listener);
    });
  }

  /** The tracks stay readable. */
  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #repeat(ask: () => Promise<boolean>, everyMs = this.slowness * pauseMs): Track {
    const track = new Track();
    this.#series.push({ track, ask, pauseMs: everyMs, askedMs: undefined, idleSinceMs: -Infinity });
    return track;
  }

  async #read(node: Node, service: NodeService): Promise<boolean> {
    const beganMs = performance.now();
    const isOk = await service.serves(node, probeMs);
    if (this.#isClosed) return isOk;
    const [endedMs, reason] = [performance.now(), isOk ? undefined : service.denialAt?.(node)];
    this.reads.push({ kind: "read", node: node.name, beganMs, endedMs, isOk });
    if (reason !== undefined) this.denials.push({ atMs: endedMs, reason });
    return isOk;
  }

  #tick(): void {
    const nowMs = performance.now();
    for (const series of this.#series) {
      const { track, askedMs } = series;
      if (askedMs !== undefined && nowMs - askedMs < overdueMs) continue;
      if (askedMs !== undefined) track.missed({ askedMs, atMs: nowMs, isRefusal: false });
      const waitMs = track.outage === undefined ? series.pauseMs : series.pauseMs / 2;
      const isDue = askedMs !== undefined || this.hurried.has(track) || nowMs - series.idleSinceMs >= waitMs;
      if (isDue) void this.#probe(series, nowMs);
    }
    for (const listener of this.listeners) listener(nowMs);
  }

  async #probe(series: Series, askedMs: number): Promise<void> {
    series.askedMs = askedMs;
    const isAnswered = await series.ask();
    if (this.#isClosed) return;
    const atMs = performance.now();
    if (isAnswered) series.track.answered({ askedMs, atMs });
    if (series.askedMs !== askedMs) return;
    if (!isAnswered) series.track.missed({ askedMs, atMs, isRefusal: atMs - askedMs < overdueMs });
    series.askedMs = undefined;
    series.idleSinceMs = atMs;
  }
}
