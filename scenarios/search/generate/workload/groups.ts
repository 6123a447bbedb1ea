/*
 * A workload of client groups, each with its own operations and pace. A client that is behind its plan calls as soon as
 * it is free. So a pace above the cluster's capacity gives the highest rate that the cluster takes.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedCall, PlannedClient } from "../../../plan/plan.ts";
import type { Pace } from "../../../plan/profile.ts";
import type { Workload } from "../../../plan/scenario.ts";
import { oneOf } from "../../../random-values.ts";
import { positionOf } from "./mix.ts";
import { puts } from "./register.ts";
import { keyNames, type OperationSource } from "./source.ts";
import { type WatchKind, watchOfAll } from "./watch-kinds.ts";

export interface ClientGroup {
  readonly clients: number;
  /** Of the whole group. */
  readonly callsPerSecond: number;
  readonly sources: readonly OperationSource[];
  /** The calls of each such period are due together at its start. Absent: they are spread evenly. */
  readonly burstEveryMs?: number;
  /** True: each client stays at its member and waits long, so that it sees what an isolated member answers. */
  readonly stays?: boolean;
  /** True: each call waits for a write of another client. */
  readonly followsWrites?: true;
  /** True: a member without a leader refuses their calls at once. */
  readonly requireLeader?: true;
  /** The clients cancel a call after this time. Absent: after 0.4 to 2 s. */
  readonly timeoutMs?: number;
}

export interface GroupOptions {
  /** At most 100. */
  readonly keys: number;
  readonly groups: readonly ClientGroup[];
  /** Watchers in addition to the one of all keys at each member. They are spread over the members. */
  readonly watchers?: readonly WatchKind[];
  /** False: no watcher of all keys, because it would copy each large value once more. */
  readonly isWatched?: boolean;
  /** True: compactions wait for the watchers of all keys if many writes have no answer. */
  readonly sparesUnseen?: boolean;
  /** Another workload that runs at the same time, with its own watchers. The groups then act as this user. */
  readonly beside?: { readonly workload: Workload; readonly user: string };
}

export const grouped =
  ({ keys: keyCount, groups, watchers = [], isWatched = true, sparesUnseen, beside }: GroupOptions): Workload =>
  (context) => {
    const keys = keyNames(keyCount);
    const { members, safetyMs, callsUntilMs, pace } = context;
    const other = beside?.workload(context) ?? { clients: [], watches: [] };
    const clients: PlannedClient[] = [...other.clients];
    let nextClient = 1 + other.clients.length + other.watches.length;
    let nextCall = 1 + other.clients.reduce((sum, { calls }) => sum + calls.length, 0);
    const addGroup = (group: ClientGroup, period: Period): void => {
      for (let number = 0; number < group.clients; number++) {
        const client = nextClient++;
        const random = context.random.fork(`client/${client}`);
        const calls = generateCalls(group, { ...period, client, keys, random, firstCall: nextCall });
        nextCall += calls.length;
        clients.push({
          client,
          home: (client - 1) % members.length,
          timeoutMs: group.timeoutMs ?? (group.stays === true ? 5_000 : oneOf(random, [400, 1_000, 2_000])),
          failover: group.stays !== true,
          ...(group.followsWrites && { followsWrites: true }),
          ...(group.requireLeader && { requireLeader: true }),
          ...(beside === undefined ? undefined : { user: beside.user }),
          calls,
        });
      }
    };
    const rateMax = rateMaxOf(groups, { pace, safetyMs, members: members.length });
    for (const group of groups) {
      const limits = {
        clients: Math.min(group.clients, pace.clientsMax),
        callsPerSecond: Math.min(group.callsPerSecond, pace.callsPerSecondMax, rateMax),
      };
      addGroup({ ...group, ...limits }, { fromMs: 0, untilMs: safetyMs });
    }
    // These writes prove progress after the faults.
    const probes = { clients: 2, callsPerSecond: pace.probesPerSecond };
    addGroup({ ...probes, sources: [puts(1)] }, { fromMs: safetyMs, untilMs: callsUntilMs });
    const planned = sparesUnseen ? clients.map(sparingUnseen) : clients;
    if (beside !== undefined) return { clients: planned, watches: other.watches };
    const kinds: readonly WatchKind[] = [...(isWatched ? members : []).map(() => () => ({})), ...watchers];
    const watches = kinds.map((kind, number) => ({
      ...watchOfAll,
      client: nextClient + number,
      home: number % members.length,
      ...kind(context.random.fork(`watch/${number}`), context),
    }));
    return { clients: planned, watches };
  };

const sparingUnseen = (client: PlannedClient): PlannedClient => ({
  ...client,
  calls: client.calls.map((call) =>
    call.operation.op === "compact" ? { ...call, operation: { ...call.operation, sparesUnseen: true } } : call,
  ),
});

/** The rate to which the busiest groups are limited, so that all calls together stay within `pace.callsMax`. */
export function rateMaxOf(
  groups: readonly ClientGroup[],
  { pace, safetyMs, members }: { readonly pace: Pace; readonly safetyMs: number; readonly members: number },
): number {
  // A call costs about one unit at each member, and one more at its client's member.
  let left = (4_000 * pace.callsMax) / (1 + members) / safetyMs;
  const rates = groups.map(({ callsPerSecond }) => callsPerSecond).sort((a, b) => a - b);
  for (const [position, rate] of rates.entries()) {
    const even = left / (rates.length - position);
    if (rate > even) return even;
    left -= rate;
  }
  return Number.POSITIVE_INFINITY;
}

interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}
interface ClientOptions extends Period {
  readonly client: number;
  readonly keys: readonly [string, ...string[]];
  readonly random: Random;
  readonly firstCall: number;
}

function generateCalls(group: ClientGroup, options: ClientOptions): PlannedCall[] {
  const { random, fromMs, untilMs } = options;
  const { sources, burstEveryMs = 1 } = group;
  const generators = sources.map((source) => source.begin(options));
  const weights = sources.map(({ weight }) => weight);
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const gapMs = (group.clients * 1_000) / group.callsPerSecond;
  const nextGapMs = (): number => (gapMs * random.below(2_001)) / 1_000;
  const calls: PlannedCall[] = [];
  for (let atMs = fromMs + nextGapMs(); atMs < untilMs; atMs += nextGapMs()) {
    const id = options.firstCall + calls.length;
    const operation = generators[positionOf(weights, random.below(total))]?.({ callId: id, random });
    if (operation !== undefined) calls.push({ id, atMs: Math.floor(atMs / burstEveryMs) * burstEveryMs, operation });
  }
  return calls;
}
