/*
 * Counts what one run has tried. The events of a history lack the values of faults, such as the direction of a clock's
 * jump. So each world counts its run while it still has them.
 */

import { refusals } from "../../core/index.ts";
import type { FaultEvent, HistoryEvent, Operation } from "../history/history.ts";
import { madeFaults } from "../history/made-faults.ts";
import { unreported } from "../history/operations.ts";
import { outageFault } from "../history/procedure.ts";
import { countedKindOf, type Possibilities, separatesNone } from "../plan/faults/counted-faults.ts";
import { peerPartitionText } from "../plan/faults/fault-traits.ts";
import { type Fault, faultTable, isFaultName, traitsOfFault } from "../plan/faults/faults.ts";
import type { CountedKind } from "../plan/faults/kinds.ts";
import { asOutage, faultPeriodsOf } from "./fault-periods.ts";
import { countsAsFault } from "./fault-tally.ts";
import type { RunResult } from "./run-result.ts";
import { countsOf, emptyTally, OutcomeCounter, skipText, type Tally } from "./tally.ts";

/** `isFollowUp`: it is a step of an earlier fault, which counts for both. */
type Source = Fault & { readonly isFollowUp?: boolean };

/** The fault behind each event, as far as the world knows it. */
export type FaultSources = ReadonlyMap<FaultEvent, Source>;

/** A run, or its summary. */
export type TalliedRun = Pick<RunResult, "tally" | "scope" | "excused" | "excusedFailures" | "repeat" | "impacts"> &
  Partial<Pick<RunResult, "history">>;

/** Returns undefined for the summary of an earlier release. The run of a small scope has no history, and counts nothing. */
export function tallyOfRun(run: TalliedRun): Tally | undefined {
  const { tally, scope, history, excused = {}, repeat = "" } = run;
  if (scope !== undefined) return emptyTally;
  const counted = tally ?? (history && tallyOfHistory(history));
  // The command of a run without a directory repeats its whole search.
  const replay = repeat.includes(" replay ") && { replay: repeat };
  const excusedFailures = run.excusedFailures?.map((it) => ({ ...it, ...replay }));
  // On an operator's nodes, an outage need not last from its command until that of its repair.
  const injected = (run.impacts ?? []).filter(({ fault }) => fault !== outageFault);
  const lastedMs = injected.flatMap(({ lasted }) => (typeof lasted === "object" ? lasted.ms : []));
  const observed = lastedMs.length > 0 && { longestOutageMs: Math.max(...lastedMs) };
  return counted && { ...counted, ...observed, excused, ...(excusedFailures && { excusedFailures }) };
}

/** Adds what the target of the run can have. */
export const withPossibilities = <Run extends Pick<RunResult, "tally">>(run: Run, possible: Possibilities): Run =>
  run.tally === undefined ? run : { ...run, tally: { ...run.tally, possible } };

/** Without `sources`, a fault whose kind depends on its values counts under its own name. */
export function tallyOfHistory(history: readonly HistoryEvent[], sources: FaultSources = new Map()): Tally {
  if (history.length === 0) return emptyTally;
  const events = history.filter((event) => event.type === "fault");
  const nodes = history.find((event) => event.type === "meta")?.members ?? [];
  const made = madeFaults(events).filter((event) => !separatesNone(sources.get(event), nodes));
  // A failed `restore` is the only operation that no plan has. It stays a gap, whatever the other operations did.
  const skipped = events.filter(
    ({ result, fault, planned }) =>
      result === "skipped" && fault !== "setting" && (fault !== "operation" || planned !== undefined),
  );
  // In a folder, each second jump sets the clock right.
  const repairs = isOfFolder(history)
    ? made.filter(({ fault }) => fault === "clockJump").filter((_, at) => at % 2)
    : [];
  // A power loss that found no data was only a kill.
  let emptyLosses = skipped.filter(({ fault, withdraws }) => fault === "powerLoss" && withdraws === undefined).length;
  const counted = made.flatMap((event) => {
    const planned = repairs.includes(event) ? undefined : kindOfEvent(event, sources.get(event));
    const kind = planned === "powerLoss" && emptyLosses-- > 0 ? "kill" : planned;
    return kind === undefined ? [] : { kind, name: writtenNameOf(event.fault, kind, sources.get(event)) };
  });
  const hasOtherNames = !isOfFolder(history) && counted.some(({ kind, name }) => kind !== name);
  return {
    ...emptyTally,
    runs: 1,
    faults: countsOf(counted.map(({ kind }) => kind)),
    ...(hasOtherNames && { faultsByName: countsOf(counted.map(({ name }) => name)) }),
    triggers: made.filter(({ fault }) => fault === "interrupt").length,
    skipped: countsOf(skipped.map(({ fault, detail }) => skipText({ name: fault, reason: detail }))),
    longestOutageMs: longestOutageMsOf(history, made),
    ...outcomesIn(history, sources),
  };
}

