/*
 * The search reaches the bugs of an ordinary service, and its correct twin holds in the same runs.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { simulatedStoreOf } from "../../../../chaos/library/simulated-store.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { root } from "../../../tidy/sources.ts";

const file = join(root, "test/planted/ts-raft/service-store.mts");
const runsMax = 6;

const storeOf = (bug: string) =>
  simulatedStoreOf(`${file}:bug=${bug}`, { kind: undefined, out: temporaryFolder(), isLight: true });

const isOf = (kind: string) => (plan: Plan) => plan.features?.[0] === `rounds/${kind}`;
const splitsLetters = (plan: Plan): boolean =>
  plan.hazards?.includes("shortReads") === true && JSON.stringify(plan.clients).includes("wide1000");

test.for<[string, string, (plan: Plan) => boolean, RegExp]>([
  ["repeat", "none", isOf("storms"), /linearizable/],
  ["twice,calls=put", "none,calls=put", isOf("brokenConnections"), /linearizable/],
  ["torn", "none", isOf("restarts"), /durable.*is lost/],
  ["clock", "skew", isOf("eachFault"), /progress/],
  ["chunks", "none", splitsLetters, /wide1000, damaged after/],
])("a few runs find the bug %s, and the mode %s holds", async ([bug, twin, isAimed, text]) => {
  const [broken, correct] = [await storeOf(bug), await storeOf(twin)];
  for (let [seed, runs] = [1, 0]; runs < runsMax && seed < 200; seed++) {
    const plan = broken.planOf(broken.searched, seed);
    if (!isAimed(plan)) continue;
    runs++;
    const violated = (await broken.run(plan)).checks.filter(({ verdict }) => verdict === "violated");
    if (violated.length === 0) continue;
    expect(violated.map(({ name, detail }) => `${name}: ${detail}`).join()).toMatch(text);
    expect((await correct.run(correct.planOf(correct.searched, seed))).verdict).toBe("holds");
    return;
  }
  expect.fail(`${runsMax} runs have missed it`);
});

test("a server that refuses letters outside ASCII holds, and the result says that it got none", async () => {
  const { planOf, searched, run, failedBaseline } = await storeOf("ascii");
  const { verdict, untested } = await run(planOf(searched, 1));
  expect([failedBaseline, verdict]).toEqual([undefined, "holds"]);
  expect(untested).toContainEqual(expect.objectContaining({ name: "utf8" }));
});
