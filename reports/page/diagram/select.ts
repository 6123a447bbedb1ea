/*
 * Chooses the few events that a diagram shows. Each event gets a weight, and the heaviest ones are kept: first the
 * contradiction and the steps of the explanation, then faults and elections, then the messages that led to them.
 */
import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { TraceKind } from "../../../scenarios/history/trace.ts";
import { operatorCaller } from "../../../scenarios/targets/client/program-failure.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { RunEvent } from "./events.ts";

export interface Selection {
  /** Indexes of the events to draw, ascending. */
  readonly shown: readonly number[];
  /** Indexes of the events that contradict each other. */
  readonly evidence: ReadonlySet<number>;
  /** By index of an event: the number of the step that tells of it, from 1. */
  readonly stepNumbers: ReadonlyMap<number, number>;
}

export interface Subject {
  /** Undefined: no check is violated. */
  readonly violation: Violation | undefined;
  readonly steps: readonly StoryStep[];
  readonly rowsMax: number;
  /** The positions of the steps that are drawn even beyond `rowsMax`. */
  readonly required?: readonly number[];
  /** True for the error of a program, which any of its calls may explain. */
  readonly isOfProgram?: boolean;
}

const kindWeights: { readonly [Kind in TraceKind]: number } = {
  fault: 100,
  request: 36,
  reply: 36,
  send: 30,
  receive: 30,
  lose: 30,
  state: 24,
  note: 24,
  disk: 16,
};
const weights = {
  evidence: 1_000,
  step: 70,
  /** The few events of a nemesis that are steps stay, even if the evidence alone would fill the diagram. */
  nemesisStep: 3_000,
  /** A log line that is a step gets this too, so that the calls which only make a log longer are left out first. */
  loggedStep: 60,
  leader: 90,
  role: 30,
  cause: 110,
  recent: 130,
  routine: -100,
  unrelated: -1_000,
} as const;
/** Each event further from the failure keeps this share of the weight for being recent. */
const recentDecay = 0.88;
/** More lanes of clients would leave no room for labels. */
const clientLanesMax = 5;

export function selectEvents(events: readonly RunEvent[], subject: Subject): Selection {
  const { violation, steps, rowsMax } = subject;
  const stepNumbers = stepNumbersOf(events, steps);
  const evidence = evidenceOf(events, violation);
  // The steps also mark where members began to differ, which the violation does not know.
  for (const [index, number] of stepNumbers) {
    const { isEvidence, kind, call } = steps[number - 1] ?? {};
    const isDrawable =
      (kind === "event" && violation?.rule === "command-failed") ||
      violation?.files !== undefined ||
      kind === "call" ||
      kind === "watch" ||
      kind === "lease" ||
      (violation?.endedAtMs ?? violation?.atMs) !== undefined;
    if (!isEvidence || !isDrawable || events[index]?.atMs === undefined) continue;
    for (const own of call === undefined ? [index] : eventsOfCalls(events, [call])) evidence.add(own);
  }
  const last = evidence.size === 0 ? events.length - 1 : Math.max(...evidence, ...stepNumbers.keys());
  const earlier = events.slice(0, last + 1);
  const weighed = weigh(earlier, violation !== undefined);
  const add = (indexes: Iterable<number>, weight: number): void => {
    for (const index of indexes) weighed[index] = (weighed[index] ?? 0) + weight;
  };
  const ordered = eventsOfCalls(earlier, [
    ...(violation?.wrongAnswer?.related?.length ? [] : (violation?.order?.last.map(({ call }) => call) ?? [])),
    ...(violation?.openCalls ?? []),
  ]);
  add(evidence, weights.evidence);
  add(ordered, weights.step);
  add(stepNumbers.keys(), weights.step);
  add(
    [...stepNumbers.keys()].filter((index) => events[index]?.isLog),
    weights.loggedStep,
  );
  add(
    [...stepNumbers.keys()].filter((index) => events[index]?.isRoutine),
    -weights.routine,
  );
  add(
    [...stepNumbers.keys()].filter((index) => events[index]?.fault?.name === "nemesis"),
    weights.nemesisStep,
  );
  // The steps of a wrong answer have each fault that is near it.
  const isUntold = (at: number, { kind, fault }: RunEvent): boolean =>
    !stepNumbers.has(at) && (violation?.wrongAnswer ? kind === "fault" : fault?.name === "stall");
  add(
    earlier.flatMap((event, at) => (isUntold(at, event) ? at : [])),
    violation?.wrongAnswer ? weights.unrelated : weights.routine,
  );
  if (violation === undefined)
    return { shown: heaviest(events, weighed, { rowsMax, favoursEnd: false }), evidence, stepNumbers };
  add(causesOf(events, evidence), weights.cause);
  const marked = evidence.size > 0 ? evidence : lastAct(events, violation);
  add(marked, weights.evidence);
  const told = [...marked, ...ordered, ...stepNumbers.keys()];
  if (evidence.size > 0) add(unrelatedEvents(earlier, told, subject), weights.unrelated);
  add(
    logsOfOthers(earlier, evidence).filter((index) => !stepNumbers.has(index)),
    weights.unrelated,
  );
  const required = [...stepNumbers].flatMap(([index, number]) => (subject.required?.includes(number - 1) ? index : []));
  const shown = heaviest(
    events,
    weighed,
    { rowsMax, favoursEnd: true },
    required.length > 0 ? [...required, ...marked] : [],
  );
  const chosenMessages = events.flatMap(({ isOfUser, isRoutine }, index) => (isOfUser && !isRoutine ? index : []));
  return {
    shown: [...new Set([...shown, ...chosenMessages])].sort((a, b) => a - b),
    evidence: new Set([...marked].filter((index) => !onlyExplains(events[index], violation))),
    stepNumbers,
  };
}

