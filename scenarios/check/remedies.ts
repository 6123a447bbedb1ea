/*
 * Adds to the result of a check what a user can do about its violations.
 */
import type { HistoryEvent } from "../history/history.ts";
import type { CheckResult, Violation } from "./verdict.ts";

/** Empty if it has none. The terminal shows them apart from the text, which it may shorten. */
export const remediesOf = ({ limitRemedy, remedy }: Violation): string[] => [limitRemedy ?? [], remedy ?? []].flat();

/** The detail of the result ends with the remedies of its first violation. */
export function withRemedies(check: CheckResult, advised: (violation: Violation) => Violation): CheckResult {
  const violations = check.violations.map(advised);
  const [first, ...others] = violations;
  const isAffected = [first, check.violations[0]].some((it) => it !== undefined && remediesOf(it).length > 0);
  if (first === undefined || check.verdict !== "violated" || !isAffected) return { ...check, violations };
  const more = others.length > 0 ? ` (and ${others.length} more)` : "";
  return { ...check, violations, detail: [first.text + more, ...remediesOf(first)].join("; ") };
}

/** A node that ends so soon after its start, and before any answer, has probably failed in its recovery. */
const recoveryMsMax = 5_000;

/** For a node that ends at its start, after a power loss has changed its files. No supervisor would cure that. */
export function remedyOfRecovery({ member, endedAtMs }: Violation, history: readonly HistoryEvent[]) {
  if (member === undefined || endedAtMs === undefined) return undefined;
  const ownCalls = new Set<number>();
  let [losses, startedMs] = ["", 0];
  for (const event of history) {
    if (event.type === "meta" || event.atMs > endedAtMs) continue;
    if (event.type === "fault") losses += event.losses?.[event.members.indexOf(member)] ?? "";
    if (event.type === "life" && event.member === member && event.event === "started") startedMs = event.atMs;
    if (event.type === "call" && event.member === member && losses) ownCalls.add(event.id);
    if (event.type === "return" && event.outcome === "ok" && ownCalls.has(event.id)) losses = "";
  }
  const remedies = [
    ...(/\bunsynced\b/.test(losses) ? ["sync each new file before its rename, and accept a torn end of a log"] : []),
    ...(/\bundone\b/.test(losses) ? ["sync the directory after each creation and rename"] : []),
  ];
  if (remedies.length === 0 || endedAtMs - startedMs > recoveryMsMax) return undefined;
  return `the node ${member} ends at its start, after a power loss has changed its files; ${remedies.join("; ")}`;
}
