/*
 * The elections among the steps, and the state of the members at each step. A polled role is only an answer at one moment,
 * so it is shown as that, and never as a state.
 */

import { beliefsText, endsPause, isLeaderless, roleText } from "../../../scenarios/history/beliefs.ts";
import type { HistoryEvent, RoleEvent } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { TimedStep } from "./fault-steps.ts";
import { logLinesOf, quotationOf } from "./log-steps.ts";
import { titlesIn } from "./node-titles.ts";
import { isPolled, pollLagMsMax, startsAsFollower } from "./polled-roles.ts";

const electionsMax = 2;
const winsElection =
  /entering leader state|bec[ao]mes? (?:the )?leader|is (?:now )?(?:the )?(?:new )?[\w ]*leader|elected|election won|(?<![a-z] ?)leader (?:in|of|for|at) term/i;

interface Elections {
  readonly toMs: number;
  /** The members that the evidence names. A poll can show their election only after it. */
  readonly members: readonly string[];
  readonly trace: readonly TraceEvent[];
}

/** The last elections up to that time. */
export function electionSteps(history: readonly HistoryEvent[], { toMs, members, trace }: Elections): TimedStep[] {
  const meta = history.find((event) => event.type === "meta");
  // A sole node has no rival.
  if (meta?.members?.length === 1 && meta.startRevision === unreported) return [];
  const steps = new Map<string, TimedStep>();
  const titleOf = titlesIn(history);
  const leads = new Set<string>();
  const seenMs = new Map<string, number>();
  for (const event of history) {
    if (event.type !== "role" || event.role === "paused" || event.role === "unreachable") continue;
    const { atMs, member, term, role } = event;
    const sinceMs = Math.min(seenMs.get(member) ?? atMs, atMs - pollLagMsMax);
    seenMs.set(member, atMs);
    const isNew = role === "leader" && (term > 0 || !leads.has(member));
    if (role === "leader") leads.add(member);
    else leads.delete(member);
    const isOfPoll = isPolled(event, meta);
    const key = term > 0 ? `${term}` : `${member} ${atMs}`;
    // Only a store has no terms. Of etcd, the term 0 marks a doubtful answer.
    if (!isNew || steps.has(key) || (term === 0 && meta?.startRevision !== unreported)) continue;
    const text = `becomes the leader${term > 0 ? ` of term ${term}` : ""}`;
    const step = isOfPoll ? polledStep(event, sinceMs, trace) : { atMs, text };
    const mayBeEarlier = isOfPoll && step.atMs === atMs && members.includes(member) && atMs <= toMs + pollLagMsMax;
    if (step.atMs <= toMs || mayBeEarlier)
      steps.set(key, { ...step, text: `${titleOf(member)} ${step.text}`, kind: "member", actor: member });
  }
  return [...steps.values()].slice(-electionsMax);
}

/** The member's log can give the moment that the poll has missed. @param sinceMs it had another role until then */
function polledStep({ atMs, member, term }: RoleEvent, sinceMs: number, trace: readonly TraceEvent[]) {
  const line = logLinesOf(trace, atMs).findLast(
    (it) => it.member === member && it.atMs > Math.max(0, sinceMs) && winsElection.test(it.text),
  );
  if (line !== undefined)
    return { atMs: line.atMs, logLine: line.logLine, text: `becomes the leader, and ${quotationOf(line.text)}` };
  return { atMs, text: `answers that it is the leader${term > 0 ? ` of term ${term}` : ""}` };
}

const running = "running";

/** For example `n1: down · n2 n3: running`. Undefined if the history knows no more than that all members run. */
export function statesAt(history: readonly HistoryEvent[], atMs: number): string | undefined {
  const meta = history.find((event) => event.type === "meta");
  const states = new Map<string, string>();
  const silent = isLeaderless(history) ? running : undefined;
  for (const event of history) {
    if (event.type === "meta" || event.atMs > atMs) continue;
    if (event.type === "role")
      states.set(
        event.member,
        isPolled(event, meta) ? running : (event.role === "unreachable" && silent) || roleText(event),
      );
    if (event.type === "fault")
      for (const [member, state] of states)
        if (state === "paused" && endsPause(event, member)) states.set(member, running);
    if (event.type !== "life") continue;
    if (event.event === "ended") states.set(event.member, "down");
    else if ((states.get(event.member) ?? "down") === "down")
      states.set(event.member, startsAsFollower(meta) ? "follower" : running);
  }
  if ([...states.values()].every((state) => state === running)) return undefined;
  return beliefsText([...states].sort(([a], [b]) => (a < b ? -1 : 1)));
}
