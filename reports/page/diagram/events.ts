/*
 * Merges the history of a run and the trace of its simulator into one list of events. A drill has only a history, and a
 * small scope only a trace.
 */

import { endsPause, roleText } from "../../../scenarios/history/beliefs.ts";
import type { FaultEvent, HistoryMeta, RoleEvent } from "../../../scenarios/history/history.ts";
import { watchText } from "../../../scenarios/history/operation-text.ts";
import type { Belief, TraceEvent } from "../../../scenarios/history/trace.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import { endOfProgram } from "../../../scenarios/targets/client/program-failure.ts";
import { idleFaultsOf } from "../../explain/history/idle-faults.ts";
import { isPolled, startsAsFollower } from "../../explain/history/polled-roles.ts";
import {
  callerOf,
  programText,
  type ShownEvent,
  watcherOf,
  watchReplyText,
} from "../../explain/history/shown-history.ts";

export interface RunEvent extends TraceEvent {
  /** The call or watch of the history that the event belongs to. */
  readonly call?: number;
  readonly watch?: number;
  /** It stands for the step at this position, of which the run has no event. */
  readonly step?: number;
  /** The revisions that a reply reports. */
  readonly revisions?: readonly number[];
  /** From here on, the member runs in a role that is not known. */
  readonly isRoleUnknown?: true;
  /** Its lane is a process of a program under test, and it has this position among the events of all of them. */
  readonly programEvent?: number;
  /** The lane of that event is a member, and no client. */
  readonly isOfMember?: true;
}
type Described = Omit<RunEvent, "position">;

/** @returns events in the order in which they happened */
export function runEventsOf(history: readonly ShownEvent[], trace: readonly TraceEvent[] = []): RunEvent[] {
  const events: RunEvent[] = [];
  const describer = new HistoryDescriber(history);
  const idle = idleFaultsOf(history);
  let described = 0;
  let position = 0;
  const describeUntil = (length: number): void => {
    for (const event of history.slice(described, length)) {
      if (event.type === "fault" && idle.has(event)) continue;
      if (event.type === "meta") continue;
      for (const one of [describer.describe(event) ?? []].flat()) events.push({ position, atMs: event.atMs, ...one });
    }
    described = Math.max(described, length);
  };
  for (const event of trace) {
    describeUntil(event.historyLength ?? 0);
    position = event.position;
    // A long line covers several lanes.
    events.push(event.isLog ? { ...event, label: `${event.lane}: ${event.label ?? event.text}` } : event);
  }
  describeUntil(history.length);
  return events;
}

/** The two ends of a call or a watch. */
interface Connection {
  readonly client: string;
  readonly member: string;
}

/** A watch that is created later than this has waited for a fault. */
const watchDelayMsMax = 50;

const phaseTexts = { liveness: "the faults end; writes must succeed again", final: "final reads" } as const;

class HistoryDescriber {
  readonly #calls = new Map<number, Connection>();
  readonly #watches = new Map<number, Connection>();
  readonly #roles = new Map<string, string>();
  /** The last role of each member other than "unreachable". */
  readonly #answers = new Map<string, string>();
  #programEvents = 0;
  readonly #paused = new Set<string>();
  readonly #meta: HistoryMeta | undefined;
  /** When the confirmation of each watch arrived, and the revision at which its member had created it. */
  readonly #created = new Map<number, { readonly atMs: number; readonly revision: number }>();
  /** The newest one that a call has returned so far. */
  #revision: number;
  /** The requests of watches that are still on their way. */
  readonly #delayed = new Map<number, Described>();

  constructor(history: readonly ShownEvent[]) {
    this.#meta = history.find((event) => event.type === "meta");
    this.#revision = this.#meta?.startRevision ?? 1;
    for (const event of history)
      if (event.type === "watchReply" && event.created) this.#created.set(event.watch, event);
  }

