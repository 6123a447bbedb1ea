/*
 * Runs the workflow of `init --ci` as GitHub would: each job in a fresh clone, with the commands as they are written. The
 * subject is the example of `init --core`, whose runs are the shortest. The tests build on each other.
 */
import assert from "node:assert";
import { cpSync, globSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import type { UserProject } from "./user-project.ts";

interface Workflow {
  readonly on: object;
  readonly env: object;
  readonly jobs: { readonly test: { readonly steps: readonly Step[] } };
}

interface Step {
  readonly if?: string;
  readonly run?: string;
  readonly with?: { readonly path?: string };
}

export function describePipeline(newProject: () => Promise<UserProject>, setUpMsMax: number): void {
  let project: UserProject;
  beforeAll(async () => {
    project = await newProject();
    project.write(".gitignore", "node_modules\nreports\n");
    await project.run(
      "npm install -D vitest",
      "npx faultline init --core paxos",
      "npx faultline init --ci paxos/messages.ts",
    );
  }, setUpMsMax);

  test("a night searches with the seeds of its number, and keeps the report and the plan of its failure", async () => {
    const { checkout, commands, artifact } = await jobOf(project, "schedule", 7);
    const [install = "", search = ""] = commands;
    expect(commands).toHaveLength(2);
    expect(await checkout.run(install, failing(search))).toContain("seed 70000000");
    for (const path of artifact) cpSync(join(checkout.cwd, path), join(project.cwd, path), { recursive: true });
    for (const files of ["reports/out/*/report.html", "known/*/plan.json"])
      expect(globSync(files, { cwd: project.cwd }), files).not.toEqual([]);
  });

  test("a pull request fails at the kept plan, and passes after the repair", async () => {
    const { checkout, commands } = await jobOf(project, "pull_request", 8);
    const [install = "", tests = "", keptPlans = ""] = commands;
    expect(commands).toHaveLength(3);
    // Without a kept plan, the same command misses the bug.
    await checkout.run(install, "mv known aside", keptPlans, "rm -r known", "mv aside known", failing(keptPlans));
    checkout.write("paxos/core.ts", checkout.read("paxos/core.ts").replace("last.sequence ===", "last.sequence >="));
    expect(await checkout.run(tests, keptPlans)).toMatch(/Tests +2 passed.*^holds/ms);
  });
}

const failing = (text: string) => ({ text, output: [], exitCode: 1 });

/** A new checkout with the variables of the job, its commands for this event, and the paths that a failure uploads. */
async function jobOf(project: UserProject, event: string, runNumber: number) {
  const checkout = await project.clone(event);
  const { on, env, jobs }: Workflow = parse(checkout.read(".github/workflows/faultline.yaml"));
  expect(on).toHaveProperty(event);
  Object.assign(checkout.env, env, { GITHUB_RUN_NUMBER: String(runNumber) });
  const { steps } = jobs.test;
  const chosen = steps.filter((step) => step.if === undefined || step.if === `github.event_name == '${event}'`);
  const artifact = steps.find((step) => step.if === "failure()")?.with?.path?.split("\n") ?? assert.fail();
  return { checkout, commands: chosen.flatMap(({ run }) => run ?? []), artifact };
}
