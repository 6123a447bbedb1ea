/*
 * A member may grant a lease more time than was requested. It must then keep the time that it has answered.
 */
import { expect, test } from "vitest";
import type { scopes } from "../../sim/scopes/scopes.ts";
import type { Replacement } from "./command/code-change.ts";
import { readBugs } from "./command/planted-bugs.ts";
import { loadSources } from "./load-sources.ts";

const inProposal = (change: string): Replacement => ({
  path: "core/server/requests/request-handler.ts",
  find: 'return { type: "leaseGrant", leaseId, ttlSeconds };',
  replacement: `return { type: "leaseGrant", leaseId, ttlSeconds: ttlSeconds ${change} };`,
});
const moreWhenApplied: Replacement = {
  path: "core/lease/lessor.ts",
  find: "const lease = newLease(leaseId, Math.max(ttlSeconds, 1), 0);",
  replacement: "const lease = newLease(leaseId, Math.max(ttlSeconds, 1) + 1, 0);",
};
const moreOnlyInAnswer: Replacement = {
  path: "core/lease/lessor.ts",
  find: "return { ok: true, ttlSeconds: lease.ttlSeconds };",
  replacement: "return { ok: true, ttlSeconds: lease.ttlSeconds + 1 };",
};

/** Returns the rule that the first failing seed breaks. */
function brokenRule(name: "server" | "store", replacement: Replacement): string | undefined {
  const [bug] = readBugs();
  if (bug === undefined) throw new Error("the checkout has no planted bugs");
  const change = { about: "", replacements: [replacement] };
  const scope = loadSources<{ scopes: typeof scopes }>("sim/scopes/scopes.ts", { ...bug, change }, {}).scopes[name];
  for (let seed = 1; seed <= 8; seed++) {
    const { checks } = scope.run(scope.generate({ scenario: name, seed }));
    const [violation] = checks.flatMap(({ violations }) => violations);
    if (violation !== undefined) return violation.rule;
  }
  return undefined;
}

test.each([
  ["server", "proposes more than was requested", inProposal("+ 1"), undefined],
  ["server", "adds time when it applies the grant", moreWhenApplied, undefined],
  ["store", "adds time when it applies the grant", moreWhenApplied, undefined],
  ["server", "grants less than was requested", inProposal("- 1"), "wrong-reply"],
  ["server", "grants less than it answers", moreOnlyInAnswer, "wrong-reply"],
  ["store", "grants less than it answers", moreOnlyInAnswer, "wrong-answer"],
] as const)("the scope %s and a member that %s", (name, _what, replacement, rule) => {
  expect(brokenRule(name, replacement)).toBe(rule);
});
