/*
 * A passing history, and the edits with which a damage changes it.
 */
import { compileHistory } from "../../../../scenarios/history/compile-history.ts";
import type { HistoryEvent, OperationAnswer, ReturnEvent } from "../../../../scenarios/history/history.ts";
import type { Op } from "../../../../scenarios/history/operations.ts";

/** The events that replace the one at a position. */
export type Edit = readonly [position: number, ...events: HistoryEvent[]];

/** One way to break a promise. It must be forbidden wherever it applies, by reasons that need no check. */
export interface Damage {
  readonly name: string;
  /** Returns the edits for each place in the history at which the damage applies. */
  readonly places: (subject: Subject) => readonly (readonly Edit[])[];
}

export const damage = (name: string, places: Damage["places"]): Damage => ({ name, places });

/** A damage of one call. `edits` returns a falsy value if it does not apply. */
export const ofCall = (
  name: string,
  edits: (op: Op, subject: Subject) => readonly Edit[] | false | undefined,
): Damage => damage(name, (subject) => subject.ops.map((op) => edits(op, subject)).filter((place) => !!place));

type Answered = Extract<ReturnEvent, { outcome: "ok" }>;

export class Subject {
  readonly name: string;
  readonly events: readonly HistoryEvent[];
  readonly ops: readonly Op[];

  constructor(name: string, events: readonly HistoryEvent[]) {
    this.name = name;
    this.events = events;
    this.ops = compileHistory(events).ops;
  }

  /** The events of one type, each with its position. */
  all<Type extends HistoryEvent["type"]>(type: Type): (readonly [number, Extract<HistoryEvent, { type: Type }>])[] {
    const isOfType = (event: HistoryEvent): event is Extract<HistoryEvent, { type: Type }> => event.type === type;
    return this.events.flatMap((event, position) => (isOfType(event) ? [[position, event] as const] : []));
  }

  positionOf(phase: "liveness" | "final"): number {
    return this.events.findIndex((event) => event.type === "phase" && event.phase === phase);
  }

  /** Gives the call another answer, by default with the revision that it had. */
  answer(op: Op, answer: OperationAnswer | undefined, revision = op.revision): Edit {
    if (answer === undefined) throw new Error(`call ${op.id} has no answer`);
    const [position, fields] = this.#returnOf(op);
    return [position, { ...fields, outcome: "ok", revision, raftTerm: 2, answer }];
  }

  refuse(op: Op, error = "refused", outcome: "failed" | "unknown" = "failed"): Edit {
    const [position, fields] = this.#returnOf(op);
    return [position, { ...fields, outcome, error }];
  }

  damaged(edits: readonly Edit[]): HistoryEvent[] {
    const byPosition = new Map(edits.map(([position, ...events]) => [position, events]));
    return this.events.flatMap((event, position) => byPosition.get(position) ?? event);
  }

  #returnOf({ id }: Op): readonly [number, Pick<Answered, "type" | "id" | "client" | "atMs">] {
    const position = this.events.findIndex((event) => event.type === "return" && event.id === id);
    const event = this.events[position];
    if (event?.type !== "return") throw new Error(`call ${id} has no return`);
    return [position, { type: "return", id, client: event.client, atMs: event.atMs }];
  }
}

/** No workload writes this value. */
export const inventedValue = "0 invented";

const isRead = ({ step: { source } }: Op): boolean => source.op === "range" || source.op === "readAll";

/** No write is acknowledged after the healing, although the run goes on for a minute. */
export const stalls = (["failed", "unknown"] as const).map((outcome) =>
  damage(`every write after the healing ends as ${outcome}`, (subject) => {
    const [position, last] = [subject.events.length - 1, subject.events.at(-1)];
    const healedAt = subject.positionOf("liveness");
    const late = subject.ops.filter((op) => op.outcome === "ok" && op.ret > healedAt && !isRead(op));
    if (last === undefined || last.type === "meta" || late.length === 0) return [];
    const end: HistoryEvent = { type: "role", atMs: last.atMs + 60_000, member: "n1", role: "follower", term: 2 };
    return [[[position, last, end], ...late.map((op) => subject.refuse(op, "no leader", outcome))]];
  }),
);
