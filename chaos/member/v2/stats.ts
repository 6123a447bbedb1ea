/*
 * The values of /v2/stats/self, /v2/stats/leader and /v2/stats/store.
 */
import { hexOf, type Member } from "../../../core/index.ts";
import { stateNames } from "../http/debug-vars.ts";
import { Latency } from "../metrics/append-traffic.ts";
import type { PeerTraffic } from "../metrics/peer-traffic.ts";
import { RouteError } from "./errors.ts";

export interface StatsSource {
  readonly member: Member;
  readonly traffic: PeerTraffic;
  /** Both in milliseconds since 1970. */
  readonly startedMs: number;
  readonly leaderSinceMs: () => number;
}

export function selfStats({ member, traffic, startedMs, leaderSinceMs }: StatsSource): object {
  const { raft, identity } = member;
  const { receivedAppends: received, sentAppends: sent } = traffic;
  return {
    name: identity.name,
    id: hexOf(raft.id),
    state: stateNames[raft.role],
    startTime: new Date(startedMs).toISOString(),
    leaderInfo: {
      leader: raft.leaderId === undefined ? "" : hexOf(raft.leaderId),
      uptime: durationText(Math.max(0, Date.now() - leaderSinceMs())),
      startTime: new Date(leaderSinceMs()).toISOString(),
    },
    recvAppendRequestCnt: received.total,
    recvPkgRate: received.perSecond.messages || undefined,
    recvBandwidthRate: received.perSecond.bytes || undefined,
    sendAppendRequestCnt: sent.total,
    sendPkgRate: sent.perSecond.messages || undefined,
    sendBandwidthRate: sent.perSecond.bytes || undefined,
  };
}

/** Go's form: 1h2m3.5s. */
const durationText = (ms: number): string =>
  `${Math.floor(ms / 3_600_000)}h${Math.floor(ms / 60_000) % 60}m${(ms % 60_000) / 1_000}s`.replace(/^0h(0m)?/, "");

/** @throws RouteError on a follower */
export function leaderStats({ member: { raft, members }, traffic }: StatsSource): object {
  if (raft.role !== "leader") throw new RouteError(403, "not current leader");
  const followers = members
    .filter(({ memberId }) => memberId !== raft.id)
    .map(({ memberId }) => {
      const latency = (traffic.latencies.get(memberId) ?? new Latency()).summary;
      const counts = { fail: traffic.unsent.get(memberId) ?? 0, success: traffic.appendsTo.get(memberId) ?? 0 };
      return [hexOf(memberId), { latency, counts }];
    });
  return { leader: hexOf(raft.id), followers: Object.fromEntries(followers) };
}

const countedActions = ["get", "set", "delete", "update", "create", "compareAndSwap", "compareAndDelete"];
const counterOf = (action: string, outcome: string): string => `${action.replace(/^[gs]et$/, "$&s")}${outcome}`;

/** Counts the requests that this member has served since its start. */
export class StoreCounts {
  readonly values: { [name: string]: number } = {};

  constructor() {
    const counters = countedActions.flatMap((action) => [counterOf(action, "Success"), counterOf(action, "Fail")]);
    for (const name of [...counters, "expireCount", "watchers"]) this.values[name] = 0;
  }

  async counting(action: string, request: Promise<void>): Promise<void> {
    try {
      await request;
      this.#add(counterOf(action, "Success"), 1);
    } catch (error) {
      this.#add(counterOf(action, "Fail"), 1);
      throw error;
    }
  }

  watching(watch: Promise<void>): Promise<void> {
    this.#add("watchers", 1);
    return watch.finally(() => this.#add("watchers", -1));
  }

  noteExpired(): void {
    this.#add("expireCount", 1);
  }

  #add(name: string, more: number): void {
    this.values[name] = (this.values[name] ?? 0) + more;
  }
}
