import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { drillOne, OutputError } from "../../../chaos/drill/record/drill-plans.ts";
import { probeMachine } from "../../../chaos/drill/targets/target.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { drillPlanOf, ownTarget as target } from "./drill-plan.ts";

test("a page that its thread cannot write is an error of the output, not of Faultline", async () => {
  const [out, plan] = [temporaryFolder(), drillPlanOf([], 50, 1)];
  const options = { target, out, machine: await probeMachine(target, "proxy"), signal: new AbortController().signal };
  const { run, directory, keep } = await drillOne(plan, options);
  mkdirSync(join(directory, "report.html"));
  await expect(keep(run)).rejects.toThrow(OutputError);
});
