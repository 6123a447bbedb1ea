/*
 * The check `members-stay-up`. Each end of a process is a violation, or has one of the excuses in ../process-exit.ts.
 */

import { cutText } from "../../../core/text.ts";
import type { Violation } from "../../check/verdict.ts";
import { identityOf } from "../../history/logs/identity.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { NodeEvent } from "../events.ts";
import { calmSinceMs, evidenceOf } from "../excuses/evidence.ts";
import { byDisk, type Ruling, rulingOn } from "../excuses/excuse.ts";
import { Ledger } from "../excuses/ledger.ts";
import { isSuccess, statusText } from "../exit.ts";
import { crashViolation, endingEntryIn, reasonsOfEnd } from "../logs/crash-log.ts";
import { type End, stayUpCheck } from "../process-ends.ts";
import { type ExitReason, hasEndedByBug, hasGivenUp, isCrash, showsBug } from "../process-exit.ts";
import { sleep } from "../work.ts";
import { type Conclusion, conclusionOf } from "./conclusion.ts";
import type { CheckedRun, NodeCheck } from "./row.ts";

/** The part of the check that a store file excepts if its nodes expect a supervisor. */
export const exitsPart = "exits";

/** The check `shutdowns` judges the ends after SIGTERM. */
export const crashes: NodeCheck<"machines"> = {
  name: stayUpCheck,
  meaning: "No process of a node crashes, and no node ends unless a fault gives it a reason.",
  needs: ["machines"],
  parts: {
    [exitsPart]: "No node gives up with an exit code or an ordinary exception, and so none needs a supervisor.",
  },
  alwaysFindsBugs: true,
  begin({ names, outcomes, excepts, boundMs, later }) {
    const crashed = new CrashedProcesses({ outcomes, boundMs }, (end) => isAllowedExit(end, excepts));
    const evidence = "no process ended by itself";
    return {
      note(event) {
        if (event.type === "ended" && !event.end.wasAsked) crashed.note(event);
      },
      // Most plans end too soon after their last fault to show a loop of exits.
      *afterPlan() {
        while (crashed.takeSuspicion()) yield* sleep(later, staysUpMs);
      },
      conclude: () => ({
        ...conclusionOf({
          violations: crashed.violations,
          judged: names.length,
          evidence,
          lack: "the run has no node",
        }),
        ...crashed.others,
      }),
    };
  },
};

