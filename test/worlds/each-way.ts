/*
 * Sends rows of subjects.ts through the real commands: alone, in a search, in shards with a merge, beside an excuse for
 * something else, and interrupted.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { builtProgram } from "../kit/build.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax } from "../sim/go/go.ts";
import { type Commands, withCommands } from "./commands.ts";
import { brokenRows, correctRows, type Subject } from "./subjects.ts";

interface Ended {
  readonly code: number | NodeJS.Signals;
  readonly output: string;
  /** The verdicts of search.json and of the overview, where the command has written them. */
  readonly verdicts: readonly string[];
}

/** @param interruptAt the command gets SIGINT when it has printed this */
async function run(args: readonly string[], folder: string, out: string, interruptAt?: RegExp): Promise<Ended> {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const child = spawn(process.execPath, args.toSpliced(end, 0, "--out", out), { cwd: folder });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text: Buffer) => {
      output += text.toString();
      if (interruptAt?.test(output) && !child.killed) child.kill("SIGINT");
    });
  }
  const [code, signal] = await once(child, "close");
  const verdicts = ["search.json", "overview.html"]
    .map((name) => join(folder, out, name))
    .filter((path) => existsSync(path))
    .map((path) => /(?:"verdict": "|<\/h1><span class="badge )(\w+)/.exec(readFileSync(path, "utf8"))?.[1] ?? "");
  return { code: code ?? signal, output, verdicts };
}

async function merged({ search }: Commands, folder: string): Promise<Ended> {
  const shards = await Promise.all(
    [1, 2].map((index) => run([...search("short"), "--shard", `${index}/2`], folder, `shards/${index}`)),
  );
  const merge = await run([builtProgram, "merge", "shards"], folder, "merged");
  return { ...merge, output: [...shards, merge].map(({ output }) => output).join("\n") };
}

async function inEachWay(subject: Subject): Promise<{ ended: { [way: string]: Ended }; interrupted: Ended }> {
  const folder = temporaryFolder();
  return withCommands(subject, folder, async (commands) => {
    const [alone, search, excused] = await Promise.all([
      run(commands.alone, folder, "alone"),
      run(commands.search("short"), folder, "search"),
      run(commands.excused, folder, "beside"),
    ]);
    const [interrupted, merge] = await Promise.all([
      run(commands.search("endless"), folder, "interrupted", commands.afterFirstRun),
      commands.hasShards ? merged(commands, folder) : undefined,
    ]);
    return { ended: { alone, search, excused, ...(merge && { merge }) }, interrupted };
  });
}

/** Defines a test for each chosen row. */
export function testBrokenRows(isChosen: (subject: Subject) => boolean): void {
  describe("a broken subject never holds", { timeout: buildMsMax }, () => {
    test.each(brokenRows.filter(isChosen))("$kind that $name", async (row) => {
      const { ended, interrupted } = await inEachWay(row);
      for (const [way, { code, output, verdicts }] of Object.entries({ ...ended, interrupted })) {
        expect.soft(code, `${way}\n${output}`).toBeOneOf(way === "interrupted" ? [1, 2, 3, 130] : [1, 2, 3]);
        expect.soft(verdicts, way).not.toContain("holds");
      }
      for (const [way, { output }] of Object.entries(ended)) expect.soft(output, way).toMatch(row.shows);
    });
  });
}

/** Defines a test for each chosen row. */
export function testCorrectRows(isChosen: (subject: Subject) => boolean): void {
  describe("a correct subject holds, unless the command is interrupted", () => {
    test.each(correctRows.filter(isChosen))("$kind that $name", async (row) => {
      const { ended, interrupted } = await inEachWay(row);
      for (const [way, { code, output }] of Object.entries(ended)) expect.soft(code, `${way}\n${output}`).toBe(0);
      expect(interrupted.code, interrupted.output).toBe(130);
      expect(interrupted.verdicts.filter((verdict) => verdict !== "unknown")).toEqual([]);
    });
  });
}
