/*
 * How a row of a diagram names its event to the replay. An index would not do: the replay has the whole trace, while a
 * picture has a part of it or none, and an edit of the plan changes the events.
 */
import type { RunEvent } from "./events.ts";

export interface RowAddress {
  /** The same in each list that has the event. Few other events share it. */
  readonly event: string;
  /** The step of the plan, or else the time. */
  readonly at: number;
  /** Tells events of the same name apart, if the picture has a trace. */
  readonly position: number;
}

function addressOf(event: RunEvent): RowAddress {
  const { kind, lane, to, call, watch, message, fault, planStep, atMs, position } = event;
  const at = planStep ?? atMs ?? -1;
  return {
    event: [at, kind, lane, to, call ?? watch ?? message, fault?.name, fault?.members].join(" ").trim(),
    at,
    position,
  };
}

export function addressAttributes(shown: RunEvent) {
  const { event, at, position } = addressOf(shown);
  return { "data-event": event, "data-at": at, "data-position": position };
}

/** The first event from that step or time on that is no routine, or -1. */
export const indexFrom = (events: readonly RunEvent[], at: number): number =>
  events.findIndex((event) => !event.isRoutine && addressOf(event).at >= at);

/** The event of a row. If the run lacks it, the result of {@link indexFrom}. */
export function indexOfRow(events: readonly RunEvent[], row: RowAddress): number {
  const [nearest] = events
    .flatMap((event, index) =>
      addressOf(event).event === row.event ? { index, distance: Math.abs(event.position - row.position) } : [],
    )
    .sort((a, b) => a.distance - b.distance);
  return nearest?.index ?? indexFrom(events, row.at);
}
