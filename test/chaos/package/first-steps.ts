/*
 * Follows the README and the guide for vitest as they are written. The projects get the packed file, and the versions
 * of all other packages that npm chooses today. The tests of one project build on each other.
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Command, commandsOf, firstUses, manualPage, readme, shells } from "../../kit/readme-commands.ts";
import { examples } from "./examples.ts";
import { combinationsTest, typedUses } from "./fast-check-files.ts";
import { describePipeline } from "./pipeline.ts";
import { UserProject } from "./user-project.ts";

export interface Setting {
  /** An empty folder for the projects. */
  readonly folder: string;
  /** The path of the packed file. */
  readonly packed: string;
  /** The directories of node and npm. */
  readonly programs: readonly string[];
}

export const stepMsMax = 1_200_000;
const guide = manualPage("typescript-nodes.md");
const propertyGuide = manualPage("typescript-nodes.md", "Write a property test");
const afterRepair = ["4. Repair it", "5. Search further"].map((heading) => manualPage("typescript-nodes.md", heading));
const propertyExamples = examples.filter(({ code }) => code.includes("fast-check"));
const exampleTest = "register/kv.test.ts";

/** The examples take new seeds in each run. A configuration fixes them, so that a commit has one result. */
const fixedSeed = {
  "vitest.config.mjs": 'export default { test: { setupFiles: ["./seed.mjs"], maxWorkers: 1 } };',
  "seed.mjs": 'import * as fc from "fast-check"; fc.configureGlobal({ seed: 1 });',
};

/** @param settingOf is called after the earlier `beforeAll` hooks */
export function describeFirstSteps(settingOf: () => Setting): void {
  async function newProject(name: string): Promise<UserProject> {
    const { folder, packed, programs } = settingOf();
    const project = new UserProject(join(folder, name), programs);
    project.copy(packed);
    for (const [path, text] of Object.entries(fixedSeed)) project.write(path, text);
    await project.run("npm init -y", ...firstShellBlockOf(manualPage("README.md")));
    return project;
  }

  describe("with the packages that npm chooses", { timeout: stepMsMax }, () => {
    let project: UserProject;
    beforeAll(async () => {
      project = await newProject("newest");
    }, stepMsMax);

    // These come before other packages are installed, which could hide a missing dependency.
    test("the uses in the README's first table and the commands below it work", async () => {
      const block = shells.find(({ typed }) => typed.includes("faultline etcd &"))?.commands ?? assert.fail();
      const uses = firstUses.filter((use) => !use.startsWith("init")).map((use) => `npx faultline ${use}`);
      expect(uses).toHaveLength(3);
      await project.run(...block, "cp reports/out/*/history.jsonl .", ...uses);
    });

    test("the README's example of nodes shrinks its failure to a stale read, which a command repeats", async () => {
      const [install, ...rest] = firstShellBlockOf(readme);
      assert(install !== undefined);
      // The guide begins with the same commands, which take too long to run them twice.
      expect(rest).toEqual(consoleCommandsOf(guide).slice(0, 2));
      await project.run(install, installLineOf(guide));
      const output = await project.run(...rest);
      expect(output).toMatch(/failure {2}stale read.*shrunk +from \d+ to \d\d? parts/s);
      expect(globSync("reports/out/attempt-*/*/report.html", { cwd: project.cwd })).toHaveLength(1);
      const repeat = /^ *repeat +(.*shrunk\.json)/m.exec(output)?.[1] ?? assert.fail(output);
      await project.run({ text: repeat, output: ["failure  stale read"], exitCode: 1 });
    });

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
      project = await newProject("version-4");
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
    describePipeline(() => newProject("pipeline"), stepMsMax),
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

const blocksOf = (page: string, language: string): string[] =>
  page.match(new RegExp(`(?<=^\`\`\`${language}\n).*?(?=^\`\`\`)`, "gms")) ?? assert.fail(`no block of ${language}`);

const consoleCommandsOf = (page: string): Command[] => blocksOf(page, "console").flatMap(commandsOf);

/** A block of `sh` has no prompts. */
const firstShellBlockOf = (page: string): readonly Command[] =>
  commandsOf(blocksOf(page, "sh")[0]?.replaceAll(/^(?=.)/gm, "$$ ") ?? "");

const installLineOf = (page: string): string => /`(npm install -D .*?)`/.exec(page)?.[1] ?? assert.fail();
