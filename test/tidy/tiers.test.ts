/*
 * A file without `.real` or `.long` in its name gives the same result on a machine of any speed. So it neither waits for
 * real time nor starts a server, also not through a helper. No test at all is repeated until it passes.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { costlyFiles } from "../kit/costly-files.ts";
import { filesOfPart, longParts } from "../kit/long-parts.ts";
import { resolveImport, root, type SourceFile, sourceFiles } from "./sources.ts";

const files = new Map(sourceFiles(["test"]).map((file) => [file.path, file]));
const tests = [...files.values()].filter(({ path }) => path.endsWith(".test.ts"));

/** These helpers and modules start servers or a browser. */
const realModules = /^(?:test\/kit\/real-members|chaos\/cluster\/start-(?:cluster|member))\.ts$|^playwright/;
/** It also has the limit for a test that hangs, so only a call of `waitUntil` counts. */
const waitingHelper = "test/kit/wait-until.ts";
const waits = /\bwaitUntil\(|\bexpect\s*\.poll\b|\bvi\.wait(?:For|Until)\b|\bAtomics\.wait\b/;
const timers = /\bset(?:Timeout|Interval)(?:\(| as | \}|,)/;
const virtualTimers = /\buseFakeTimers\b|\bsimulate\b/;
const servers = /\bcreate(?:Secure)?Server\(/;
const retries = /\bretry\s*:\s*[\d{]|-{2}retry\b/;

/** Strings hold programs and samples, which do not run in the test itself. */
const withoutStrings = (code: string): string =>
  code.replaceAll(/"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`/g, '""');

function usesOfRealTime(file: SourceFile, hasVirtualTimers = virtualTimers.test(file.code)): string[] {
  const code = withoutStrings(file.code);
  return [
    ...importsOf(file).flatMap((path) => (realModules.test(path) ? `imports ${path}` : [])),
    ...(waits.test(code) || (timers.test(code) && !hasVirtualTimers) ? ["waits for real time"] : []),
    ...(servers.test(code) ? ["starts a server"] : []),
  ];
}

const importsOf = (file: SourceFile): string[] =>
  [...file.code.matchAll(/^import (?!type )[^;]*from "([^"]+)"/gm)].map(([, name = ""]) => resolveImport(file, name));

/** The file, and the helpers that it imports in any number of steps. */
function withHelpers(file: SourceFile): SourceFile[] {
  const reached = new Set([file]);
  for (const each of reached) for (const path of importsOf(each)) reached.add(files.get(path) ?? file);
  return [...reached].filter(({ path }) => !realModules.test(path) && path !== waitingHelper);
}

test("a file that waits or starts a server is named *.real.test.ts or *.long.test.ts", () => {
  const found = tests
    .filter(({ path }) => !/\.(?:real|long)\.test\.ts$/.test(path))
    .flatMap((file) => {
      const parts = withHelpers(file);
      const hasVirtualTimers = parts.some(({ code }) => virtualTimers.test(code));
      return parts.flatMap((part) =>
        usesOfRealTime(part, hasVirtualTimers).map((use) => `${file.path}: ${part.path} ${use}`),
      );
    });
  expect(found).toEqual([]);
});

test("no test and no configuration repeats a failed test", () => {
  expect(tests.filter(({ code }) => retries.test(withoutStrings(code))).map(({ path }) => path)).toEqual([]);
  for (const path of ["vitest.config.ts", "package.json", ".ci/run"]) {
    expect(readFileSync(join(root, path), "utf8"), path).not.toMatch(retries);
  }
});

test("each costly file exists, and belongs to the first two tiers", () => {
  expect(costlyFiles.filter((path) => !files.has(path) || path.endsWith(".long.test.ts"))).toEqual([]);
});

test("each long file, and each file with repetitions, is in exactly one part of kit/long-parts.ts", () => {
  const wanted = tests.filter(
    (file) => file.path.endsWith(".long.test.ts") || importsOf(file).includes("test/kit/repetitions.ts"),
  );
  const parts = longParts.map(filesOfPart);
  expect(parts.flat().toSorted()).toEqual(wanted.map(({ path }) => path).toSorted());
  // Without a file, Vitest would run the whole tier.
  expect(parts).not.toContainEqual([]);
});

test("a release runs each long part", () => {
  const { jobs } = parse(readFileSync(join(root, ".github/workflows/release.yaml"), "utf8"));
  expect(jobs["long-tests"].strategy.matrix.part).toEqual(longParts);
});

test("an unknown name of a long part is refused with the list of parts", () => {
  const command = ["test/kit/run-long.ts", "nothing"];
  const { status, stderr } = spawnSync(process.execPath, command, { cwd: root, encoding: "utf8" });
  expect([status, stderr]).toEqual([2, expect.stringContaining(longParts.join(" "))]);
});

const sample = (code: string): SourceFile => ({ path: "test/core/a.test.ts", text: code, code, imports: [] });

test.each([
  'await waitUntil(isReady, "a member");',
  'import { startCluster } from "../../chaos/cluster/start-cluster.ts";',
  'import { setTimeout as pause } from "node:timers/promises";',
  "await new Promise((resolve) => setTimeout(resolve, 5));",
  "await expect.poll(read).toBe(1);",
  "createServer().listen(0);",
])("the check of tiers detects: %s", (code) => {
  expect(usesOfRealTime(sample(code))).toHaveLength(1);
});

test.each([
  'import type { RealMember } from "../kit/real-members.ts";',
  "vi.useFakeTimers(); setTimeout(run, 5);",
  'const program = "setTimeout(run, 5)";',
])("the check of tiers accepts: %s", (code) => {
  expect(usesOfRealTime(sample(code))).toEqual([]);
});

test.each(['test("a", { retry: 2 }, run);', "vitest run --retry=2"])("the check of retries detects: %s", (code) => {
  expect(code).toMatch(retries);
});
