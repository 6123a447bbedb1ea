/*
 * The check `members-stay-up`. Each end of a process is a violation, or has one of the excuses in ../process-exit.ts.
 */
import type { Violation } from "../../check/verdict.ts";
import { crashViolation } from "../logs/crash-log.ts";
import { stayUpCheck } from "../process-ends.ts";
import { type ExitReason, isCrash } from "../process-exit.ts";
import { conclusionOf } from "./conclusion.ts";
import type { NodeCheck } from "./row.ts";

/** The check `shutdowns` judges the ends after SIGTERM. */
export const crashes: NodeCheck<"machines"> = {
  name: stayUpCheck,
  meaning: "No member ends by itself, for example with a panic.",
  needs: ["machines"],
  begin({ names }) {
    const violations: Violation[] = [];
    const evidence = "no member's process ended by itself";
    return {
      note(event) {
        if (event.type !== "ended" || event.end.wasAsked || !isCrash(event.end.reason)) return;
        const { node, end, atMs: endedAtMs } = event;
        violations.push({ ...crashViolation(node, { ...end, endedAtMs }, end.log), ...lateness[end.reason] });
      },
      conclude: () => conclusionOf({ violations, judged: names.length, evidence, lack: "the run has no node" }),
    };
  },
};

const lateness: { readonly [Reason in ExitReason]?: Pick<Violation, "isLate" | "followsDiskError"> } = {
  slowExit: { followsDiskError: true, isLate: true },
  lateExit: { followsDiskError: true },
};
