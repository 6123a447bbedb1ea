/*
 * What a small scope defines: its setup, its steps and its world. `step-scope.ts` derives the rest of a scope from it.
 */

import type { Random } from "../../../core/index.ts";
import type { MemberSnapshot } from "../../../scenarios/history/trace.ts";
import type { SmallScopeName } from "../../../scenarios/plan/step-plan.ts";
import type { StepChanges } from "../../../scenarios/search/shrink/shrink-steps.ts";
import type { Shape } from "../../../scenarios/shape.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { EntryText } from "../recording/message-label.ts";
import type { Observation } from "../recording/recorder.ts";

export interface SmallScope<Setup = unknown, Step = unknown> extends StepChanges<Setup, Step> {
  readonly name: SmallScopeName;
  /** These validate a plan file. A valid plan must not break a rule on a correct core. */
  readonly setupShape: Shape;
  readonly stepShape: Shape;
  generateSetup(random: Random): Setup;
  start(options: WorldStart<Setup>): StepWorld<Step>;
  /** The settings that matter to the reader of an explanation, and one step, in plain words. */
  setupText(setup: Setup): string;
  tell(step: Step): Pick<StoryStep, "kind" | "text">;
  /** What the world does after the last step, in plain words. */
  finishText(setup: Setup): string;
  /** The content of a log entry in a few words. */
  readonly entryText: EntryText;
  /** What a diagram shows for a step that the world does not trace. */
  observationOf?(step: Step): Observation | undefined;
}

/** What the world of a small scope is created from. */
export interface WorldStart<Setup> {
  readonly setup: Setup;
  readonly seed: number;
  /** Receives a line for each event, and what a diagram needs to draw it. Tracing must not change the run. */
  readonly trace: ((line: string, observed?: Observation) => void) | undefined;
}

/** The members of one run of a small scope, with the rules that watch them. */
export interface StepWorld<Step> {
  /** Inputs that core has handled. */
  readonly events: number;
  /** 32-bit hash of all events. */
  readonly digest: number;
  /** Set when the faults have exceeded a documented limit of core. The world then ignores all further steps. */
  readonly limit?: string | undefined;
  /** At that limit the cluster only makes no progress. At any other, it may have lost a write or a vote. */
  readonly isBlocked?: boolean;
  /** The role and progress of each member, as one line. */
  readonly beliefs: string;
  /**
   * Chooses a mix of faults and generates the remaining steps. Each step is performed before the next one is requested.
   * The generator may read the world, but must not change it, because a replay has no generator. A variation of a run
   * calls this method again in the middle of the run.
   */
  generateSteps(random: Random): Iterable<Step>;
  /**
   * Ignores a step that is impossible in the current state, or that breaks an assumption of core.
   *
   * @throws RuleError
   */
  perform(step: Step): void;
  /** Runs the checks that follow the last step. @throws RuleError */
  finish(): void;
  /** The present state of all members. It may be called in the middle of a step. */
  snapshots(): readonly MemberSnapshot[];
}

/** Ends the run of a small scope at a broken rule. */
export class RuleError extends Error {
  /** Constant name, for example "voted-twice". */
  readonly rule: string;
  /** The member that broke the rule, if it is about one member. */
  readonly member: string | undefined;

  constructor(rule: string, text: string, member?: string) {
    super(text);
    this.rule = rule;
    this.member = member;
  }
}
