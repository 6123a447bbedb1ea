/*
 * Compares each member of Node between a node in the simulator's process and real Node, and between simulated runs.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { nodePrograms, otherComputer, runLone, usualComputer } from "./lone.ts";
import type { LoneResult } from "./lone-runner.ts";

const file = join(import.meta.dirname, "members.cjs");

type Outcomes = ReadonlyMap<string, string | undefined>;

const outcomesOf = (lines: readonly string[] = []): Outcomes =>
  new Map(
    lines
      .filter((line) => line.includes("\t"))
      .map((line) => line.split("\t"))
      .map(([name = "", outcome]) => [name, outcome]),
  );

function onRealNode(node: string, simulated: readonly string[]): Outcomes {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-members-"));
  try {
    writeFileSync(join(cwd, "simulated"), `${simulated.join("\n")}\n`);
    const options = { cwd, env: usualComputer, encoding: "utf8", maxBuffer: 2 ** 26 } as const;
    return outcomesOf(spawnSync(node, [file, "1", "simulated"], options).stdout.split("\n"));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const differences = (own: Outcomes, other: Outcomes, names: Iterable<string>): string[] =>
  [...names].flatMap((it) => (own.get(it) === other.get(it) ? [] : `${it}: ${own.get(it)}, not ${other.get(it)}`));

describe.each(nodePrograms)("%s", (node) => {
  let runs: readonly LoneResult[] = [];
  let [own, real]: [Outcomes, Outcomes] = [new Map(), new Map()];
  beforeAll(async () => {
    const rounds = [runLone(node, [{ file }, { file }]), runLone(node, [{ file }], { env: otherComputer })];
    runs = (await Promise.all(rounds)).flat();
    expect(runs.map(({ code, obstacle }) => obstacle ?? code)).toEqual([0, 0, 0]);
    [own, real] = [outcomesOf(runs[0]?.lines), onRealNode(node, runs[0]?.lines ?? [])];
    expect(real.get("crypto.randomInt(-1)")).toBe("throws ERR_OUT_OF_RANGE");
  });

  test("each member has Node's type, or is refused", () => {
    const isRefused = (name: string): boolean =>
      name !== "" && (own.get(name) === "refused" || isRefused(name.replace(/\.?[^.]*$/, "")));
    // A stand-in is truthy, so it must not replace a plain value.
    const isPlain = (name: string): boolean => !/^(?:function|object)$/.test(real.get(name) ?? "object");
    const names = [...real.keys()].filter((name) => !/^=|^await |\)$/.test(name));
    expect(
      differences(
        own,
        real,
        names.filter((name) => !isRefused(name) || (isPlain(name) && own.get(name) === "refused")),
      ),
    ).toEqual([]);
  });

  test("a call throws or rejects exactly if it does so on Node, and with the same code", () => {
    const isCallOnNode = (name: string): boolean => name.endsWith(")") && real.has(name.replace(/^await |\(.*/g, ""));
    const calls = new Set(
      [...own.keys(), ...real.keys()].filter((name) => !name.startsWith("=") && isCallOnNode(name)),
    );
    expect(differences(own, real, calls)).toEqual([]);
  });

  test.each([
    [1, "in a later run of the thread"],
    [2, "on a computer with other settings"],
  ])("run %i has the same results %s", (at) => {
    expect(differences(outcomesOf(runs[at]?.lines), own, own.keys())).toEqual([]);
  });
});