  /** @returns undefined for an event that tells the reader nothing new */
  describe(event: ShownEvent): Described | Described[] | undefined {
    switch (event.type) {
      case "call": {
        const client = callerOf(event);
        this.#calls.set(event.id, { client, member: event.member });
        return { kind: "request", lane: client, to: event.member, text: event.request(), call: event.id };
      }
      case "return": {
        const { client, member } = this.#calls.get(event.id) ?? { client: "", member: "" };
        const { id: call, revision, answeredBy: lane = member } = event;
        const text = event.answer();
        if (event.outcome === "unknown") return { kind: "note", lane: client, text, call };
        if (revision) this.#revision = Math.max(this.#revision, revision);
        return [
          ...this.#takeArrived(),
          { kind: "reply", lane, to: client, text, call, revisions: revision ? [revision] : [] },
        ];
      }
      case "watchOpen": {
        const client = watcherOf(event);
        this.#watches.set(event.watch, { client, member: event.member });
        const text = watchText(event).replace(/^watch/, `watch ${event.watch}:`);
        const request = { kind: "request", lane: client, to: event.member, text, watch: event.watch } as const;
        const created = this.#created.get(event.watch);
        // If the watch has missed no revision, only its confirmation may have been late.
        if (created === undefined || created.atMs - event.atMs <= watchDelayMsMax || created.revision <= this.#revision)
          return request;
        // An arrow at this time would say that the member has missed the writes before the creation.
        this.#delayed.set(event.watch, request);
        return {
          kind: "note",
          lane: client,
          text: `sends watch ${event.watch}, which is created at revision ${created.revision}`,
          watch: event.watch,
        };
      }
      case "watchReply": {
        const request = this.#delayed.get(event.watch) ?? [];
        this.#delayed.delete(event.watch);
        return [request, this.#describeWatch(event)].flat();
      }
      case "watchAsk":
      case "watchEnd":
        return this.#describeWatch(event);
      case "fault": {
        const { fault: name, members, result } = event;
        if (result === "skipped" && name === "operation" && members.length > 0)
          return { kind: "fault", lane: "", text: `${members.join(", ")}: ${event.detail}` };
        if (result === "skipped")
          return { kind: "note", lane: "", text: `${name} is skipped: ${event.detail}`, isRoutine: true };
        if (name === "pause") for (const member of members) this.#paused.add(member);
        // The end of all pauses lists all members.
        const resumed = name === "resume" ? members.filter((member) => this.#paused.delete(member)) : [];
        if (name === "healAll") this.#paused.clear();
        return [
          {
            kind: "fault",
            lane: "",
            text: faultText(resumed.length > 0 ? { ...event, members: resumed } : event),
            fault: { name, members },
          },
          ...this.#describeAwakened(event),
        ];
      }
      case "role":
        if (isPolled(event, this.#meta)) return this.#describePoll(event);
        return this.#describeRole(event.member, { role: event.role, term: event.term });
      case "life":
        if (event.event === "started" && !startsAsFollower(this.#meta)) return this.#describeStart(event.member);
        if (event.event === "started") return this.#describeRole(event.member, { role: "follower", term: 0 }, "starts");
        return this.#describeRole(event.member, { role: "down", term: 0 }, `down: ${event.detail}`);
      case "phase":
        return event.phase === "safety" ? undefined : { kind: "note", lane: "", text: phaseTexts[event.phase] };
      case "replica":
        return { kind: "note", lane: event.member, text: `hash ${event.hash} at revision ${event.revision}` };
      case "autoCompaction":
        return { kind: "note", lane: event.member, text: `compacts at revision ${event.revision} by itself` };
      case "alarms": {
        const alarms = event.alarms.map(({ member, alarm }) => `${alarm} ${member}`.trim());
        return { kind: "note", lane: event.member, text: `alarms: ${alarms.join(", ") || "none"}` };
      }
      case "program":
        return {
          kind: "note",
          lane: event.caller,
          text: programText(event),
          programEvent: this.#programEvents++,
          ...(this.#meta?.members.includes(event.caller) && { isOfMember: true }),
        };
      case "flag":
      case "otherWrites":
      case "meta":
        return undefined;
      default:
        return event satisfies never;
    }
  }

  /** The delayed requests of the watches that were created before the newest revision. */
  #takeArrived(): Described[] {
    const arrived = [...this.#delayed].filter(
      ([watch]) => (this.#created.get(watch)?.revision ?? Infinity) < this.#revision,
    );
    for (const [watch] of arrived) this.#delayed.delete(watch);
    return arrived.map(([, request]) => request);
  }

  #describeWatch(event: Extract<ShownEvent, { type: "watchAsk" | "watchReply" | "watchEnd" }>): Described {
    const { watch } = event;
    const { client, member } = this.#watches.get(watch) ?? { client: "", member: "" };
    if (event.type === "watchEnd")
      return {
        kind: "note",
        lane: client,
        text: `watch ends: ${event.reason}`,
        watch,
        ...(event.reason === endOfProgram && { isRoutine: true }),
      };
    if (event.type === "watchAsk") return { kind: "request", lane: client, to: member, text: "progress?", watch };
    const revisions = event.events.length === 0 ? [event.revision] : event.events.map(({ kv }) => kv.modRevision);
    return { kind: "reply", lane: member, to: client, text: watchReplyText(event), watch, revisions };
  }

  /** A server without roles records none when its pause ends. */
  #describeAwakened(event: FaultEvent): Described[] {
    if (startsAsFollower(this.#meta)) return [];
    const lanes = [...this.#roles].flatMap(([lane, role]) =>
      role.startsWith("paused") && endsPause(event, lane) ? lane : [],
    );
    for (const lane of lanes) this.#roles.set(lane, "running");
    return lanes.map((lane) => ({ kind: "state", lane, text: "runs", isRoleUnknown: true, isRoutine: true }));
  }

  /** A drill can record the first role of a process before its start. */
  #describeStart(lane: string): Described | undefined {
    const before = this.#roles.get(lane);
    if (before !== undefined && before !== "down") return undefined;
    this.#roles.set(lane, "running");
    return {
      kind: "state",
      lane,
      text: "starts",
      isRoleUnknown: true,
      ...(before === undefined && { isRoutine: true }),
    };
  }

  /** Only the beginning and the end of a leader's claim are news. */
  #describePoll(event: RoleEvent): Described {
    const { member: lane, role } = event;
    const isNews = (role === "leader") !== (this.#answers.get(lane)?.startsWith("leader") ?? false);
    this.#answers.set(lane, role);
    this.#roles.set(lane, "running");
    const text = isNews || role === "leader" ? `${roleText(event)} when asked` : "runs";
    return { kind: "state", lane, text, isRoleUnknown: true, ...(!isNews && { isRoutine: true }) };
  }

  #describeRole(lane: string, belief: Belief, text = roleText(belief)): Described | undefined {
    const state = belief.role === "down" ? belief.role : roleText(belief);
    const before = this.#roles.get(lane);
    if (before === state) return undefined;
    this.#roles.set(lane, state);
    // Every member begins as a follower. A busy one misses a request for its status, and then answers as before.
    const isPoll = belief.role === "unreachable" || this.#answers.get(lane) === state;
    if (belief.role !== "unreachable") this.#answers.set(lane, state);
    return {
      kind: "state",
      lane,
      text,
      belief,
      ...(isPoll || (before === undefined && belief.term === 0) ? { isRoutine: true } : {}),
    };
  }
}
