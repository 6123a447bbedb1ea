/*
 * A suite that runs in the container of a service, as with `faultline test --in`.
 */
import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { violationOf } from "../../../../reports/explain/explanation.ts";
import type { PlannedCommands, PointFaultKind } from "../../../../scenarios/plan/folder-plan.ts";
import { withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { interruptions } from "../../../../scenarios/targets/folder/suite/excuses.ts";
import { guestScope, runOnGuests } from "../../../../sim/targets/scope.ts";
import { whyNoImages } from "../../../kit/images.ts";
import { whyNotNative } from "../../linux/native.ts";
import { composeFolder, sh, writtenPlanOf } from "./single-runs.ts";

const serve = "trap exit TERM; httpd -f -h /tmp & wait";
const fetchPage = "wget -qO- http://127.0.0.1/page";

/** The fault hits the server at its first reply, or a second after the start of the tests. */
async function runWith(
  server: string,
  tests: string,
  by: PointFaultKind,
  when: "reply" | "idle",
  changes: Partial<PlannedCommands> = {},
) {
  const files = { "opt/antithesis/test/v1/main/singleton_driver_a": `#!/bin/sh\necho ok >/tmp/page; ${tests}\n` };
  const folder = composeFolder({ web: { ...sh(server), expose: ["80"] } }, {}, files);
  const fault = { by, node: "web", point: 2, ...(when === "idle" && { atUs: 7_000_000 }) };
  const plan = await writtenPlanOf(`${folder}:driver=suite,disks=none`, [fault]);
  const { result } = await runOnGuests(withCommands(plan, changes));
  const end = result.history.find((it) => it.type === "program" && it.kind === "exited");
  assert(end?.type === "program");
  return { result, end, excuses: Object.keys(result.excused ?? {}) };
}

const lack = whyNotNative() ?? whyNoImages();
describe.skipIf(lack)(`a suite in the container of a service${lack ? ` (${lack})` : ""}`, () => {
  test.each([
    ["kill", "reply"],
    ["shutDown", "idle"],
    ["pause", "reply"],
  ] as const)("goes on during a %s, and reaches the server again", async (by, when) => {
    const tests = `sleep 1.5; timeout 1 ${fetchPage} || echo missed; sleep 12; ${fetchPage}`;
    const { result, excuses } = await runWith(serve, tests, by, when);
    expect([result.verdict, excuses]).toEqual(["holds", []]);
    expect(result.logLines?.map(({ text }) => text)).toContain("missed");
  });

  test("sees a wrong answer of the restarted server, and has its own lane in the report", async () => {
    const tests = `${fetchPage}; sleep 3; ${fetchPage} || { echo not ok 1 page; exit 1; }`;
    const { result } = await runWith(`rm -f /tmp/page; ${serve}`, tests, "kill", "idle");
    expect(violationOf(result)?.name).toBe("the test page fails after a kill at web");
    const { story } = await guestScope.explain(result.plan);
    expect(story?.map(({ text }) => text).join("\n")).toMatch(/test to web: GET \/page.*404/);
  });

  test.each([
    ["it only looks at the processes", serve, "kill", {}, "exit code 1"],
    ["the restart must empty a tmpfs", `mkdir /dev/shm/lock || exit 1; ${serve}`, "kill", {}, "killed"],
    ["the machine loses power", serve, "powerLoss", {}, "killed"],
    ["its plan is of an earlier release", serve, "kill", { sparesSuite: false }, "killed"],
  ] as const)("is excused if %s", async (_, server, by, changes, ending) => {
    const { result, end, excuses } = await runWith(server, `${fetchPage}; sleep 1.5; pidof httpd`, by, "idle", changes);
    expect([result.verdict, excuses, end.text]).toEqual([
      "holds",
      [interruptions.killed],
      expect.stringContaining(ending),
    ]);
  });
});
