/*
 * Each end of a simulated process is a violation or has an excuse, also after SIGTERM and after the plan. A node
 * that never becomes quiet is a violation too.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { scenario } from "../../../../scenarios/search/authoring/define-scenario.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";

const shutDown = [at(300).shutDown("n1", { withinMs: 500 }), at(400).restart("n1")];
const failedSync = [at(300).failSync("n1", { persistent: false })];
const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test.each([
    ["nil-at-sigterm", shutDown, [/^shutdown-error: .*nil pointer/]],
    ["error-at-sigterm", shutDown, []],
    ["error-at-sigterm,stopMs=15000", shutDown, [/^shutdown-error: .*closed network connection/]],
    ["log-file,stopMs=15000", shutDown, [/^shutdown-error: .*the index is stale/]],
    ["nil-at-disconnect", [], [/^members-stay-up: .*nil pointer/]],
    ["drains", failedSync, [/^members-stay-up: .*only within 5000 ms.*raise limits.stopMs/]],
    ["drains,stopMs=15000", failedSync, []],
  ])("the server %s", async (server, faults, expected) => {
    const target = await guestOfTarget(`${join(import.meta.dirname, "tiny-store/tiny.mjs")}:server=${server}`);
    const given = scenario({ name: "end", cluster: { voters: 1 }, faults, durationMs: 1_000 });
    const { checks, verdict } = await guestScope.run(subjectOf(target ?? expect.unreachable()).planOf(given, 1));
    const texts = checks.flatMap(({ violations }) =>
      violations.map(({ rule, text, limitRemedy }) => `${rule}: ${text}; ${limitRemedy}`),
    );
    expect(texts.sort()).toEqual(expected.map((text) => expect.stringMatching(text)));
    expect(verdict).toBe(expected.length === 0 ? "holds" : "violated");
  });

  test.each([
    ["loops", "violated", /^n1 stays busy.*it repeats: sending the snapshot at/],
    ["reports", "holds", /as quiet as before/],
  ])("the audits of the server %s", async (server, verdict, detail) => {
    const target = await guestOfTarget(`${join(import.meta.dirname, "tiny-store/tiny.mjs")}:server=${server}`);
    const given = scenario({ name: "audits", cluster: { voters: 1 }, faults: shutDown, durationMs: 1_500 });
    const plan = subjectOf(target ?? expect.unreachable()).planOf(given, 1);
    const run = await guestScope.run({ ...plan, audits: ["majority", "restarts", "idle"] });
    expect(run.verdict).toBe(verdict);
    expect(run.checks.filter(({ name }) => ["majority", "restarts", "idle"].includes(name))).toMatchObject([
      { verdict: "holds", judged: 1 },
      { verdict: "holds", judged: 1 },
      { verdict, detail: expect.stringMatching(detail) },
    ]);
  });
});