/** Such a call is drawn, but not in the colour of the contradiction. */
const onlyExplains = (event: RunEvent | undefined, { calls, wrongAnswer }: Violation): boolean =>
  wrongAnswer?.related?.some(({ call }) => call === event?.call && !calls.includes(call)) === true;

/** The events of all calls and watches that the explanation does not mention. Being close to the failure is no reason to draw them. */
function unrelatedEvents(events: readonly RunEvent[], told: readonly number[], { isOfProgram }: Subject): number[] {
  const calls = new Set(told.map((index) => events[index]?.call));
  const watches = new Set(told.map((index) => events[index]?.watch));
  const isUnrelated = (event: RunEvent): boolean => {
    if (isOfProgram) return clientOf(event) === operatorCaller;
    return event.call === undefined ? event.watch !== undefined && !watches.has(event.watch) : !calls.has(event.call);
  };
  return events.flatMap((event, index) => (isUnrelated(event) ? index : []));
}

/** The log lines of the members that have no part in the evidence. Without evidence, each member can have one. */
function logsOfOthers(events: readonly RunEvent[], evidence: ReadonlySet<number>): number[] {
  const lanes = new Set([...evidence].map((index) => placeOf(events[index])));
  return evidence.size === 0 ? [] : events.flatMap(({ isLog, lane }, at) => (isLog && !lanes.has(lane) ? at : []));
}

/** A rule inside a member ends the run at once, so the last event of its member has broken it. */
function lastAct(events: readonly RunEvent[], { member }: Violation): ReadonlySet<number> {
  const last = events.at(-1);
  // Only a member can break a rule by starting. Any other check has just waited for the restart.
  if (last?.fault?.name === "restart" && member === undefined) return new Set();
  if (last?.kind === "fault") return new Set([events.length - 1]);
  const index = events.findLastIndex(
    (event) => event.position === last?.position && placeOf(event) === member && (event === last || !event.isRoutine),
  );
  return new Set(index < 0 ? [] : [index]);
}

