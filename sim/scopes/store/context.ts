/*
 * The state that the parts of a run share, and the view that the rules have of one member.
 */

import type { MemberConfig } from "../../../core/index.ts";
import type { AnswerMemory, StateMachine, StepBudget } from "../../../core/store-only.ts";
import { HistoryKeyValues } from "../../../scenarios/run/session/history-key-values.ts";
import { Digest } from "../../machine/digest.ts";
import type { Observation } from "../recording/recorder.ts";
import type { WorldStart } from "../steps/small-scope.ts";
import { CommittedLog } from "./committed-log.ts";
import type { LeaseGrant } from "./model/lease-grant.ts";
import type { ModelState } from "./model/state.ts";
import type { MemberName } from "./plan.ts";

/** Lasts for the whole run. */
export class Run {
  nowMs = 0;
  steps = 0;
  events = 0;
  readonly digest = new Digest();
  readonly keyValues = new HistoryKeyValues();
  readonly trace: WorldStart<unknown>["trace"];

  constructor(trace: Run["trace"]) {
    this.trace = trace;
  }

  /** Counts one input of core. The value, which depends on its result, enters the digest. */
  count(value: number): void {
    this.events += 1;
    this.digest.add(value);
  }
}

/** What clients know about a cluster. It survives crashes, and a restore replaces it. */
export class ClientKnowledge {
  readonly log: CommittedLog;
  /** The first hash that any member reported for each subject. */
  readonly hashes = new Map<string, number>();
  /** The time before which a lease must not expire, because of its grant or an acknowledged renewal. */
  readonly promisedMs = new Map<LeaseGrant, number>();
  /** The latest login of each user, and the index of its entry. */
  readonly logins = new Map<
    string,
    { readonly index: number; readonly token: string; readonly authRevision: number }
  >();

  constructor(base: { readonly index: number; readonly state: ModelState }) {
    this.log = new CommittedLog(base);
  }
}

export interface MemberView {
  readonly name: MemberName;
  readonly config: MemberConfig;
  readonly machine: StateMachine;
  readonly budget: StepBudget;
  readonly answerMemory: AnswerMemory;
  /** The model after the last entry that the member has applied. */
  readonly state: ModelState;
  readonly run: Run;
  readonly cluster: ClientKnowledge;
}

/** For a diagram: a reply to the client of all calls, or to a stream of watches. */
export const replyOf = ({ name }: { readonly name: string }, to = "client", label?: string): Observation => ({
  ...(label === undefined ? {} : { label }),
  kind: "reply",
  lane: name,
  to,
});