const isOfFolder = (history: readonly HistoryEvent[]): boolean =>
  history.find((event) => event.type === "meta")?.tested?.commands !== undefined;

function kindOfEvent(
  { fault: name, powerLoss, isPause, detail }: FaultEvent,
  source: Source | undefined,
): string | undefined {
  if (detail === peerPartitionText) return "peerPartition";
  if (isPause) return "pause";
  if (source !== undefined) return source.isFollowUp ? undefined : countedKindOf(source);
  if (!countsAsFault(name, false)) return undefined;
  if (!isFaultName(name)) return name;
  const { traits, variant } = faultTable[name];
  if (variant?.kind === "powerLoss") return powerLoss ? variant.kind : traits.kind;
  return variant === undefined ? traits.kind : name;
}

/** The method of `at` that plans the fault. */
function writtenNameOf(name: string, kind: string, source: Fault | undefined): string {
  if (kind === "powerLoss") return name === "killAll" ? "powerLossOfAll" : kind;
  if (source?.fault === "addMember") return source.learner ? "addLearner" : "addVoter";
  return name === "linkLaw" ? "links" : name;
}

const outages: readonly unknown[] = ["partition", "clogLinks", "lateRequest"] satisfies CountedKind[];

/** The start of a process ends a kill or a pause before its repair, for example if a supervisor has started it. */
function longestOutageMsOf(history: readonly HistoryEvent[], made: readonly FaultEvent[]): number {
  const endMs = history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
  const starts = history.filter((event) => event.type === "life").filter(({ event }) => event === "started");
  const lengthsMs = faultPeriodsOf(made.map(asOutage)).flatMap(({ name, members, fromMs, toMs }) => {
    const [traits, untilMs] = [traitsOfFault(name), Math.min(toMs, endMs)];
    if (traits?.effect !== "stop") return outages.includes(traits?.kind) ? untilMs - fromMs : [];
    const startMsOf = (node: string) => starts.find(({ member, atMs }) => member === node && atMs > fromMs)?.atMs;
    return members.map((node) => Math.min(untilMs, startMsOf(node) ?? untilMs) - fromMs);
  });
  const wipesMs = made.filter(({ fault }) => fault === "wipeDisk").map((wipe) => refusingMsOf(wipe, history, endMs));
  return Math.round([...lengthsMs, ...wipesMs].reduce((most, ms) => Math.max(most, ms), 0));
}

/**
 * A member that refuses its empty disk exits before its restart is recorded, so that restart repairs nothing. Returns the
 * time from the wipe until the first start that lasts, or 0 without a refusal.
 */