/** The calls of the violation. Of its watches, the replies with the revision of the violation, or else the last. */
function evidenceOf(events: readonly RunEvent[], violation: Violation | undefined): Set<number> {
  if (violation === undefined) return new Set();
  const calls = violation.handledCall === undefined ? violation.calls.slice(-12) : [violation.handledCall];
  const evidence = new Set(eventsOfCalls(events, calls));
  for (const watch of violation.watches.slice(0, 3)) {
    const own = [...events.keys()].filter((index) => events[index]?.watch === watch && !events[index]?.isRoutine);
    const replies = own.filter((index) =>
      events[index]?.revisions?.some((revision) => revision === violation.revision),
    );
    const request = own.filter((index) => events[index]?.kind === "request").slice(0, 1);
    for (const index of [...request, ...(replies.length > 0 ? replies.slice(0, 4) : own.slice(-1))]) {
      evidence.add(index);
    }
  }
  return evidence;
}

const eventsOfCalls = (events: readonly RunEvent[], calls: readonly (number | undefined)[]): number[] =>
  [...events.keys()].filter((index) => calls.includes(events[index]?.call));

/** As in {@link Selection}. */
export function stepNumbersOf(events: readonly RunEvent[], steps: readonly StoryStep[]): Map<number, number> {
  const numbers = new Map<number, number>();
  const ended = endedMessages(events);
  for (const [position, step] of steps.entries()) {
    const index = events.findIndex((event, at) =>
      event.step !== undefined
        ? event.step === position
        : (!event.isRoutine || step.logLine !== undefined) &&
          tellsOf(step, event) &&
          !numbers.has(at) &&
          isDrawn(event, ended),
    );
    if (index >= 0) numbers.set(index, position + 1);
  }
  return numbers;
}

function tellsOf(step: StoryStep, event: RunEvent): boolean {
  if (step.kind === "error" || step.kind === "state") return false;
  if (step.planStep !== undefined) return event.planStep === step.planStep;
  if (step.programEvent !== undefined) return event.programEvent === step.programEvent;
  if (step.message !== undefined)
    return event.message === step.message && (step.kind !== "arrive" || event.atMs === step.atMs);
  if (step.kind === "send" || (step.kind === "step" && event.isOfMember)) return false;
  if (step.call !== undefined) return event.call === step.call;
  if (event.atMs === undefined || Math.floor(event.atMs) !== Math.floor(step.atMs ?? -1)) return false;
  if (step.watch !== undefined) return event.watch === step.watch && event.atMs === step.atMs;
  if (step.kind === "fault")
    return event.kind === "fault" && (event.fault?.name !== "stall" || event.atMs === step.atMs);
  if (event.lane !== (step.actor ?? "")) return false;
  if (step.kind === "log" || step.logLine !== undefined || event.isLog)
    return event.isLog === true && event.position === step.logLine;
  // A sole voter campaigns and wins in the same moment.
  if (!step.isEvidence && (event.belief?.role === "candidate" || event.belief?.role === "preCandidate")) return false;
  return event.kind === "state" || event.belief !== undefined || event.kind === "note";
}

/** The messages that arrive or are lost. */
export const endedMessages = (events: readonly RunEvent[]): ReadonlySet<number | undefined> =>
  new Set(events.filter(({ kind }) => kind === "receive" || kind === "lose").map(({ message }) => message));

/** A message is drawn where it ends. Only one that is still in flight is drawn where it was sent. */
export const isDrawn = ({ kind, message }: RunEvent, ended: ReadonlySet<number | undefined>): boolean =>
  kind !== "send" || !ended.has(message);

function weigh(events: readonly RunEvent[], favoursEnd: boolean): number[] {
  const ended = endedMessages(events);
  const weighed = events.map(() => Number.NEGATIVE_INFINITY);
  let recent = favoursEnd ? weights.recent : 0;
  for (let index = events.length - 1; index >= 0; index--) {
    const event = events[index];
    if (event === undefined || !isDrawn(event, ended)) continue;
    const role = event.belief === undefined ? 0 : event.belief.role === "leader" ? weights.leader : weights.role;
    weighed[index] = (event.isRoutine ? weights.routine : kindWeights[event.kind] + role) + recent;
    recent *= event.isRoutine && event.message === undefined ? recentDecay ** 0.5 : recentDecay;
  }
  return weighed;
}

