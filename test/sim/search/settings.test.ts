/*
 * The search varies the settings of members in its cheap scopes, and checks each run against its settings.
 */
import { expect, test } from "vitest";
import { type MemberConfig, memberConfigFields } from "../../../core/index.ts";
import { builtInScenario } from "../../../reports/load/built-in.ts";
import { checksOfSettings } from "../../../scenarios/check/of-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { generateSetup } from "../../../sim/scopes/raft/generate/setup.ts";
import { settingValues } from "../../../sim/scopes/server/plan.ts";
import { smallLimits } from "../../../sim/scopes/store/plan.ts";

test("each setting of a member is varied by a small scope", () => {
  const ofRaft = Array.from({ length: 200 }, (_, seed) => generateSetup(new SimRandom(seed)).config);
  const varied = new Set([...ofRaft, settingValues, smallLimits].flatMap(Object.keys));
  expect(Object.keys(memberConfigFields).filter((field) => !varied.has(field))).toEqual([]);
});

test.each<[Partial<MemberConfig>, string[]]>([
  [{}, []],
  [{ autoCompactionRevisions: 5 }, ["retention"]],
  [{ autoCompactionPeriodMs: 500, compactHashCheckMs: 300 }, ["retention", "corruption"]],
])("a cluster with the settings %o also gets the checks %o", (config, checks) => {
  const plan = planOf(builtInScenario("steady"), 1);
  const members = plan.members.map((member) => ({ ...member, config, clockDriftPpm: 0 }));
  expect(checksOfSettings({ ...plan, members })).toEqual(checks);
});
