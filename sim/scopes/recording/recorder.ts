/*
 * Collects the events of a run for diagrams and replays. A world reports what it observes; the recorder numbers the
 * messages, and keeps of a member's state only what has changed.
 */

import { describeConfiguration, type PeerMessage, type RaftView } from "../../../core/index.ts";
import { roleText } from "../../../scenarios/history/beliefs.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { FaultName } from "../../../scenarios/plan/faults/faults.ts";
import { type EntryText, messageLabel } from "./message-label.ts";

/** What a world knows about an event. Default: a note about the whole cluster. */
export interface Observation
  extends Partial<Pick<TraceEvent, "kind" | "lane" | "to" | "label" | "belief" | "summary" | "fault" | "isRoutine">> {
  readonly message?: PeerMessage;
  /** The member's state now. The event is dropped if nothing has changed. */
  readonly raft?: RaftView;
}

/** A fault, or its repair, with the name that the table of faults has for it. */
export const faultAt = (name: FaultName, ...members: readonly string[]): Observation => ({
  kind: "fault",
  fault: { name, members },
});

/** The line and the observation of something that a member does. Its lane already shows the name, so its label lacks it. */
export const act = (member: string, does: string, observed?: Observation): [string, Observation] => [
  `${member} ${does}`,
  { lane: member, ...(observed?.kind === "fault" ? {} : { label: does }), ...observed },
];

/** Where in the run the next events happen. */
export type Place = Pick<TraceEvent, "position" | "atMs" | "historyLength" | "planStep">;

type Described = Omit<TraceEvent, keyof Place>;

export class TraceRecorder {
  readonly events: TraceEvent[] = [];
  readonly #entryText: EntryText;
  readonly #messages = new WeakMap<PeerMessage, Pick<TraceEvent, "message" | "label" | "isRoutine">>();
  /** By link and type: the read round of the last heartbeat or reply. */
  readonly #rounds = new Map<string, number>();
  /** By member: its role, then the phrases of its summary. */
  readonly #states = new Map<string, readonly string[]>();
  readonly #recovering = new Set<string>();

  constructor(entryText: EntryText) {
    this.#entryText = entryText;
  }

  add(place: Place, line: string, { message, raft, ...observed }: Observation = {}): void {
    const text = line.trim();
    const event: Described = { kind: "note", lane: "", text, label: text, ...observed };
    if (event.belief?.role === "down") this.#states.delete(event.lane);
    const details = raft === undefined ? message && this.#describe(message) : this.#changeOf(event.lane, raft, place);
    if (raft === undefined || details !== undefined) this.events.push({ ...place, ...event, ...details });
  }

  /** Comparisons of hashes are routine. So is a heartbeat, unless it begins or confirms a round of reads. */
  #describe(message: PeerMessage): Partial<Described> {
    const known = this.#messages.get(message);
    if (known !== undefined) return known;
    let isRoutine = message.type === "hashQuery" || message.type === "hashReply";
    if (message.type === "heartbeat" || message.type === "heartbeatReply") {
      const link = `${message.from} ${message.to} ${message.type}`;
      isRoutine = message.readRound === (this.#rounds.get(link) ?? 0) || message.readRound === 0;
      this.#rounds.set(link, message.readRound);
    }
    const label = messageLabel(message, this.#entryText);
    const described = { message: this.events.length, label, ...(isRoutine ? ({ isRoutine } as const) : {}) };
    this.#messages.set(message, described);
    return described;
  }

  /** A history has the roles of a cluster's members, so only a small scope records them here. */
  #changeOf(member: string, raft: RaftView, { historyLength }: Place): Partial<Described> | undefined {
    const belief = { role: raft.role, term: raft.term };
    const summary = summaryOf(raft);
    const now = historyLength === undefined ? [roleText(belief), ...summary] : summary;
    const before = this.#states.get(member);
    this.#states.set(member, now);
    const changed = now.filter((phrase) => before?.includes(phrase) !== true);
    if (raft.recoveryStatus !== "normal") this.#recovering.add(member);
    else if (this.#recovering.delete(member) && before !== undefined) changed.push("recovery done");
    if (changed.length === 0) return undefined;
    const label = changed.join(" · ");
    const text = `${member}: ${now.join(" · ")}`;
    return { kind: "state", text, label, summary, ...(changed[0] === roleText(belief) ? { belief } : {}) };
  }
}

function summaryOf(raft: RaftView): string[] {
  const { lastIndex, firstIndex, commitIndex, recoveryStatus, configuration, votedFor } = raft;
  return [
    ...(recoveryStatus === "normal" ? [] : [`recovery: ${recoveryStatus}`]),
    ...(votedFor === undefined ? [] : [`voted n${votedFor}`]),
    `last ${raft.termAt(lastIndex) ?? 0}/${lastIndex}`,
    `commit ${commitIndex}`,
    ...(firstIndex > 1 ? [`compacted to ${firstIndex - 1}`] : []),
    describeConfiguration(configuration).replaceAll("=", " "),
  ];
}

/** Routine events are kept only this near to the end. */
const routineKeptMax = 200;
const eventsKeptMax = 5_000;

/** The part of a trace that is worth storing for the diagram of a report. */
export function essentialsOf(trace: readonly TraceEvent[]): TraceEvent[] {
  const notable = trace.filter(({ isRoutine }, index) => !isRoutine || index >= trace.length - routineKeptMax);
  return notable.filter(({ belief, fault }, index) => belief ?? fault ?? index >= notable.length - eventsKeptMax);
}