/** What led to each answer of the contradiction, or to the end of the run if a rule inside a member broke. */
function causesOf(events: readonly RunEvent[], evidence: ReadonlySet<number>): number[] {
  if (evidence.size === 0) return chainBefore(events, { from: events.length - 1, until: 0, length: 12 });
  return [...evidence].flatMap((index) => {
    const { kind, call } = events[index] ?? {};
    if (kind !== "reply" || call === undefined) return [];
    const until = events.findLastIndex((event, at) => at < index && event.call === call);
    return chainBefore(events, { from: index, until, length: 4 });
  });
}

/** Walks back along the lane of an event. At a message that the member received, it continues at the sender. */
function chainBefore(
  events: readonly RunEvent[],
  { from, until, length }: { readonly from: number; readonly until: number; readonly length: number },
): number[] {
  const chain: number[] = [];
  let lane = placeOf(events[from]);
  let awaited: number | undefined;
  for (let index = from; index > until && chain.length < length; index--) {
    const event = events[index];
    if (event === undefined) break;
    if (awaited !== undefined) {
      if (event.kind === "send" && event.message === awaited) awaited = undefined;
    } else if (placeOf(event) === lane && (index === from || !event.isRoutine) && event.call === undefined) {
      chain.push(index);
      if (event.kind === "receive") [lane, awaited] = [event.lane, event.message];
    }
  }
  return chain;
}

/** The lane whose state an event changes. */
export const placeOf = (event: RunEvent | undefined): string | undefined =>
  event?.kind === "receive" || event?.kind === "request" ? event.to : event?.lane;

/**
 * A call is drawn with its answer, or not at all. Events without any weight stay out even if there is room.
 *
 * @param room.favoursEnd the later of two equal events wins. Far from a failure, all faults have the same weight
 */
function heaviest(
  events: readonly RunEvent[],
  weighed: readonly number[],
  { rowsMax, favoursEnd }: { readonly rowsMax: number; readonly favoursEnd: boolean },
  required: readonly number[] = [],
): number[] {
  const weightOf = (index: number): number => weighed[index] ?? 0;
  const ofCall = new Map<number, number[]>();
  for (const index of weighed.keys()) {
    const call = events[index]?.call;
    if (call !== undefined) ofCall.set(call, [...(ofCall.get(call) ?? []), index]);
  }
  const candidates = [...weighed.keys()].filter((index) => weightOf(index) > 0);
  const groupOf = (index: number): number[] => ofCall.get(events[index]?.call ?? -1) ?? [index];
  const shown = new Set(required.flatMap(groupOf));
  const clients = new Set([...shown].flatMap((index) => clientOf(events[index]) ?? []));
  for (const index of candidates.sort((a, b) => weightOf(b) - weightOf(a) || (favoursEnd ? b - a : a - b))) {
    if (shown.size >= rowsMax) break;
    const group = groupOf(index);
    const client = clientOf(events[group[0] ?? index]);
    const isCrowded = client !== undefined && !clients.has(client) && clients.size >= clientLanesMax;
    if (shown.size + group.length > rowsMax || (isCrowded && weightOf(index) < weights.evidence)) continue;
    if (client !== undefined) clients.add(client);
    for (const member of group) shown.add(member);
  }
  return [...shown].sort((a, b) => a - b);
}

/** The client that takes part in the event. */
export function clientOf(event: RunEvent | undefined): string | undefined {
  if (event?.kind === "reply") return event.to;
  if (event?.programEvent !== undefined) return event.isOfMember ? undefined : event.lane;
  return event?.kind === "request" || event?.call !== undefined || event?.watch !== undefined ? event.lane : undefined;
}
