/*
 * Runs the plan of a cluster and records what its history lacks: messages, and the logs of the members. It finds the
 * state at an event by running the plan again up to there.
 */
import { describeMessage, readLog } from "../../../core/index.ts";
import type { Fact, MemberSnapshot } from "../../../scenarios/history/trace.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type Observation, TraceRecorder } from "../recording/recorder.ts";
import { commandText, keysOf, logOf, raftFacts, storedLogFacts } from "../recording/snapshots.ts";
import type { Recording, RunMode } from "../scope.ts";
import { kinds } from "./event-kinds.ts";
import type { MemberHost } from "./machine/member-host.ts";
import { resultOf } from "./runner.ts";
import { eventLabels, lastStepOf, memberOf, untimedLine } from "./trace.ts";
import { type MessageObserver, World, type WorldOptions } from "./world.ts";

export function recordCluster(plan: Plan, { verify, invariants }: RunMode): Recording<Plan> {
  const options: WorldOptions = verify ? { recodeEvery: 1, invariants } : { invariants };
  const startedMs = performance.now();
  const recorder = new TraceRecorder(commandText);
  const world = runObserved(plan, options, recorder);
  const result = resultOf(world, { startedMs });
  /** Stays at the last position that was asked for, so that a step forwards costs one event. */
  let cursor: World | undefined;
  return {
    result: world.broken === undefined ? result : { ...result, lastStep: lastStepOf(world) },
    trace: recorder.events,
    snapshotsAt: (position) => {
      if (cursor === undefined || cursor.events > position) cursor = new World(plan, options);
      while (cursor.events < position && !cursor.isOver) cursor.stepEvent();
      return cursor.hosts.filter(({ hasJoined }) => hasJoined).map(snapshotOf);
    },
  };
}

function runObserved(plan: Plan, options: WorldOptions, recorder: TraceRecorder): World {
  const messages: Observation[] = [];
  const nameOf = (slot: number): string => plan.members[slot]?.name ?? "";
  const onMessage: MessageObserver = (kind, from, to, message) => {
    messages.push({ kind, lane: nameOf(from), to: nameOf(to), message });
  };
  const world = new World(plan, { ...options, onMessage });
  for (let historyLength = world.recorder.history.length; ; world.stepEvent()) {
    const { lastEvent: event, hosts } = world;
    const place = { position: world.events, atMs: world.timeUs / 1_000, historyLength };
    const addMessage = (observed: Observation | undefined): void => {
      if (observed?.message !== undefined) recorder.add(place, describeMessage(observed.message), observed);
    };
    // A paused member neither receives a message nor loses it.
    if (event?.kind === kinds.peerMessage && messages.length > 0) addMessage(messages.shift());
    else if (event !== undefined) {
      const lane = memberOf(world, event) ?? "";
      recorder.add(place, untimedLine(world, event), { lane, isRoutine: true, label: eventLabels[event.kind] ?? "" });
    }
    for (const { name, member } of hosts)
      if (member !== undefined) recorder.add(place, "", { lane: name, raft: member.raft });
    for (const observed of messages.splice(0)) addMessage(observed);
    historyLength = world.recorder.history.length;
    if (world.isOver) return world;
  }
}

export function snapshotOf({ name, member, paused, disk }: MemberHost): MemberSnapshot {
  const stored = disk.copy(0);
  const keys = keysOf(stored.backend).map(([key, value]): Fact => [`key ${key}`, value]);
  const durable = [...durableLogFacts(stored.disk.read()), ...keys];
  if (member === undefined) return { name, role: "down", facts: [], log: [], durable };
  const { raft, appliedIndex, currentRevision } = member;
  return {
    name,
    role: paused ? "paused" : raft.role,
    facts: [...raftFacts(raft, appliedIndex), ["revision", String(currentRevision)]],
    log: logOf(raft, appliedIndex, commandText),
    keys: keysOf(disk.backend),
    durable,
  };
}

function durableLogFacts(segments: Parameters<typeof readLog>[0]): Fact[] {
  if (segments.length === 0) return [["log", "none"]];
  const log = readLog(segments);
  return log.ok ? storedLogFacts(log) : [["log", `unreadable: ${log.damage?.text ?? log.reason}`]];
}
