/*
 * The check `shutdowns`. No process may crash after SIGTERM. Only the fault `shutDown` also demands a timely end without
 * an error.
 */

import type { Violation } from "../../check/verdict.ts";
import type { Outcome } from "../faults/fault-effect.ts";
import { crashViolation } from "../logs/crash-log.ts";
import { conclusionOf, notTested } from "./conclusion.ts";
import { CrashedProcesses, mayBeAllowed } from "./crashes.ts";
import type { NodeCheck } from "./row.ts";

const hiddenEnd = (node: string): string =>
  `the command of ${node} did not wait for its children after SIGTERM, so the drill has not seen how they ended; start the server with exec, or use faultline sim`;

/** It judges each end after SIGTERM. */
export const shutdowns: NodeCheck<"machines"> = {
  name: "shutdowns",
  meaning:
    "No node crashes after SIGTERM. If the fault has a time limit, the node also ends in time and without an error.",
  needs: ["machines"],
  isOfServer: true,
  alwaysFindsBugs: true,
  begin({ outcomes, excepts, boundMs }) {
    const isExcepted = excepts("shutdowns");
    const crashed = new CrashedProcesses({ outcomes, boundMs }, (end) => isExcepted && mayBeAllowed(end));
    let ends = 0;
    let wrapped: string | undefined;
    return {
      note(event) {
        if (event.type !== "ended" || !event.end.wasAsked) return;
        if (!event.end.isChild) ends += 1;
        if (event.end.isOfWrapper) wrapped ??= event.node;
        crashed.note(event);
      },
      conclude() {
        const orderly = outcomes().filter(({ fault, result }) => fault.fault === "shutDown" && result.skipped !== true);
        const violations = [...crashed.violations, ...(isExcepted ? [] : orderly.flatMap(disordersOf))];
        if (violations.length === 0 && wrapped !== undefined)
          return { ...notTested(hiddenEnd(wrapped)), ...crashed.others };
        const conclusion = conclusionOf({
          violations,
          judged: Math.max(ends, orderly.length),
          evidence:
            orderly.length > 0
              ? "each member that was shut down ended in time and in order"
              : "no member crashed after SIGTERM",
          lack: "no node ended after SIGTERM; a node that has to be killed at its time limit does not count",
        });
        return { ...conclusion, ...crashed.others };
      },
    };
  },
};

/** Returns the violation of a node that has answered the fault `shutDown` with an error, or too late. */
export function disordersOf({ result: { brokenRule: rule, members, detail, end }, atMs }: Outcome): Violation[] {
  return members.flatMap((member) => {
    if (end !== undefined)
      return end.reason === "errorAtStop" ? crashViolation(member, { ...end, endedAtMs: atMs }, end.log) : [];
    return rule === undefined
      ? []
      : { rule, text: `${member} did not end in order: ${detail}`, calls: [], watches: [] };
  });
}
