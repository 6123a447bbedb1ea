/*
 * The events of a replayed run, and questions about a position in them: where the next stop is, which messages are in
 * flight, and which events came last.
 */
import type { RunEvent } from "../../diagram/events.ts";
import { endedMessages, isDrawn, placeOf } from "../../diagram/select.ts";

/** Where the buttons stop, with the text of each choice. */
export const stopTexts = {
  notable: "all but ticks and heartbeats",
  roles: "faults and changes of role",
  all: "every event",
} as const;

export interface Filter {
  readonly stops: string;
  /** Empty: any member. */
  readonly member: string;
}

export class EventList {
  readonly events: readonly RunEvent[];
  readonly members: readonly string[];
  readonly #ended: ReadonlySet<number | undefined>;

  constructor(events: readonly RunEvent[]) {
    this.events = events;
    this.members = [...new Set(events.filter(({ kind }) => kind === "state").map(({ lane }) => lane))];
    this.#ended = endedMessages(events);
  }

  get lastIndex(): number {
    return this.events.length - 1;
  }

  /** @returns `from` if no further event passes the filter */
  neighbour(from: number, direction: 1 | -1, filter: Filter): number {
    for (let index = from + direction; index >= 0 && index <= this.lastIndex; index += direction) {
      if (this.#passes(index, filter)) return index;
    }
    return from;
  }

  /** Indexes of this event and those before it, ascending. */
  recent(index: number, count: number, stops: Filter["stops"]): number[] {
    const indexes = [index];
    for (let from = index; indexes.length < count; indexes.unshift(from)) {
      const before = this.neighbour(from, -1, { stops, member: "" });
      if (before === from) break;
      from = before;
    }
    return indexes;
  }

  /** The messages that are sent and have not ended yet. One that never ends is lost when its receiver goes down. */
  inFlight(index: number): RunEvent[] {
    const sent = new Map<number | undefined, RunEvent>();
    for (const event of this.events.slice(0, index + 1)) {
      if (event.kind === "send") sent.set(event.message, event);
      else if (event.message !== undefined) sent.delete(event.message);
      else if (event.belief?.role === "down" && event.atMs !== undefined) {
        for (const [message, { to }] of sent) if (to === event.lane && !this.#ended.has(message)) sent.delete(message);
      }
    }
    return [...sent.values()];
  }

  #passes(index: number, { stops, member }: Filter): boolean {
    const event = this.events[index];
    if (event === undefined) return false;
    if (member !== "" && placeOf(event) !== member && event.fault?.members.includes(member) !== true) return false;
    if (stops === "roles") return event.kind === "fault" || (event.belief !== undefined && !event.isRoutine);
    return stops === "all" || (!event.isRoutine && isDrawn(event, this.#ended));
  }
}
