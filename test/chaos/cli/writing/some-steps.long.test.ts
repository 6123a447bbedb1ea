/*
 * A share of every-step.ts: one command for each of the two mechanisms that write files. Also the commands for
 * which each step would take too long, and a snapshot that goes to a pipe.
 */

import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readCorpus, writeCorpus } from "../../../../sim/search/corpus-files.ts";
import { builtProgram } from "../../../kit/build.ts";
import type { RealCluster } from "../../../kit/real-members.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNoFuse } from "../../drill/disk/why.ts";
import { unshared, whyNoNamespaces } from "../../drill/namespaces/why.ts";
import { restoring, startSource } from "./data-commands.ts";
import { atFileSteps, fileFaults, smallDisk } from "./file-steps.ts";
import { reporting } from "./report-commands.ts";

let source: RealCluster;
beforeAll(async () => {
  source = await startSource();
});
afterAll(() => source.close());

describe.each(fileFaults)("%s", (fault) => {
  test("during a restore leaves no directory on which a member serves an empty store", async ({ skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    await atFileSteps(fault, restoring(source, ["--wal-dir=log"]), 12);
  });

  test("while a page is written leaves the earlier page", async ({ skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    const args = ["etcdutl", "inspect", "space", join(source.directory, "snapshot.db"), "--html=page.html"];
    await atFileSteps(fault, reporting(temporaryFolder({ "page.html": "<html></html>" }), args), 1);
  });
});

/** In the script, `faultline` is the built program. */
function shell(script: string, prefix: readonly string[] = []) {
  const program = `faultline() { "${process.execPath}" "${builtProgram}" "$@"; }`;
  const [command = "", ...args] = [...prefix, "sh", "-c", `${program}; ${script}`];
  return spawnSync(command, args, { cwd: temporaryFolder(), encoding: "utf8" });
}

describe("a full disk", () => {
  test.for([
    ["runbook stop-leader --keep 0", 3],
    ["run --seed 1 --faults none --shrink-s 0", 1, "-- sh -c 'etcdctl put a b; false'"],
    ["bugs votes-asked-before-own-is-durable --by exhaustive --budget-s 240", 2],
  ] as const)("below --out is named by %s, and leaves no incomplete file", async ([line, code, rest], { skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    const { directory, fill } = await smallDisk();
    await fill();
    const { status, stdout, stderr } = shell(`faultline ${line} --out "${directory}" ${rest ?? ""}`);
    expect(stdout + stderr).toMatch(/no space left on device.*; free some/);
    expect(stderr).not.toMatch(/internal error|\n +at /);
    expect(status).toBe(code);
    const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
    expect(names.filter((name) => /\.(json|html|md|part)$/.test(name))).toEqual([]);
  });

  // The pages of a tmpfs also run out for a mapped file, as those of a real disk do.
  test.for([
    ["run -- true", 2, "set TMPDIR"],
    ["drill steady", 2, "set TMPDIR"],
    ["runbook stop-leader", 2, "set TMPDIR"],
    ["etcd --members 1", 2, "set TMPDIR"],
    ["etcdutl snapshot restore $SNAPSHOT --data-dir full/data", 1, "free some disk space"],
  ] as const)("in memory is named by %s", ([line, code, remedy], { skip }) => {
    skip(whyNoNamespaces !== undefined, whyNoNamespaces);
    const fill = "mkdir full; mount -t tmpfs -o size=4k tmpfs full; echo >full/file";
    const variables = `export TMPDIR=$PWD/full SNAPSHOT="${source.directory}/snapshot.db"`;
    const { status, stderr } = shell(`${fill}; ${variables}; faultline ${line}`, unshared());
    expect(stderr).toMatch(new RegExp(`no space left on device.*; ${remedy}`));
    expect(status).toBe(code);
  });

  test("that ends a runbook before its first step leaves nothing in TMPDIR", ({ skip }) => {
    skip(whyNoNamespaces !== undefined, whyNoNamespaces);
    const fewFiles = "mkdir full; mount -t tmpfs -o nr_inodes=4 tmpfs full; export TMPDIR=$PWD/full";
    const { stdout, stderr } = shell(`${fewFiles}; faultline runbook stop-leader; ls full`, unshared());
    expect(stderr).toMatch(/no space left on device.*bin.*with free space/);
    expect(stdout).toBe("");
  });

  test("leaves the corpus of earlier searches", async ({ skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    const { directory, fill } = await smallDisk();
    const recipes = (seed: number) => [{ scope: "raft", seed, variations: [] } as const];
    writeCorpus(directory, recipes(1));
    await fill();
    expect(() => writeCorpus(directory, recipes(2))).toThrow(/corpus-2-.*no space left on device; free some/);
    expect(readdirSync(directory)).toHaveLength(1);
    expect(readCorpus(directory)).toEqual(recipes(1));
  });
});

test("a snapshot that is saved to a pipe has no message in it; a restore from a pipe names the remedy", () => {
  const save = `faultline etcdctl --endpoints=${source.endpoints} --dial-timeout=5m snapshot save /dev/stdout`;
  const { stderr } = shell(`${save} | cat >piped.db; faultline etcdutl snapshot restore piped.db`);
  expect(stderr).toMatch(/Snapshot saved at .*restored snapshot/s);
  expect(shell("true | faultline etcdutl snapshot restore /dev/stdin").stderr).toContain("save it to a file");
});
