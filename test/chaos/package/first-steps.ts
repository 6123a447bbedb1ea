/*
 * Follows the README as it is written. The project gets the packed file, and the versions of all other packages that npm
 * chooses today. The tests build on each other.
 */
import assert from "node:assert";
import { globSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Command, commandsOf, firstUses, manualPage, readme, shells } from "../../kit/readme-commands.ts";
import { root } from "../../tidy/sources.ts";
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
export const guide = manualPage("typescript-nodes.md");

/** The examples take new seeds in each run. A configuration fixes them, so that a commit has one result. */
const fixedSeed = {
  "vitest.config.mjs": 'export default { test: { setupFiles: ["./seed.mjs"], maxWorkers: 1 } };',
  "seed.mjs": 'import * as fc from "fast-check"; fc.configureGlobal({ seed: 1 });',
};

/** Packs this checkout before the tests of a file. @returns a function that those tests can call */
export function packCheckout(): () => Setting {
  const folder = mkdtempSync(join(tmpdir(), "faultline-first-steps-"));
  const programs = [dirname(process.execPath)];
  let packed = "";
  beforeAll(async () => {
    // The scripts would change package.json while other tests read it.
    await new UserProject(folder, programs).run(`npm pack --ignore-scripts '${root}'`);
    packed = join(folder, ...readdirSync(folder));
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  return () => ({ folder, packed, programs });
}

export async function newProject({ folder, packed, programs }: Setting, name: string): Promise<UserProject> {
  const project = new UserProject(join(folder, name), programs);
  project.copy(packed);
  for (const [path, text] of Object.entries(fixedSeed)) project.write(path, text);
  await project.run("npm init -y", ...firstShellBlockOf(manualPage("README.md")));
  return project;
}

/** @param settingOf is called after the earlier `beforeAll` hooks */
export function describeFirstSteps(settingOf: () => Setting): void {
  describe("the README", { timeout: stepMsMax }, () => {
    let project: UserProject;
    beforeAll(async () => {
      project = await newProject(settingOf(), "readme");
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
  });
}

const blocksOf = (page: string, language: string): string[] =>
  page.match(new RegExp(`(?<=^\`\`\`${language}\n).*?(?=^\`\`\`)`, "gms")) ?? assert.fail(`no block of ${language}`);

export const consoleCommandsOf = (page: string): Command[] => blocksOf(page, "console").flatMap(commandsOf);

/** A block of `sh` has no prompts. */
const firstShellBlockOf = (page: string): readonly Command[] =>
  commandsOf(blocksOf(page, "sh")[0]?.replaceAll(/^(?=.)/gm, "$$ ") ?? "");

export const installLineOf = (page: string): string => /`(npm install -D .*?)`/.exec(page)?.[1] ?? assert.fail();
