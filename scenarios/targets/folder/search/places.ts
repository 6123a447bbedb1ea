/*
 * Orders the points of services. Requests that change something come first, and handshakes and heartbeats last.
 */

import { spread } from "./points.ts";
import { isWithCommands, type KnownPoint, type StepKind } from "./step-kinds.ts";

/** A point in the order of a search. */
export interface Place {
  readonly point: KnownPoint;
  /** All points of its kind, in the order of the run. */
  readonly alike: readonly KnownPoint[];
  /** 0 for the first point of its kind, but 1 for that of a handshake and of most routines. */
  readonly turn: number;
  /** It is a routine, or a send within one machine. */
  readonly isMinor: boolean;
}

/** A default search gives all faults to this many points of each kind. */
export const defaultTurns = 3;

/** Changes of files and further parts of a message have no role. */
const roleOrder = ["change", "draft", "read", undefined, "handshake"] as const;

interface Kind {
  readonly first: KnownPoint;
  readonly points: readonly KnownPoint[];
  readonly isMinor: boolean;
}

/** Within one role the machines take turns. If two workers send the same request, the second one's comes later. */
export function placesOf(stepKinds: readonly StepKind[]): Place[] {
  const kinds = stepKinds.flatMap(byMeaning);
  const twins = new Set([...Map.groupBy(kinds, ({ first }) => workOf(first)).values()].flatMap((it) => it.slice(1)));
  const groups = Map.groupBy(kinds, ({ first, isMinor }) =>
    [first.node, first.call, first.exchange?.role, isMinor, isWithCommands(first)].join(),
  );
  const places = [...groups.values()].flatMap((group) =>
    spread(group).flatMap((kind, position) => {
      const { first, points, isMinor } = kind;
      const role = first.exchange?.role;
      const delay = Number(role === "handshake" || (isMinor && role !== "change" && position > 0));
      const order = [Number(isMinor), roleOrder.indexOf(role), Number(twins.has(kind)), position];
      return spread(points).map((point, sample) => {
        const turn = delay + sample * (isMinor ? defaultTurns : 1);
        return { point, alike: points, turn, isMinor, order: [turn, ...order] };
      });
    }),
  );
  return places.sort((a, b) => a.order.reduce((found, value, at) => found || value - (b.order[at] ?? 0), 0));
}

/** Equal words can have several meanings: a poll finds a job or none, and a commit follows different statements. */
function byMeaning({ points: all, isRoutine }: StepKind): Kind[] {
  return [...Map.groupBy(all, ({ exchange }) => [exchange?.role, exchange?.statement].join()).values()].map(
    (points) => {
      const [first] = points;
      return { first, points, isMinor: isRoutine || (first.call === "send" && first.receiver === undefined) };
    },
  );
}

/** Equal for the same request of two clients, and for the replies to it. */
function workOf(point: KnownPoint): unknown {
  const { node, receiver, connection, topic, exchange } = point;
  if (exchange === undefined) return point;
  return [connection?.isReply ? node : receiver, topic, exchange.role, exchange.topic, exchange.statement].join();
}
