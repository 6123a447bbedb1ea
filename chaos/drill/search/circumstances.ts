/*
 * Describes a violation and its circumstances in a few fixed words, which tell bugs with the same broken rule apart. A
 * circumstance is what preceded the violation in the history. It is a hint at the bug, not a proof.
 */
import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { FaultEvent, HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import type { RunResult } from "../../../scenarios/run.ts";

export type FailedRun = Pick<RunResult, "checks" | "history" | "plan" | "situations">;

/** Describes a violation of linearizability, durability or the equality of members. */
export function describeWrongStore({ history, plan }: FailedRun, violation: Violation): string {
  const last = history.findLastIndex((event) => event.type === "return" && violation.calls.includes(event.id));
  const before = last < 0 ? history : history.slice(0, last + 1);
  const operations = before.flatMap((event) => (event.type === "call" ? [event.operation] : []));
  if (operations.some(readsPastAndWrites)) return "wrong with writing transactions that read old revisions";
  if (operations.some(({ op }) => op === "auth")) return "wrong with changing rights";
  const crashes = crashesIn(before);
  const crash = crashes.at(-1);
  if (crash === undefined || isWithinOneProcess(before, violation)) return `${violation.rule} without a crash`;
  if (crashes.some(({ followsDefragment }) => followsDefragment))
    return "wrong after a crash that followed a defragmentation";
  // Other members can hide the damage for a while, so any earlier crash may be the reason.
  const isSole = plan.members.length === 1;
  const suspects = isSole ? [crash] : crashes;
  if (suspects.some(({ interruptsCompaction }) => interruptsCompaction))
    return "wrong after a crash during a compaction";
  const kind = suspects.some(({ event }) => event.detail.includes("power lost")) ? "power loss" : "crash";
  return `wrong after a ${kind} of ${isSole ? "the only member" : "one of several members"}`;
}

/** Describes the first violation of one watch. */
export function describeWrongWatch(
  { history, plan, situations }: FailedRun,
  { rule, text, watches }: Violation,
): string {
  if (rule === "watch-progress-early") return "progress before the start revision";
  if (text.includes("progress notification")) return "progress out of order with events";
  const afterSnapshot = (situations?.snapshotInstalled ?? 0) > 0 ? " after a snapshot" : "";
  if (rule === "watch-before-start") return `events before the start revision${afterSnapshot}`;
  if (rule === "watch-repeat" || rule === "watch-order") return `repeated events${afterSnapshot}`;
  // If the first of several events of a revision is missing, the others are taken for wrong ones.
  const lacksEvent = rule === "watch-gap" || rule === "watch-incomplete" || text.includes("; expected delete");
  if (!lacksEvent) return rule;
  const missed = Number(/revision (\d+)/.exec(text)?.[1]);
  const opened = history.findIndex((event) => event.type === "watchOpen" && watches.includes(event.watch));
  const compacted = history.findIndex(
    (event) => event.type === "call" && event.operation.op === "compact" && event.operation.revision === missed,
  );
  if (compacted >= 0 && text.includes("delete")) {
    const hasCrashed = crashesIn(history.slice(compacted, opened)).length > 0;
    return `lost delete at the compaction revision${hasCrashed ? " after a crash" : ""}`;
  }
  const open = history[opened];
  const planned = plan.watches.find(({ client }) => open?.type === "watchOpen" && client === open.client);
  const isSlow = planned !== undefined && planned.slowByMs + (planned.stallMs ?? 0) > 0;
  return isSlow ? "lost events of a slow watcher" : `lost events${afterSnapshot}`;
}

/** Whether one member acknowledged one revision twice, with no crash in between. An earlier crash cannot explain that. */
function isWithinOneProcess(history: readonly HistoryEvent[], { rule, calls }: Violation): boolean {
  const own = history.filter((event) => event.type === "call").filter(({ id }) => calls.includes(id));
  const [first] = own;
  if (rule !== "revision-claimed-twice" || first === undefined) return false;
  const since = history.slice(history.indexOf(first));
  return own.every(({ member }) => member === first.member) && crashesIn(since).length === 0;
}

function readsPastAndWrites(operation: Operation): boolean {
  if (operation.op !== "txn") return false;
  const inner = [...operation.success, ...operation.failure];
  return inner.some((it) => it.op === "range" && it.revision !== undefined) && inner.some(({ op }) => op !== "range");
}

interface Crash {
  readonly event: { readonly detail: string };
  readonly followsDefragment: boolean;
  readonly interruptsCompaction: boolean;
}

/** A member commits its backend several times within this time, so a later crash is unrelated to the defragmentation. */
const afterDefragmentMs = 500;

function crashesIn(history: readonly HistoryEvent[]): Crash[] {
  const crashes: Crash[] = [];
  let previous: FaultEvent | undefined;
  /** The last compaction, until it is answered. Its connection can fail before the crash is recorded. */
  let compaction: number | undefined;
  for (const event of history) {
    if (event.type === "call" && event.operation.op === "compact") compaction ??= event.id;
    else if (event.type === "return" && event.id === compaction && event.outcome !== "unknown") compaction = undefined;
    if (event.type === "life" && event.detail.endsWith("by itself")) {
      crashes.push({ event, followsDefragment: false, interruptsCompaction: false });
    }
    if (event.type !== "fault") continue;
    // A defragmentation that the crash interrupts is recorded as skipped, so it counts whatever its result.
    if (event.result === "done" && (event.fault === "kill" || event.fault === "killAll")) {
      const followsDefragment = previous?.fault === "defragment" && event.atMs - previous.atMs < afterDefragmentMs;
      crashes.push({ event, followsDefragment, interruptsCompaction: compaction !== undefined });
      compaction = undefined;
    }
    previous = event;
  }
  return crashes;
}
