/*
 * The answers that the functions of a store file reject. Once a run has begun, a result of a wrong type or a failed assertion
 * can come from a bug of the server as well as from a mistake in the file. So it violates the check `result-types`, whose
 * advice names both, and the call has an unknown outcome.
 *
 * An answer that cannot be decoded proves less: a kill can cut an answer without a length. Without such a fault at its node it is a doubt.
 */

import { type CheckResult, resultOf, type Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { harmOfFault, isRepairName } from "../../plan/faults/faults.ts";
import { doubtOfError } from "../../run/excuses/allowed-errors.ts";
import { faultPeriodsOf } from "../../verdict/fault-periods.ts";
import type { Untested } from "../../verdict/untested.ts";
import { workloadMethods } from "../../workloads/index.ts";
import type { StoreCall } from "./store-calls.ts";
import type { StoreError } from "./store-error.ts";
import { storeFunctions } from "./store-functions.ts";

export const resultTypesCheck = "result-types";
export const wrongTypeRule = "wrong-result-type";

interface WrongResult {
  readonly error: StoreError;
  readonly node: string;
  readonly args: readonly unknown[];
  readonly beganMs: number;
  readonly atMs: number;
}

/** The other functions, such as `isReady` and the conditions, may throw anything while they wait for a node. */
const dataMethods: ReadonlySet<string> = new Set(workloadMethods.filter((method) => method !== "afterHealing"));
/** A drill records a fault when it is complete. */
const recordedWithinMs = 500;
/** A client that reads to the end of its connection gets this if a node gives up on a call, during a fault at any node or soon after. */
const emptyAnswer = /^Unexpected end of JSON input/;
const closesWithinMs = 5_000;

/** One for each run. */
export class WrongResults {
  /** By function and kind: the first one. */
  readonly #found = new Map<string, WrongResult>();
  readonly #undecoded: WrongResult[] = [];
  readonly #file: string;
  #nowMs: (() => number) | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** @param nowMs the clock of the history */
  begin(nowMs: () => number): void {
    this.#nowMs = nowMs;
  }

  /** Returns a function that makes the same calls, and notes their wrong results, also after their timeouts. */
  watching(call: StoreCall, names: readonly string[]): StoreCall {
    return (method, node, args, done) => {
      const beganMs = this.#nowMs?.() ?? 0;
      const note = (error: StoreError): void => {
        if (this.#nowMs === undefined || storeFunctions[method].allowsMistakes) return;
        const rejects = dataMethods.has(error.in) ? error.rejects : undefined;
        const wrong = { error, node: names[node] ?? "", args, beganMs, atMs: this.#nowMs() };
        if (rejects === "syntax") this.#undecoded.push(wrong);
        else if (error.isWrongResult || rejects) this.#found.getOrInsert(`${method} ${rejects}`, wrong);
      };
      const noteAndPass: typeof done = (result) => {
        if ("error" in result) note(result.error);
        done(result);
      };
      return call(method, node, args, noteAndPass, note);
    };
  }

  /** Returns a result only if the check is violated. */
  checks(history: readonly HistoryEvent[]): CheckResult[] {
    const violations = Array.from(this.#found.values(), (found) => violationOf(found, history, this.#file));
    return violations.length === 0 ? [] : [resultOf(resultTypesCheck, violations, violations.length, "")];
  }

  /** For the answers that a function could not decode, and that no fault can have cut. */
  doubts(history: readonly HistoryEvent[]): Untested[] {
    if (this.#undecoded.length === 0) return [];
    const causes = history.filter(disturbs).filter((it) => it.type === "life" || mayCut(it.fault));
    const moments = causes.map((it) => ({
      fromMs: it.atMs,
      toMs: it.atMs,
      members: it.type === "life" ? [it.member] : it.members,
    }));
    const lasting = faultPeriodsOf(history).filter(({ name }) => !harmOfFault(name)?.clock);
    const periods = [...moments, ...lasting].map((it) => ({ ...it, toMs: it.toMs + closesWithinMs }));
    const cutsAt = (node: string) => moments.filter(({ members }) => members.length === 0 || members.includes(node));
    const unexplained = this.#undecoded.filter(
      ({ error, node, beganMs, atMs }) =>
        !(emptyAnswer.test(error.message) ? periods : cutsAt(node)).some(
          ({ fromMs, toMs }) => toMs >= beganMs && fromMs <= atMs + recordedWithinMs,
        ),
    );
    return unexplained.map((wrong) => ({
      ...doubtOfError(
        wrong.error.in,
        wrong.error.message,
        `no fault can have cut the answer to ${callText(wrong)} at ${wrong.node}, at ${Math.round(wrong.atMs)} ms`,
      ),
      // A message can quote the answer, so each run would have doubts of its own.
      name: `${wrong.error.in} cannot decode an answer`,
    }));
  }

  /** Whether a function has rejected an answer with this message. */
  hasNoted(message: string): boolean {
    return [...this.#found.values(), ...this.#undecoded].some(({ error }) => error.message === message);
  }
}

/** Whether the event is a fault, or the end of a node. */
export const disturbs = (event: HistoryEvent): event is Extract<HistoryEvent, { type: "life" | "fault" }> =>
  (event.type === "life" && event.event === "ended") ||
  (event.type === "fault" && event.result === "done" && !isRepairName(event.fault));

const mayCut = (fault: string): boolean => !harmOfFault(fault)?.clock && harmOfFault(fault)?.disk !== "slow";

const callText = ({ error, args }: Pick<WrongResult, "error" | "args">): string =>
  `${error.in}(${args.map(argumentText).join(", ")})`;

function violationOf(
  { error, node, args, atMs }: WrongResult,
  history: readonly HistoryEvent[],
  file: string,
): Violation {
  const message = `${error.in}: ${error.message}`;
  // The history lacks the calls of the checks, such as `isLeader`.
  const end = history.find((it) => it.type === "return" && it.outcome === "unknown" && it.error === message);
  const call = callText({ error, args });
  const [rule, deed] = error.rejects
    ? ["answer-breaks-assertion", "breaks an assertion of the store file"]
    : [wrongTypeRule, "has a result of a wrong type"];
  return {
    rule,
    text: `${call} at ${node} ${deed}: ${error.message.replace(/\s+/g, " ").trim()}`,
    ...{ calls: end?.type === "return" ? [end.id] : [], watches: [], member: node, atMs, message },
    identity: error.in,
    remedy: `either the server has answered wrongly, or ${error.in} in ${file} does not handle this answer; if the answer means that the call has failed, throw an Error`,
  };
}

const textLengthMax = 40;

/** Cuts each text before it is quoted, because a report needs both quotation marks to find the end of a value. */
const argumentText = (argument: unknown): string =>
  JSON.stringify(argument, (_key, value: unknown) =>
    typeof value === "string" && value.length > textLengthMax ? `${value.slice(0, textLengthMax)}…` : value,
  ) ?? "undefined";
