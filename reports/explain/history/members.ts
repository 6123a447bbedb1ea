/*
 * The role and state of each member over time. The `role` and `life` events of a history become spans without gaps. A
 * member is "unseen" until its first event. Where roles are polled, it is also "unseen" from the start of its process until
 * it has answered, and for the time in which it can have changed its role unnoticed.
 */
import { endsPause, isLeaderless } from "../../../scenarios/history/beliefs.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { isPolled, pollLagMsMax, startsAsFollower } from "./polled-roles.ts";
import type { ShownEvent } from "./shown-history.ts";

export type MemberState =
  "unseen" | "unreachable" | "follower" | "preCandidate" | "candidate" | "leader" | "down" | "paused";

export interface MemberSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly state: MemberState;
  /** 0 if unknown. */
  readonly term: number;
}
export interface MemberLane {
  readonly name: string;
  readonly spans: readonly MemberSpan[];
}

/** In the order of the member list of the history; members added later follow in order of their first event. */
export function memberLanes(history: readonly (HistoryEvent | ShownEvent)[], endMs: number): MemberLane[] {
  const lanes = new Map<string, { spans: MemberSpan[]; sinceMs: number; state: MemberState; term: number }>();
  const laneOf = (name: string) => {
    let lane = lanes.get(name);
    if (lane === undefined) {
      lane = { spans: [], sinceMs: 0, state: "unseen", term: 0 };
      lanes.set(name, lane);
    }
    return lane;
  };
  const become = (name: string, atMs: number, state: MemberState, term: number | undefined) => {
    const lane = laneOf(name);
    const nextTerm = term ?? lane.term;
    if (lane.state === state && lane.term === nextTerm) return;
    if (atMs > lane.sinceMs) {
      lane.spans.push({ fromMs: lane.sinceMs, toMs: atMs, state: lane.state, term: lane.term });
    }
    lane.sinceMs = Math.max(lane.sinceMs, atMs);
    lane.state = state;
    lane.term = nextTerm;
  };
  const meta = history.find((event) => event.type === "meta");
  const hasRoles = !isLeaderless(history);
  for (const event of history) {
    switch (event.type) {
      case "meta":
        for (const name of event.members) laneOf(name);
        break;
      case "role": {
        const { state, sinceMs } = laneOf(event.member);
        const hasChanged = state !== event.role && (state === "leader" || state === "follower");
        const doubtMs = Math.max((sinceMs + event.atMs) / 2, event.atMs - pollLagMsMax);
        if (hasChanged && isPolled(event, meta)) become(event.member, doubtMs, "unseen", undefined);
        const isMereAnswer = !hasRoles && (event.role === "leader" || event.role === "follower");
        become(event.member, event.atMs, isMereAnswer ? "unseen" : event.role, event.term);
        break;
      }
      case "life":
        if (event.event === "ended") become(event.member, event.atMs, "down", undefined);
        else if (startsAsFollower(meta)) become(event.member, event.atMs, "follower", undefined);
        // The process may have answered before its start was recorded.
        else if (laneOf(event.member).state === "down") become(event.member, event.atMs, "unseen", undefined);
        break;
      case "fault":
        // A server without roles records none when its pause ends.
        for (const [name, { state }] of lanes)
          if (state === "paused" && endsPause(event, name)) become(name, event.atMs, "unseen", undefined);
        break;
      default:
        // All other events do not concern a member's state.
        break;
    }
  }
  return [...lanes].map(([name, lane]) => ({
    name,
    spans:
      endMs > lane.sinceMs
        ? [...lane.spans, { fromMs: lane.sinceMs, toMs: endMs, state: lane.state, term: lane.term }]
        : lane.spans,
  }));
}
