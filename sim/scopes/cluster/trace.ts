/*
 * Describes events and members as text. This happens only for output, never during normal runs. Messages are described
 * by core, as in interaction files and reports.
 */

import { describeMessage, hexOf, type PeerMessage } from "../../../core/index.ts";
import { beliefsText } from "../../../scenarios/history/beliefs.ts";
import type { StoryStep, Trace } from "../../../scenarios/verdict/run-result.ts";
import type { ScheduledEvent } from "../../machine/schedule.ts";
import { raftBeliefOf } from "../raft-belief.ts";
import type { TraceOptions } from "../scope.ts";
import { kindNames, kinds } from "./event-kinds.ts";
import type { World } from "./world.ts";

/** The words of diagrams and steps for an event that is no message between members. */
export const eventLabels: { readonly [kind: number]: string } = {
  [kinds.phases]: "the plan continues",
  [kinds.crashDeadline]: "a planned crash is due",
  [kinds.logSynced]: "its log is synced",
  [kinds.backendSynced]: "its backend is synced",
  [kinds.writeDone]: "learns that its log is synced",
  [kinds.backendDone]: "learns that its backend is synced",
  [kinds.passwordDone]: "has checked a password",
  [kinds.gathered]: "handles its gathered inputs",
  [kinds.arrival]: "handles a client's request",
  [kinds.sessionInput]: "a client receives a reply",
  [kinds.sessionWake]: "a client wakes up",
  [kinds.tick]: "ticks",
  [kinds.continued]: "continues a long read",
};

/** Runs the world, and describes its events and then the state of each member. */
export function traceOf(world: World, { untilMs = Infinity, eventsMax = Infinity }: TraceOptions): Trace {
  const events: ScheduledEvent[] = [];
  while (!world.isOver && (world.schedule.nextTimeUs ?? 0) <= untilMs * 1_000) {
    world.stepEvent();
    if (world.lastEvent !== undefined) events.push(world.lastEvent);
    if (events.length > eventsMax) events.shift();
  }
  const lines = [...events.map((event) => traceLine(world, event)), ...stateLines(world)];
  return { parts: [{ events: lines }], broken: world.broken };
}

/** `12.345 ms n2 peerMessage 1→2 append …`. */
export const traceLine = (world: World, event: ScheduledEvent): string =>
  `${(event.timeUs / 1_000).toFixed(3)} ms ${untimedLine(world, event)}`;

/** The same without the time. */
export const untimedLine = (world: World, event: ScheduledEvent): string =>
  `${ownerOf(world, event)} ${kindNames[event.kind] ?? `kind ${event.kind}`}${detailOf(event)}`;

/** The state of each member, one line each, for a replay that stops early. */
export function stateLines(world: World): readonly string[] {
  return world.hosts.map((host) => {
    const { member } = host;
    if (member === undefined) return `${host.name} down, last process ${host.processNumber}`;
    const { raft } = member;
    const leader = raft.leaderId === undefined ? "none" : hexOf(raft.leaderId);
    const log = `log ${raft.firstIndex}..${raft.lastIndex} stable=${raft.stableIndex} commit=${raft.commitIndex}`;
    const store = `applied=${member.appliedIndex} revision=${member.currentRevision}`;
    const paused = host.paused ? " paused" : "";
    return `${host.name} ${raft.role} term=${raft.term} leader=${leader} ${log} ${store}${paused}`;
  });
}

/** The event at which a run has ended, and the state of the members after it. */
export function lastStepOf(world: World): StoryStep {
  const event = world.lastEvent;
  const actor = event && memberOf(world, event);
  const what = event && (actor === undefined ? eventLabels[event.kind] : `${actor} handles ${eventText(world, event)}`);
  const beliefs = beliefsText(
    world.hosts.map(({ name, member }) => [name, member === undefined ? "down" : raftBeliefOf(member.raft)]),
  );
  const atMs = Math.floor(world.timeUs / 1_000);
  return {
    atMs,
    kind: "member",
    text: what ?? "the members start",
    ...(actor && { actor }),
    beliefs,
    isEvidence: true,
  };
}

const inputsShownMax = 3;

function eventText({ handledCall, hosts }: World, event: ScheduledEvent): string {
  if (handledCall !== undefined) return `call ${handledCall.id}`;
  if (event.kind === kinds.peerMessage) return `the message${detailOf(event)}`;
  const inputs = event.kind === kinds.gathered ? (hosts[event.slot]?.lastInputs ?? []) : [];
  if (inputs.length === 0) return namedEventText(kindNames[event.kind] ?? "");
  const texts = inputs
    .slice(0, inputsShownMax)
    .map((it) => (it.type === "peerMessage" ? `the message ${describeMessage(it.message)}` : namedEventText(it.type)));
  return [...texts, ...(inputs.length > texts.length ? [`${inputs.length - texts.length} more`] : [])].join(", and ");
}

const namedEventText = (name: string): string => `the event "${name.replace(/[A-Z]/g, " $&").toLowerCase()}"`;

/** The member that handles the event. Undefined for the events of sessions and phases. */
export const memberOf = ({ hosts }: World, { kind, slot }: ScheduledEvent): string | undefined =>
  kind === kinds.phases || kind === kinds.sessionInput || kind === kinds.sessionWake ? undefined : hosts[slot]?.name;

const ownerOf = (world: World, event: ScheduledEvent): string =>
  memberOf(world, event) ?? (event.kind === kinds.phases ? "conductor" : `session ${event.slot}`);

function detailOf(event: ScheduledEvent): string {
  if (event.kind === kinds.peerMessage) return ` ${describeMessage(event.payload as PeerMessage)}`;
  if (event.kind === kinds.tick) return "";
  if (typeof event.payload === "function") return " delayed fault or repair";
  const number = event.number === 0 ? "" : ` ${event.number}`;
  return event.payload === undefined ? number : `${number} ${plainText(event.payload)}`;
}

const shownMax = 240;

function plainText(value: unknown): string {
  const text = JSON.stringify(value, (_key, inner: unknown) => {
    if (typeof inner === "bigint") return inner.toString();
    if (inner instanceof Uint8Array) return String.fromCharCode(...inner.subarray(0, 32));
    return inner;
  });
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text;
}
