/*
 * Installs the packed file into projects that test with Jest. It needs an npm registry, and `npm run build` before it.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { withCertificates } from "../../kit/build.ts";
import { root } from "../../tidy/sources.ts";
import { jestProject } from "./jest-project.ts";

describe.each([29, 30])("Jest %i", (version) => {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-jest-"));
  const run = (command: string, args: readonly string[], NODE_OPTIONS = "") =>
    promisify(execFile)(command, args, { cwd, env: { ...withCertificates(), NODE_OPTIONS } });

  beforeAll(async () => {
    for (const [file, text] of Object.entries(jestProject)) writeFileSync(join(cwd, file), text);
    await run("npm", ["pack", "--ignore-scripts", root]);
    const packed = readdirSync(cwd).flatMap((file) => (file.endsWith(".tgz") ? `./${file}` : []));
    const tools = [`jest@${version}`, `@types/jest@${version}`, "ts-jest@29", "typescript@5", "@types/node@26"];
    // Version 5 of fast-check has only ES modules, so the tests in CommonJS need version 4.
    await run("npm", ["install", "--ignore-scripts", "--no-audit", ...packed, ...tools, "etcd3@1.1.2", "fast-check@4"]);
  }, 1_200_000);
  afterAll(() => rmSync(cwd, { recursive: true }));

  test.each([
    ["common.test.cjs", ""],
    ["typed.test.ts", ""],
    ["module.test.mjs", "--experimental-vm-modules"],
  ])("%s passes", async (file, options) => {
    expect((await run("npx", ["jest", file], options)).stderr).toMatch(/Tests: +4 passed, 4 total/);
  });

  test("tsc with --module commonjs finds the types of all entry points", async () => {
    expect((await run("npx", ["tsc"])).stdout).toBe("");
  });

  test("module.test.mjs also passes with the newest fast-check", async () => {
    await run("npm", ["install", "--ignore-scripts", "--no-audit", "fast-check@latest"]);
    const { stderr } = await run("npx", ["jest", "module.test.mjs", "-t", "fast-check"], "--experimental-vm-modules");
    expect(stderr).toMatch(/Tests: .* 1 passed/);
  });
});
