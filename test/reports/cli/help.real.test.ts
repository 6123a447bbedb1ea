/*
 * The help texts agree with the commands, and describe Faultline as its pages do.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { all, drill, init, run, runbook } from "../../../chaos/cli/index.ts";
import { check, merge, report } from "../../../reports/cli/index.ts";
import { bugs, crash, list, replay, shrink, sim, test as suite } from "../../../sim/cli/index.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { firstUses } from "../../kit/readme-commands.ts";
import { root } from "../../tidy/sources.ts";

const commands = new Map(
  Object.entries({
    all,
    bugs,
    check,
    crash,
    drill,
    init,
    list,
    merge,
    replay,
    report,
    run,
    runbook,
    shrink,
    sim,
    test: suite,
  }),
);

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const mainHelp = (): string => execFileSync(process.execPath, [builtProgram, "--help"], { encoding: "utf8" });

async function helpOf(name: string, flag: "--help" | "--help-all"): Promise<string> {
  const command = commands.get(name) ?? expect.unreachable(`this test lacks the command ${name}`);
  const { code, stdout, stderr } = await printedBy(() => command([flag]));
  expect(code, stderr).toBe(0);
  return stdout;
}

/**
 * Returns the flags in a text that the command lacks. A flag directly after `faultline OTHER` belongs to that command.
 * Flags after `--`, after `=` and in a template belong to the user's program.
 */
async function unknownFlagsIn(text: string, name: string): Promise<string[]> {
  const mentions = text
    .replaceAll(/ -- .*|=--\S+|'command:.*/g, "")
    .matchAll(/(?:faultline\s+(\w+)\s+)?(--[a-z][a-z-]*)/g);
  const helps = new Map<string, string>();
  const unknown: string[] = [];
  for (const [, owner = name, flag] of mentions) {
    const help = helps.get(owner) ?? (await helpOf(owner, "--help-all"));
    helps.set(owner, help);
    if (flag !== "--help-all" && !new RegExp(`^ {2}(-\\w, )?${flag} `, "m").test(help))
      unknown.push(`${owner} ${flag}`);
  }
  return unknown;
}

test("the package, the main help and the first pages describe Faultline with the same sentence", () => {
  const { description }: { description: string } = JSON.parse(read("package.json"));
  for (const text of [mainHelp(), read("README.md"), read("docs/README.md")])
    expect(text.split("\n\n")[1]?.replaceAll("\n", " ")).toContain(description);
});

test("the main help begins with the commands of the README's first table, in their order", () => {
  const examples = [...mainHelp().matchAll(/^ {2}faultline (.+?) {2}/gm)].map(([, command = ""]) => command);
  expect(firstUses.length).toBeGreaterThan(4);
  expect(examples.filter((command) => !command.includes("--nodes")).slice(0, firstUses.length)).toEqual(firstUses);
});

test.each([...commands.keys()])("the help of %s mentions only flags that exist", async (name) => {
  const text = (await helpOf(name, "--help")) + (await helpOf(name, "--help-all"));
  expect(await unknownFlagsIn(text, name)).toEqual([]);
});

test("the examples of the main help have only flags that exist", async () => {
  const examples = [...mainHelp().matchAll(/^ {2}faultline (\w+) .*/gm)];
  expect(examples).not.toEqual([]);
  for (const [line, name = ""] of examples) expect(await unknownFlagsIn(line, name)).toEqual([]);
});

test("the check of flags detects those of another command", async () => {
  const text = "--seed, plus --shrink-runs; see faultline sim --target and faultline sim --keep";
  expect(await unknownFlagsIn(text, "crash")).toEqual(["crash --shrink-runs", "sim --keep"]);
});

test("the short help of sim has at most 50 lines of 80 columns", async () => {
  const lines = (await helpOf("sim", "--help")).trimEnd().split("\n");
  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});
