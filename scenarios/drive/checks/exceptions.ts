/*
 * The check `member-logs`: the errors that a node logs while it goes on.
 */
import type { Violation } from "../../check/verdict.ts";
import type { Untested } from "../../findings/untested.ts";
import { identityOf } from "../../log/identity.ts";
import { diskError } from "../assertions.ts";
import type { NodeEvent } from "../events.ts";
import { identityOfEnd, logMessageOf, shortened, stackFrom } from "../logs/crash-log.ts";
import { conclusionOf } from "./conclusion.ts";
import type { NodeCheck } from "./row.ts";

type Exception = Extract<NodeEvent, { type: "exception" }>;

/** Each node keeps its first violation of a kind. */
export const exceptions: NodeCheck<"logs"> = {
  name: "member-logs",
  meaning: "No member logs an error that no client sees, such as a survived panic or a loss of state.",
  needs: ["logs"],
  isOfServer: true,
  begin({ names }) {
    const violations = new Map<string, Violation>();
    const setAside = new Set<string>();
    const keep = (violation: Violation): void => {
      const key = `${violation.member} ${violation.rule} ${violation.identity}`;
      if (!violations.has(key)) violations.set(key, violation);
    };
    return {
      note(event) {
        if (event.type === "alarm") keep(event.violation);
        if (event.type !== "exception") return;
        if (isOfBrokenDisk(event)) setAside.add(identityOf(event.entry.message));
        else keep(violationOf(event));
      },
      conclude: () => ({
        ...conclusionOf({
          violations: [...violations.values()],
          judged: names.length,
          evidence: "no member logged a panic or another error that clients cannot see",
          lack: "the run has no node",
        }),
        gaps: [...setAside].map(gapOf),
      }),
    };
  },
};

const isOfBrokenDisk = ({ entry, hasDiskFailed }: Exception): boolean =>
  hasDiskFailed === true && !entry.isRuntimeError && diskError.test(entry.message);

const gapOf = (words: string): Untested => ({
  kind: "check",
  name: `panic: ${words}`,
  reason: "a node recovered from this panic, which only reports the error of a disk that a fault has broken",
});

function violationOf({ node, entry: panic, atMs }: Exception): Violation {
  const stack = stackFrom(panic.lines);
  const when = atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`;
  return {
    rule: "survived-panic",
    text: `${node} recovered from a panic${when}${panic.function ? ` in ${panic.function}` : ""}: ${shortened(panic.message)}`,
    calls: [],
    watches: [],
    member: node,
    message: logMessageOf(panic.lines[0] ?? "").slice(0, 400),
    ...identityOfEnd({ reason: panic, others: [] }),
    ...(atMs !== undefined && { atMs }),
    ...(stack && { stack }),
  };
}
