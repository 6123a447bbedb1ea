/*
 * How `faultline init` fits its files and its advice to the project in the working directory.
 * test/chaos/package/pipeline.ts runs the workflow of `--ci`.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";

const workflow = ".github/workflows/faultline.yaml";

const init = (cwd: string, ...words: string[]) =>
  spawnSync(process.execPath, [builtProgram, "init", ...words], { cwd, encoding: "utf8" });

function projectWith(packages: readonly string[]): string {
  const project = temporaryFolder({ "package.json": '{ "type": "module" }' });
  mkdirSync(join(project, "node_modules"));
  symlinkSync(root, join(project, "node_modules/faultline"));
  for (const name of packages) symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
  return project;
}

test.each([
  [[], "npm install -D vitest fast-check && npx vitest run"],
  [["fast-check"], "npm install -D vitest && npx vitest run"],
  [["fast-check", "vitest"], "npx vitest run"],
])("with the packages %j, the next step is %s", (packages, next) => {
  expect(init(projectWith(packages), "--in-process", "register").stdout).toContain(`\nadvice   next: ${next}\n`);
});

test("the examples for vitest compile without the DOM's types and without skipLibCheck", () => {
  const cwd = projectWith(["vitest", "vite", "fast-check", "@types"]);
  expect([init(cwd, "--in-process", "register").status, init(cwd, "--core", "paxos").status]).toEqual([0, 0]);
  const flags = "--noEmit --strict --module nodenext --lib esnext --types node --allowImportingTsExtensions".split(" ");
  const words = [...flags, ...globSync("{register,paxos}/*.ts", { cwd })];
  const { status, stdout } = spawnSync(join(root, "node_modules/.bin/tsc"), words, { cwd, encoding: "utf8" });
  expect([status, stdout]).toEqual([0, ""]);
});

test.each([
  ["jest", "npm test", "commit"],
  ['echo "Error: no test specified" && exit 1', "npm exec --no -- vitest run", "npm install -D vitest, then commit"],
])("with the test script %s, the workflow runs %s", (script, run, next) => {
  const cwd = temporaryFolder({ "package.json": JSON.stringify({ scripts: { test: script } }), "my #1/kv.ts": "" });
  expect(init(cwd, "--ci", "./my #1/kv.ts").stdout).toContain(`wrote    ${workflow}\nadvice   next: ${next}`);
  const { env, jobs } = parse(readFileSync(join(cwd, workflow), "utf8"));
  expect(env).toEqual({ TARGET: "./my #1/kv.ts" });
  expect(jobs.test.steps).toContainEqual(expect.objectContaining({ run }));
});

test("--ci keeps the settings of the store file, and limits the time of the job", () => {
  const cwd = temporaryFolder({ "kv.ts": "" });
  expect(init(cwd, "--ci", "kv.ts:mode=a/b").status).toBe(0);
  const { env, jobs } = parse(readFileSync(join(cwd, workflow), "utf8"));
  expect([env, jobs.test["timeout-minutes"]]).toEqual([{ TARGET: "./kv.ts:mode=a/b" }, 30]);
});

test("--ci keeps a workflow that exists", () => {
  const cwd = temporaryFolder({ "kv.ts": "", [workflow]: "mine" });
  expect(init(cwd, "--ci", "kv.ts")).toMatchObject({ status: 2, stderr: expect.stringContaining("exists already") });
  expect(readFileSync(join(cwd, workflow), "utf8")).toBe("mine");
});

test.each([
  ["missing.ts", "is no store file"],
  [".", "is no store file"],
  ["kv.ts:token=a-b-c-d", "has a secret"],
  ["kv.ts:quick", "is no setting"],
  ["../outside.ts", "outside the working directory"],
  ["--core kv.ts", "give only one"],
])("--ci refuses %s, and writes nothing", (words, problem) => {
  const cwd = join(temporaryFolder({ "outside.ts": "", "project/kv.ts": "" }), "project");
  expect(init(cwd, "--ci", ...words.split(" "))).toMatchObject({ status: 2, stderr: expect.stringContaining(problem) });
  expect(existsSync(join(cwd, ".github"))).toBe(false);
});

test("--ci refuses a subfolder of a repository, where GitHub would ignore the workflow", () => {
  const top = temporaryFolder({ "server/kv.ts": "" });
  execFileSync("git", ["init", "-q"], { cwd: top });
  const refusal = { status: 2, stderr: expect.stringContaining("run this in ../") };
  expect(init(join(top, "server"), "--ci", "kv.ts")).toMatchObject(refusal);
  expect(init(top, "--ci", "server/kv.ts").status).toBe(0);
});