function refusingMsOf(wipe: FaultEvent, history: readonly HistoryEvent[], endMs: number): number {
  const isWiped = (node: string): boolean => wipe.members.includes(node);
  const steps = history.slice(history.indexOf(wipe) + 1).flatMap((it) => {
    if (it.type === "life" && isWiped(it.member)) return { atMs: it.atMs, step: it.byItself ? "exit" : it.event };
    return it.type === "fault" && traitsOfFault(it.fault)?.starts && it.members.some(isWiped)
      ? { atMs: it.atMs, step: "repair" }
      : [];
  });
  const starts = steps.flatMap(({ atMs, step }, at) =>
    step === "started" ? { atMs, isRefused: steps[at + 1]?.step === "exit" } : [],
  );
  return starts[0]?.isRefused ? (starts.find(({ isRefused }) => !isRefused)?.atMs ?? endMs) - wipe.atMs : 0;
}

/** The name under which the runs of a store's operation count as calls. */
export const operationKind = (name: string): string => `operation ${name}`;

/** The texts of events from which the outcomes of operations and commands follow. Their writers use them too. */
export const outcomeTexts = {
  operation: { failed: "has failed", unknown: "has failed, and may have had an effect" },
  command: { ok: "exit code 0", unknown: "killed" },
} as const;

function outcomesIn(history: readonly HistoryEvent[], sources: FaultSources): Pick<Tally, "calls" | "commands"> {
  const meta = history.find((event) => event.type === "meta");
  const [isStore, isFolder] = [meta?.startRevision === unreported, isOfFolder(history)];
  const [calls, commands] = [new OutcomeCounter(), new OutcomeCounter()];
  const open = new Map<number, string | undefined>();
  const watches = new Set<number>();
  for (const event of history) {
    if (event.type === "call") open.set(event.id, kindOfCall(event.operation, isStore));
    else if (event.type === "return") {
      const kind = open.get(event.id);
      if (kind !== undefined) calls.add(kind, event.outcome);
      open.delete(event.id);
    } else if (event.type === "watchOpen") watches.add(event.watch);
    else if (event.type === "watchReply" && watches.delete(event.watch))
      calls.add("watch", event.canceled ? "failed" : "ok");
    else if (event.type === "watchEnd" && watches.delete(event.watch))
      calls.add("watch", isRefusal(event.reason) ? "failed" : "unknown");
    else if (event.type === "fault") countOperation(event, sources.get(event), calls);
    else if (isFolder && event.type === "program" && event.kind === "exited") {
      const { ok, unknown } = outcomeTexts.command;
      commands.add(event.caller, event.text === ok ? "ok" : event.text === unknown ? "unknown" : "failed");
    }
  }
  for (const kind of [...open.values(), ...Array.from(watches, () => "watch")])
    if (kind !== undefined) calls.add(kind, "unknown");
  return { calls: calls.byKind, commands: commands.byKind };
}

const refusalTexts = [
  "connection refused",
  "ECONNREFUSED",
  ...Object.values(refusals).flatMap(({ text, definite }) => (definite ? text : [])),
];

/** Whether the end of a stream shows that its watch was never created. A broken connection leaves that open. */
const isRefusal = (reason: string): boolean => refusalTexts.some((text) => reason.includes(text));

/** An operation whose node was down has not been called. */
function countOperation({ result, detail }: FaultEvent, source: Fault | undefined, calls: OutcomeCounter): void {
  if (source?.fault !== "operation") return;
  const says = (outcome: "failed" | "unknown") =>
    detail.startsWith(`${source.name} ${outcomeTexts.operation[outcome]}`);
  const outcome = result === "done" ? "ok" : (["unknown", "failed"] as const).find(says);
  if (outcome !== undefined) calls.add(operationKind(source.name), outcome);
}

/** A history records the calls of a store's registers as those of etcd. */
const functionsOfStores: { readonly [Op in Operation["op"]]?: string } = {
  range: "read",
  put: "write",
  deleteRange: "remove",
  txn: "compareAndSet",
};

/** The name that the user knows. Undefined for the check of a model, which calls no node. */
function kindOfCall(operation: Operation, isStore: boolean): string | undefined {
  if (operation.op === "checkModel") return undefined;
  if (operation.op === "invoke") return operation.name;
  if (operation.op === "observe") return `condition ${operation.condition}`;
  return (isStore && functionsOfStores[operation.op]) || operation.op;
}
