/*
 * Runaway nodes in drills.
 */

import { describe, expect, test } from "vitest";
import { generateDrill } from "../../../../chaos/drill/record/drill-plans.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { buildMsMax, whyNoGo } from "../../../sim/go/go.ts";
import { faultline } from "../../../worlds/checks/runs.ts";
import { restart, runaways, targetOf } from "./runaways.ts";

const lack = whyNoGo();

describe.skipIf(lack)(`a runaway node${lack ? ` (${lack})` : ""}`, { timeout: buildMsMax }, () => {
  test.each(runaways.filter(([, budget]) => budget !== "events"))(
    "ends its drill: %s",
    (flaw, budget, limit, signature) => {
      const files = { "plan.json": serialisePlan(generateDrill(restart(60_000), 1)) };
      const { status, stdout } = faultline(
        ["drill", "--plan", "plan.json", "--target", targetOf(flaw, budget, limit)],
        files,
      );
      expect([status, stdout]).toEqual([1, expect.stringContaining(`(${signature.split(":")[0]}): n1 exceeds`)]);
    },
  );
});