const handledSignal =
  /\b(?:got|caught|received|fatal|by) (?:signal:? 11|(?:signal:? )?SIG(?:SEGV|BUS|ILL|FPE))\b|segmentation fault|\bSIG(?:SEGV|BUS|ILL|FPE) \(@?0x/i;

/** No store file allows a runtime error. If a crash handler exits, a drill learns of the signal only from the log. */
export const mayBeAllowed = (end: End): boolean =>
  !hasEndedByBug(end) && (end.calls !== undefined || !end.log.some((line) => handledSignal.test(line)));

/** Whether the store file allows this end without SIGTERM. Excepting the whole check also allows panics and aborts. */
export function isAllowedExit(end: End, excepts: CheckedRun["excepts"]): boolean {
  if (excepts(stayUpCheck)) return mayBeAllowed(end);
  return excepts(exitsPart) && !end.isChild && end.status.type !== "signal" && mayBeAllowed(end) && hasGivenUp(end);
}

/** What a drill cannot see of the processes of a store's node. */
export const gapsInRealTime: readonly Untested[] = [
  {
    name: "child processes",
    reason: "a drill sees the crash of a child only if the log shows it; faultline sim sees each end",
  },
  {
    name: "places of crashes",
    reason:
      "a drill gets no stack with a signal such as SIGSEGV, and misses the signal if a crash handler exits or aborts; faultline sim sees both",
  },
  {
    name: "log files",
    reason:
      "a drill can miss what a process writes just after it redirects its standard error; a store file can name that file in logs",
  },
].map((gap) => ({ kind: "check", ...gap, isLasting: true, isRoutine: true }));

/** A node that exits more often without a new fault does not recover by its restarts. */
const calmExitsMax = 3;
/** A node that runs for so long has recovered. */
const staysUpMs = 10_000;

type Ended = Omit<Extract<NodeEvent, { type: "ended" }>, "type">;

/** Keeps one violation for each process that has crashed, also if wrappers pass its end on. */
export class CrashedProcesses {
  readonly #crashes: { processId: number | undefined; readonly violation: Violation }[] = [];
  readonly #ledger = new Ledger();
  /** By node: its last end, if that was of a child. A wrapper may pass it on. */
  readonly #lastChildren = new Map<string, End | undefined>();
  /** By node: its allowed exits with an error since the end of the last fault. */
  readonly #calmExits = new Map<string, { readonly sinceMs: number; readonly count: number }>();
  readonly #looping = new Set<string>();
  #isSuspicious = false;
  readonly #run: Pick<CheckedRun, "outcomes" | "boundMs">;
  readonly #isAllowed: (end: End) => boolean;

  constructor(run: Pick<CheckedRun, "outcomes" | "boundMs">, isAllowed: (end: End) => boolean) {
    this.#run = run;
    this.#isAllowed = isAllowed;
  }

  note(event: Ended): void {
    const { reason, processId } = event.end;
    if (!isCrash(reason) || this.#isAllowed(event.end)) this.#noteOther(event);
    else this.#noteCrash(event, processId);
    if (event.end.isChild || event.end.wasAsked) return;
    // The node has ended with this process, and the next start of a container uses the same ids.
    for (const crash of this.#crashes) if (crash.violation.member === event.node) crash.processId = undefined;
  }

  #noteCrash(event: Ended, processId: number | undefined): void {
    const earlier = this.#crashes.findIndex((it) => it.violation.member === event.node && it.processId === processId);
    if (processId !== undefined && earlier >= 0) this.#crashes.splice(earlier, 1);
    this.#crashes.push({ processId, violation: violationOfCrash(event) });
  }

  /** Whether a node has been restarted since the last call, after an exit that may be part of a loop. */
  takeSuspicion(): boolean {
    const isSuspicious = this.#isSuspicious;
    this.#isSuspicious = false;
    return isSuspicious;
  }

  get violations(): readonly Violation[] {
    return this.#crashes.map(({ violation }) => violation);
  }

  /** The errors that are no violations. */
  get others(): Pick<Conclusion, "gaps" | "excused"> {
    const { gaps, excused } = this.#ledger;
    return { gaps, excused };
  }

  #noteAllowed({ node, end, atMs }: Ended): void {
    // This is how a task of a folder ends.
    if (isSuccess(end.status) && !this.#isAllowed(end)) return;
    const logged = reasonsOfEnd(end, end.log)[0]?.message;
    const error = { source: node, message: logged ?? statusText(end.status) };
    const by = logged === undefined ? "allowed exit" : `allowed exit "${cutText(identityOf(logged), 80)}"`;
    this.#ledger.admits({ type: "excused", by }, error);
    // A folder has its own limit for the ends of a service.
    if (end.isChild || end.wasAsked || isSuccess(end.status) || !this.#isAllowed(end)) return;
    const sinceMs = calmSinceMs(this.#run.outcomes());
    const earlier = this.#calmExits.get(node);
    if (sinceMs > atMs || this.#looping.has(node)) return;
    const count = earlier?.sinceMs === sinceMs ? earlier.count + 1 : 1;
    this.#calmExits.set(node, { sinceMs, count });
    this.#isSuspicious ||= end.reason === "supervised";
    if (count <= calmExitsMax) return;
    const doubt = "the node keeps exiting although no fault is in progress";
    this.#ledger.admits({ type: "unproven", doubt }, error);
    if (atMs - sinceMs <= this.#run.boundMs) return;
    this.#looping.add(node);
    // The faults have not caused a loop that began before them.
    if (sinceMs === -Infinity) return;
    const violation = crashViolation(node, { ...end, endedAtMs: atMs }, end.log);
    this.#crashes.push({ processId: undefined, violation: { ...violation, text: `${violation.text}; ${doubt}` } });
  }

  #noteOther({ node, end, atMs }: Ended): void {
    const { reason, processId, isChild, isTool, calls, log, status } = end;
    const last = this.#lastChildren.get(node);
    this.#lastChildren.set(node, isChild ? end : undefined);
    if (last?.reason === reason && last.processId === processId) return;
    if (isCrash(reason) || reason === "supervised") this.#noteAllowed({ node, end, atMs });
    const ruling = rulings[reason];
    if (ruling !== undefined) this.#ledger.admits(ruling, { source: node, message: statusText(status) });
    if (reason !== "errorAtStop" && (reason !== "childEnd" || isTool || isSuccess(status))) return;
    const exception = endingEntryIn(log)?.exception;
    // The check `member-logs` gets the other exceptions of a child.
    if (exception === undefined || exception.ends === "unknown" || (isChild && exception.ends !== "processOrNothing"))
      return;
    const evidence = evidenceOf({ node, atMs, calls }, this.#run.outcomes());
    this.#ledger.admits(rulingOn({ exception }, evidence), { source: node, message: exception.message });
  }
}

const rulings: { readonly [Reason in ExitReason]?: Ruling } = {
  disk: byDisk,
  damage: { type: "excused", by: "damaged files" },
  staleSnapshot: { type: "excused", by: "stale snapshot" },
  failpoint: { type: "excused", by: "failpoint" },
  skippedTime: { type: "excused", by: "skipped time" },
  prematureJoin: { type: "excused", by: "early join" },
};

/** The violation of an end without an excuse. */
export const violationOfCrash = ({ node, end, atMs: endedAtMs }: Ended): Violation => ({
  ...crashViolation(node, { ...end, endedAtMs }, end.log),
  ...lateness[end.reason],
  ...(showsBug(end) && { showsBug: true }),
  ...(end.reason === "crash" &&
    !end.wasAsked &&
    isAllowedExit(end, (name) => name === exitsPart) && { hasGivenUp: true }),
  ...(end.isChild && { isOfChild: true }),
});

const lateness: { readonly [Reason in ExitReason]?: Pick<Violation, "isLate" | "followsDiskError"> } = {
  slowExit: { followsDiskError: true, isLate: true },
  lateExit: { followsDiskError: true },
};
