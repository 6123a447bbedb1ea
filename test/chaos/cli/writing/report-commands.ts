/*
 * The commands that write reports, plans and the results of shards. Whenever one of them is stopped, each file is
 * complete or as it was.
 */

import { cpSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { expect } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { failingScenario } from "../../../sim/scenario-texts.ts";
import { faultline } from "./data-commands.ts";
import type { WritingCommand } from "./file-steps.ts";

/** Returns a directory with `fails.ts`, its failed run `run`, and the result of a shard in `shards`. */
export function reportInputs(): string {
  const folder = temporaryFolder({ "fails.ts": failingScenario });
  const { status, stderr } = faultline(folder, [...shardOfFailure, "--out=shards"]);
  expect(status, stderr).toBe(1);
  cpSync(join(folder, "shards", "mine-1"), join(folder, "run"), { recursive: true });
  return folder;
}

export const shardOfFailure = "sim --from fails.ts --seeds 1 --jobs 1 --shard 1/1 --shrink-s 0 --known known".split(
  " ",
);

export const reporting = (inputs: string, args: readonly string[]): WritingCommand => ({
  prepare(directory) {
    cpSync(inputs, directory, { recursive: true });
    return args;
  },
  check(directory, { fault, code, errors }) {
    const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
    const [temporary, files] = [names.filter(isTemporary), names.filter((name) => !isTemporary(name))];
    for (const name of files) expectComplete(join(directory, name));
    if (fault !== "a kill") expect(temporary).toEqual([]);
    if (fault === undefined) expect([0, 1]).toContain(code);
    if (fault === "a full disk" && code === 2) expect(errors).toMatch(/no space left on device; \w+/);
  },
});

const isTemporary = (name: string): boolean => /\.faultline-\w+\.part$/.test(name);

function expectComplete(path: string): void {
  if (!statSync(path).isFile()) return;
  const text = readFileSync(path, "utf8");
  if (path.endsWith(".json")) expect(() => JSON.parse(text), path).not.toThrow();
  if (path.endsWith(".html")) expect(text.slice(-20), path).toMatch(/<\/(html|section)>\s*$/);
  if (path.endsWith(".xml")) expect(text.slice(-20), path).toContain("</testsuites>");
  if (path.endsWith(".jsonl")) expect(text.slice(-2), path).toBe("}\n");
  if (basename(path) !== "verdict.json") return;
  const history = join(path, "..", "history.jsonl");
  expect(existsSync(history), history).toBe(true);
  expect(readFileSync(history, "utf8").split("\n")).toHaveLength(JSON.parse(text).historyLines + 1);
}
