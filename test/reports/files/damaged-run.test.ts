/*
 * `faultline report` on a run directory whose files are missing or cut off.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { RunDirectory, writeShrunk } from "../../../reports/files/run-directory.ts";
import { writeRun } from "../../../sim/cli/write-run-command.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { syntheticRun } from "../synthetic.ts";

/** Undefined: the file is removed. */
const damages: { readonly [name: string]: (text: string) => string | undefined } = {
  removed: () => undefined,
  empty: () => "",
  "cut in its middle": (text) => text.slice(0, text.length >> 1),
  "cut in its last line": (text) => text.trimEnd().slice(0, -1),
  "without its last line": (text) => text.slice(0, text.trimEnd().lastIndexOf("\n") + 1),
};

const writers = {
  passed: (path: string) => writeSynthetic(path, { ...syntheticRun({ operations: 20 }), checks: [], verdict: "holds" }),
  traced: (path: string) => writeSynthetic(path, { ...syntheticRun({ operations: 20 }), trace: [] }),
  shrunk: (path: string) => {
    const failed = syntheticRun({ operations: 20 });
    const shrunk = { ...failed, shrinking: { parts: 3, partsBefore: 20 } };
    writeSynthetic(path, failed, shrunk);
    writeShrunk(path, shrunk);
  },
  small: (path: string) => writeRun(path, scopes.store.run(scopes.store.generate({ scenario: "store", seed: 3 }))),
};

type Synthetic = ReturnType<typeof syntheticRun>;
function writeSynthetic(path: string, result: Synthetic, shrunk?: Synthetic): void {
  const directory = RunDirectory.create(path, result.plan);
  directory.writeHistory(result.history);
  directory.writeVerdict(result, { shrunk });
}

async function reportAfter(kind: keyof typeof writers, name: string, damage: string) {
  const path = join(temporaryFolder({}), "a run");
  const read = (file: string): string => readFileSync(join(path, file), "utf8");
  writers[kind](path);
  const left = damages[damage]?.(read(name));
  if (left === undefined) rmSync(join(path, name));
  else writeFileSync(join(path, name), left);
  return { ...(await printedBy(() => run(["report", path]))), read, left };
}

describe.each(Object.keys(damages))("a file that is %s", (damage) => {
  test.each([
    ["passed", "verdict.json", "unknown"],
    ["passed", "plan.json", "unknown"],
    ["passed", "history.jsonl", "unknown"],
    ["small", "verdict.json", "unknown"],
    ["small", "explanation.json", "unknown"],
    ["traced", "trace.json", "violated"],
    ["traced", "history.jsonl", "violated"],
    ["shrunk", "shrunk.json", "violated"],
    ["shrunk", "shrunk-run.json", "violated"],
  ] as const)("%s run, %s: the page names it, and the run is %s", async (kind, name, verdict) => {
    const { code, stdout, read, left } = await reportAfter(kind, name, damage);
    expect(code).toBe(1);
    expect(stdout).toMatch(new RegExp(`note     ${name}.*^${verdict} `, "ms"));
    expect(read("report.html")).toContain(`<b>Missing:</b> ${name}`);
    expect(read("report.html")).toContain(`class="badge ${verdict}"`);
    expect(read("junit.xml")).toContain("the directory of the run is incomplete");
    if (left !== undefined) expect(read(name)).toBe(left);
  });

  test.each(["report.html", "junit.xml"])("%s is written again", async (name) => {
    const { code, read } = await reportAfter("passed", name, damage);
    expect(code).toBe(0);
    expect(read(name)).toMatch(/<\/(?:html|testsuites)>\n$/);
  });
});
