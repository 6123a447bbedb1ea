/*
 * A space-time diagram as data: lanes from left to right, and one row for each chosen event. Each row also has the state
 * of all lanes, which events that are not shown have changed too.
 */

import { roleText } from "../../../scenarios/history/beliefs.ts";
import type { Belief } from "../../../scenarios/history/trace.ts";
import { ActiveFaults } from "../../../scenarios/verdict/fault-periods.ts";
import { historyTimeText } from "../../host/html.ts";
import type { RunEvent } from "./events.ts";
import { clientOf, type Selection } from "./select.ts";

export interface Diagram {
  /** Clients first, then members. */
  readonly lanes: readonly Lane[];
  readonly rows: readonly Row[];
  /** The broken promise, drawn below the last row. `lanes` are where it was observed. */
  readonly failure?: { readonly text: string; readonly lanes: readonly string[] };
}

export interface Lane {
  readonly name: string;
  /** Default: its name. */
  readonly title?: string;
  readonly isMember: boolean;
  /** The state of a member after the last row, in short phrases. */
  readonly summary: readonly string[];
}

/** A member has a role, or is "running" if that is not known. A client is "waiting" during a call that the diagram shows. */
export type LaneState = Belief["role"] | "running" | "waiting";

export interface Row {
  readonly event: RunEvent;
  /** Index in the list of all events. */
  readonly index: number;
  /** The time or the step of the plan. */
  readonly when: string;
  readonly isEvidence: boolean;
  readonly stepNumber: number | undefined;
  /** Whether events between the previous row and this one are left out. */
  readonly followsGap: boolean;
  /** For a message: the number of rows that lie between its sending and this row. */
  readonly rowsInFlight: number;
  readonly before: Surroundings;
  readonly after: Surroundings;
}

export interface Surroundings {
  readonly states: ReadonlyMap<string, LaneState>;
  /** Members whose links or disk a fault affects. */
  readonly impaired: ReadonlySet<string>;
}

export function diagramOf(events: readonly RunEvent[], { shown, evidence, stepNumbers }: Selection): Diagram {
  const isShown = new Set(shown);
  const tracker = new LaneTracker();
  const rows: Row[] = [];
  const rowsBeforeSending = new Map<number | undefined, number>();
  let followsGap = false;
  for (const [index, event] of events.slice(0, (shown.at(-1) ?? -1) + 1).entries()) {
    if (event.kind === "send") rowsBeforeSending.set(event.message, rows.length);
    if (!isShown.has(index)) {
      tracker.note(event, false);
      followsGap ||= event.kind !== "send" && !event.isRoutine;
      continue;
    }
    const before = tracker.surroundings();
    tracker.note(event, true);
    rows.push({
      event,
      index,
      when: whenOf(event),
      isEvidence: evidence.has(index),
      stepNumber: stepNumbers.get(index),
      followsGap,
      rowsInFlight: rows.length - (rowsBeforeSending.get(event.message) ?? rows.length),
      before,
      after: tracker.surroundings(),
    });
    followsGap = false;
  }
  return { lanes: tracker.lanes(), rows };
}

/** "1.250 s" or "step 3"; empty if the event has neither. */
export function whenOf({ atMs, planStep }: Pick<RunEvent, "atMs" | "planStep">, ownTimes?: readonly number[]): string {
  if (atMs !== undefined) return historyTimeText(atMs, ownTimes);
  return planStep === undefined ? "" : `step ${planStep}`;
}

class LaneTracker {
  readonly #clients = new Set<string>();
  readonly #members = new Set<string>();
  readonly #states = new Map<string, LaneState>();
  readonly #roles = new Map<string, string>();
  readonly #summaries = new Map<string, readonly string[]>();
  readonly #faults = new ActiveFaults();

  note(event: RunEvent, isShown: boolean): void {
    const { kind, lane, to, belief, summary, fault } = event;
    const client = clientOf(event);
    if (isShown && client !== undefined) this.#clients.add(client);
    for (const name of [lane, to])
      if (name && name !== client && (isShown || belief || event.isRoleUnknown)) this.#members.add(name);
    if (isShown && client !== undefined && event.call !== undefined) {
      if (kind === "request") this.#states.set(client, "waiting");
      else this.#states.delete(client);
    }
    if (belief !== undefined) {
      this.#states.set(lane, belief.role);
      this.#roles.set(lane, roleText(belief));
    }
    if (event.isRoleUnknown) {
      this.#states.set(lane, "running");
      this.#roles.delete(lane);
    }
    if (summary !== undefined || belief?.role === "down") this.#summaries.set(lane, summary ?? []);
    if (fault !== undefined) this.#faults.note(fault, 0);
  }

  surroundings(): Surroundings {
    return { states: new Map(this.#states), impaired: new Set(this.#faults.impairedMembers) };
  }

  lanes(): Lane[] {
    const members = [...this.#members].filter((name) => !this.#clients.has(name));
    return [
      ...[...this.#clients].sort(byName).map((name) => ({ name, isMember: false, summary: [] })),
      ...members.sort(byName).map((name) => {
        const summary = [this.#roles.get(name) ?? [], this.#summaries.get(name) ?? []].flat();
        return { name, isMember: true, summary };
      }),
    ];
  }
}

/** "client 9" comes before "client 10". */
const byName = new Intl.Collator("en", { numeric: true }).compare;
