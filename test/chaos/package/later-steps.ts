/*
 * Follows the guide for vitest from the repair of its example on, and runs the pipeline of `init --ci`. The projects are
 * set up as in first-steps.ts. The tests of one project build on each other.
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { manualPage } from "../../kit/readme-commands.ts";
import { examples } from "./examples.ts";
import { combinationsTest, typedUses } from "./fast-check-files.ts";
import { consoleCommandsOf, guide, installLineOf, newProject, type Setting, stepMsMax } from "./first-steps.ts";
import { describePipeline } from "./pipeline.ts";
import type { UserProject } from "./user-project.ts";

const propertyGuide = manualPage("typescript-nodes.md", "Write a property test");
const afterRepair = ["4. Repair it", "5. Search further"].map((heading) => manualPage("typescript-nodes.md", heading));
const propertyExamples = examples.filter(({ code }) => code.includes("fast-check"));
const exampleTest = "register/kv.test.ts";

/** @param settingOf is called after the earlier `beforeAll` hooks */
export function describeLaterSteps(settingOf: () => Setting): void {
  describe("with the packages that npm chooses", { timeout: stepMsMax }, () => {
    let project: UserProject;
    beforeAll(async () => {
      project = await newProject(settingOf(), "newest");
      await project.run(
        installLineOf(guide),
        ...consoleCommandsOf(manualPage("typescript-nodes.md", "1. Write the example")),
      );
    }, stepMsMax);

    test("after the repair, the next steps of the guide pass", async () => {
      repair(project);
      expect(await project.run(...afterRepair.flatMap(consoleCommandsOf))).toMatch(/1 passed.*^holds.*^holds/ms);
    });

    test("the examples of the guide for property tests pass", async () => {
      for (const { file, code } of propertyExamples) project.write(file, code);
      const files = propertyExamples.map(({ file }) => file).join(" ");
      expect(await project.run(installLineOf(propertyGuide), `npx vitest run ${files}`)).toMatch(/Tests +2 passed/);
    });

    test("--changed and related select only the example's test when its node changes", async () => {
      project.write(".gitignore", "node_modules\nreports\n");
      await project.run(
        "git init -q",
        "git add -A",
        "git -c user.name=a -c user.email=a@example.com commit -qm example",
      );
      project.write("register/server.ts", `${project.read("register/server.ts")}\n`);
      for (const words of ["run --changed", "related --run register/server.ts"]) {
        const output = await project.run(`npx vitest ${words} --testNamePattern none --reporter verbose`);
        expect(output).toContain(exampleTest);
        expect(output).toMatch(/Test Files +1 skipped \(1\)/);
      }
    });

    test("watch mode runs the example's test again when its node changes", () => expectRerun(project));

    describeFastCheck(() => project);
  });

  describe("in a project with fast-check 4", { timeout: stepMsMax }, () => {
    let project: UserProject;
    beforeAll(async () => {
      project = await newProject(settingOf(), "version-4");
      await project.run("npm install -D vitest etcd3 fast-check@4", "npx faultline init --in-process register");
      repair(project);
      for (const { file, code } of propertyExamples) project.write(file, code);
    }, stepMsMax);

    test("the examples pass", async () => {
      expect(await project.run("npx vitest run")).toMatch(/Tests +3 passed/);
    });

    describeFastCheck(() => project);
  });

  describe("the pipeline of init --ci", { timeout: stepMsMax }, () =>
    describePipeline(() => newProject(settingOf(), "pipeline"), stepMsMax),
  );
}

function describeFastCheck(projectOf: () => UserProject): void {
  test("the arbitraries combine with those of the project's fast-check, and the compiler accepts all", async () => {
    const project = projectOf();
    project.write("combinations.test.mts", combinationsTest);
    for (const extension of ["mts", "cts"]) project.write(`typed.${extension}`, typedUses);
    const output = await project.run(
      "npx vitest run combinations",
      "npm install -D typescript @types/node",
      "npm pkg set type=module",
      "npx tsc --noEmit --strict --skipLibCheck --module nodenext --types node *.ts *.[cm]ts register/*.ts",
    );
    expect(output).toMatch(/Tests +9 passed/);
  });

  test("the time limit of each example in the guide for property tests interrupts it, and fails it", async () => {
    const project = projectOf();
    const files = propertyExamples.map(({ file }) => file);
    for (const file of files) {
      const endless = project.read(file).replace(/numRuns: \d+/, "numRuns: 1e9");
      project.write(file, endless.replace(/(?<=interruptAfterTimeLimit\()[\d_]+/, "1_000"));
    }
    const text = `npx vitest run --reporter json --outputFile limits.json ${files.join(" ")}`;
    await project.run({ text, output: [], exitCode: 1 });
    expect(project.read("limits.json").match(/Error: Property interrupted after/g)).toHaveLength(2);
  });
}

function repair(project: UserProject): void {
  const line = /replace the line below the comment "The bug" with `(.*?)`/.exec(guide)?.[1] ?? assert.fail();
  const server = project.read("register/server.ts");
  project.write("register/server.ts", server.replace(/(\/\/ The bug.*\n).*/, `$1${line}`));
}

async function expectRerun(project: UserProject): Promise<void> {
  const words = ["node_modules/vitest/vitest.mjs", "watch", "--testNamePattern", "none", "--reporter", "verbose"];
  const watcher = spawn("node", words, { cwd: project.cwd, env: project.env });
  const closed = once(watcher, "close");
  onTestFinished(async () => {
    watcher.kill();
    await closed;
  });
  let output = "";
  for (const stream of [watcher.stdout, watcher.stderr]) stream.on("data", (text: Buffer) => (output += text));
  await expect.poll(() => output).toContain("Waiting for file changes");
  output = "";
  project.write("register/server.ts", `${project.read("register/server.ts")}\n`);
  await expect.poll(() => output).toContain("Waiting for file changes");
  expect(output).toContain(exampleTest);
  expect(output).toMatch(/Test Files +1 skipped \(1\)/);
}
