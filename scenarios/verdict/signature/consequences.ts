/*
 * Decides whether a violation only follows from wrong stored data or from a crash. It then has no cause of its own, and
 * the excuse of its origin covers it. So each rule here needs evidence that ties the two together.
 */
import { refusals } from "../../../core/index.ts";
import type { Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import type { StoreOnset } from "./circumstances.ts";
import type { CheckedRun } from "./store-findings.ts";

/** These do not depend on the stored keys, so no other violation explains them. */
export const independentRules = [
  ...["watch-progress-back", "watch-progress-early", "watch-before-start", "watch-before-created"],
  ...["watch-range", "watch-filter", "watch-after-end", "watch-after-cancel"],
  ...["allowed-without-right", "login-accepted", "served-without-quorum", "shutdown-error"],
];

export class Consequences {
  readonly #history: readonly HistoryEvent[];
  readonly #damages: readonly StoreOnset[];
  /** The members have different data at the end, so the damage never ended. */
  readonly #hasDiverged: boolean;
  /** The members have noticed the damage, and refuse calls. */
  readonly #hasAlarm: boolean;
  /** The members that had crashed, and were down while the cluster had to serve again. */
  readonly #down: ReadonlySet<string | undefined>;
  readonly #crashes: readonly Violation[];

  /** @param damages the violations that prove wrong stored data */
  constructor({ history, checks }: CheckedRun, damages: readonly StoreOnset[]) {
    this.#history = history;
    this.#damages = damages;
    this.#hasDiverged = damages.some(({ violation }) => violation.rule === "replica-hash");
    this.#hasAlarm = damages.length > 0 && history.some(showsCorruption);
    const crashes = checks.find(({ name }) => name === "members-stay-up")?.violations ?? [];
    this.#crashes = crashes;
    this.#down = new Set(
      crashes.filter((crash) => !crash.isOfChild && isDownAfterHealing(history, crash)).map(({ member }) => member),
    );
  }

  includes(check: string, violation: Violation): boolean {
    if (independentRules.includes(violation.rule)) return false;
    return this.#followsDamage(check, violation) || this.#followsCrash(check, violation);
  }

  #followsDamage(check: string, { rule, revision = 0, calls, message }: Violation): boolean {
    const lasts = this.#hasDiverged;
    switch (check) {
      case "watch":
        return this.#damages.some(
          (it) => it.hasCalls && it.rightBelowRevision <= revision && (lasts || revision <= it.highestRevision),
        );
      case "serializable":
      case "leases":
      case "locks":
        return (
          (lasts && rule === "serializable-state") || this.#damages.some((it) => it.hasCalls && it.meets(calls, lasts))
        );
      case "exercises":
        return this.#hasAlarm || (lasts && rule.endsWith("-differs"));
      case "final-reads":
        return this.#hasAlarm || (this.#damages.length > 0 && message === refusals.futureRevision.text);
      case "progress":
        return this.#hasAlarm;
      default:
        // All other checks do not depend on the stored data.
        return false;
    }
  }

  #followsCrash(check: string, { rule, member, identity = "" }: Violation): boolean {
    // The member has logged the panic that then ended it.
    if (rule === "survived-panic")
      return identity !== "" && this.#crashes.some((it) => it.identity?.includes(identity));
    if (this.#down.size === 0) return false;
    // A story calls every member. Only its wrong answers do not depend on that.
    if (check === "exercises") return rule === "call-fails-when-healed";
    const size = this.#history.find((event) => event.type === "meta")?.members.length ?? 0;
    const lacksQuorum = 2 * this.#down.size >= size;
    // `healCore` repairs only a quorum, so progress needs each of its members.
    if (check === "progress")
      return lacksQuorum || this.#history.some((it) => it.type === "fault" && it.fault === "healCore");
    return (check === "final-reads" || rule === "watch-behind") && (lacksQuorum || this.#down.has(member));
  }
}

const showsCorruption = (event: HistoryEvent): boolean =>
  event.type === "alarms"
    ? event.alarms.some(({ alarm }) => alarm === "corrupt")
    : event.type === "return" && event.outcome !== "ok" && event.error === refusals.corrupt.text;

/** False for a member that crashed during the faults, was started again, and ran until the end. */
function isDownAfterHealing(history: readonly HistoryEvent[], { member, endedAtMs = 0 }: Violation): boolean {
  const healing = history.find((event) => event.type === "phase" && event.phase === "liveness");
  const last = history.findLast((event) => event.type === "life" && event.member === member);
  const runsAgain = last?.type === "life" && last.event === "started" && last.atMs > endedAtMs;
  return !runsAgain || (healing?.type === "phase" && endedAtMs >= healing.atMs);
}

/** These rules break when a watch goes on from a wrong position. */
const positionRules = [
  "watch-repeat",
  "watch-order",
  "watch-split",
  "watch-after-progress",
  "watch-header",
  "watch-behind",
];

/** Whether a watch's violation only continues an earlier one of the same watch. A further gap or a wrong event does not. */
export const continuesWatch = (later: Violation, earlier: Violation): boolean =>
  later.watches[0] === earlier.watches[0] &&
  earlier.rule !== "watch-progress-early" &&
  !independentRules.includes(later.rule) &&
  (positionRules.includes(later.rule) || later.revision === earlier.revision);
