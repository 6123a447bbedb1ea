/*
 * The usual name of what a broken rule means, such as "stale read" or "lost write". The names of rules are constants
 * of JSON output and of known failures, and many of them name a test instead of its meaning.
 */
import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";

const rulesByName: { readonly [name: string]: readonly string[] } = {
  "stale read": ["stale-read", "set-stale", "read-of-deposed-leader"],
  "read without a quorum": ["read-not-confirmed", "answer-without-quorum"],
  "read that goes back in time": ["serializable-back"],
  "read from the future": ["seen-too-early", "serializable-future"],
  "read of uncommitted data": ["read-beyond-commit"],
  "lost write": ["lost-write", "set-lost", "acknowledged-entry-dropped", "leader-incomplete"],
  "phantom write": ["revision-without-author", "set-unexpected"],
  "duplicate write": ["set-duplicate", "committed-twice"],
  "revision used twice": ["revision-claimed-twice"],
  "revision that goes back in time": ["real-time"],
  "wrong answer": ["serializable-state"],
  "wrong revision": ["revision-before-start"],
  "version used twice": ["version-claimed-twice"],
  "no linearizable order": ["no-order"],
  "missed event": ["watch-gap", "watch-incomplete"],
  "duplicate event": ["watch-repeat"],
  "events out of order": ["watch-order"],
  "split revision": ["watch-split"],
  "phantom event": ["watch-ghost", "watch-future", "watch-range", "watch-after-end", "watch-after-cancel"],
  "wrong event": ["watch-content", "watch-filter"],
  "event from before the watch": ["watch-before-start", "watch-before-created"],
  "wrong progress notification": ["watch-after-progress", "watch-progress-back", "watch-progress-early"],
  "wrong previous value": ["watch-previous"],
  "stalled watch": ["watch-behind", "watch-unanswered", "watch-waits"],
  "early lease expiry": ["lease-early", "lease-ends-early"],
  "late lease expiry": ["lease-late", "lease-ends-late"],
  "wrong time to live": ["lease-time-left"],
  "two lock holders": ["two-holders"],
  "unauthorized access": ["allowed-without-right", "token-outlives-password"],
  "authorized call refused": ["refused-with-right"],
  "diverged replicas": ["replica-hash", "hashes-differ", "revision-differs", "state-differs", "users-differ"],
  "diverged logs": ["logs-differ", "committed-differs"],
  "split brain": ["two-leaders"],
  "double vote": ["voted-twice"],
  "no progress after healing": ["no-progress", "final-read-missing", "replica-behind"],
  "crash of a member": ["member-stopped", "member-refused-to-start", "exception"],
  "failed assertion": ["assertion"],
  "history compacted too early": ["retention-broken"],
  nondeterminism: ["runs-differ"],
  "error of the program": ["program"],
  "failed assertion of the program": ["AssertionError"],
  "failed command": ["CommandFailed"],
};

const names = new Map(Object.entries(rulesByName).flatMap(([name, rules]) => rules.map((rule) => [rule, name])));

/** A rule without a usual name is its own words: `vote-not-durable` becomes "vote not durable". */
export function nameOfViolation({ rule, calls }: Violation, history: readonly HistoryEvent[]): string {
  const late = history.findLast((event) => event.type === "call" && calls.includes(event.id));
  const isRead = late?.type === "call" && late.operation.op === "range";
  if (isRead && (rule === "real-time" || rule === "seen-too-early")) return "stale read";
  return names.get(rule) ?? rule.replaceAll("-", " ");
}
