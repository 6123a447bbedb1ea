/*
 * The help texts agree with the commands, and describe Faultline as its pages do.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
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

test("this file covers each command but those in etcd's own form", () => {
  const help = execFileSync(process.execPath, [builtProgram, "--help-all"], { encoding: "utf8" });
  const names = help.match(/(?<=^ {2})[a-z]+(?= {2})/gm)?.filter((name) => !name.startsWith("etcd"));
  expect(names?.toSorted()).toEqual([...commands.keys()]);
});

test.each([...commands.keys()])(
  "%s has a short help with groups and examples, and a full one with all flags",
  async (name) => {
    const added = vi.spyOn(Command.prototype, "addOption");
    onTestFinished(() => added.mockRestore());
    const [short, full] = [await helpOf(name, "--help"), await helpOf(name, "--help-all")];
    const lines = short.trimEnd().split("\n");
    expect(lines.length).toBeLessThanOrEqual(50);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(short).toMatch(new RegExp(`^Examples:\n( {2}.*\n)*? {2}faultline ${name}\\b`, "m"));
    expect(short).toContain("--help-all");
    // This is commander's title for the options without a group.
    expect(short + full).not.toMatch(/^Options:/m);
    const flagsIn = (help: string) => new Set(help.match(/(?<=^ {2}(-\w, )?)--[a-z-]+/gm));
    // Faultline passes the flags without a description only to itself.
    const flags = added.mock.calls.flatMap(([{ long, description }]) => (description === "" ? [] : long));
    expect(flagsIn(full)).toEqual(new Set([...flags, "--help"]));
  },
);

test("the short help has the first clause of a description and its default, and the full help the rest", async () => {
  const seedIn = (help: string) => /^ {2}--seed <n> +(.*?)\n {2}-/ms.exec(help)?.[1]?.replaceAll(/\s+/g, " ");
  expect([seedIn(await helpOf("sim", "--help")), seedIn(await helpOf("sim", "--help-all"))]).toEqual([
    "the seed from which a run is generated (default: 1)",
    "the seed from which a run is generated; every chosen scenario runs with it (default: 1)",
  ]);
});
