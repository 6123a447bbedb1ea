import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { blobVersion, mergeBlobs, readBlob, type ShardBlob, writeBlob } from "../../../reports/files/blob.ts";
import { explainedSummaryOf, summaryOf } from "../../../reports/files/run-directory.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { syntheticRun } from "../synthetic.ts";

const blobOf = (index: number, count: number, seeds: readonly number[], change: Partial<ShardBlob> = {}) => ({
  path: `shard-${index}.json`,
  blob: {
    format: "faultline-shard",
    version: blobVersion,
    tool: "faultline 0.1.0",
    commit: "abc",
    config: "all scenarios, seeds 0..9",
    shard: { index, count },
    runs: seeds.map((seed) => ({ ...summaryOf(syntheticRun({ operations: 10 })), seed, untested: [] })),
    ...change,
  } satisfies ShardBlob,
});

test("the runs of all shards are merged in order of scenario and seed, whatever the order of the files", () => {
  const { runs } = mergeBlobs([blobOf(2, 2, [9, 1, 3]), blobOf(1, 2, [4, 2])]);
  expect(runs.map(({ summary }) => summary.seed)).toEqual([1, 2, 3, 4, 9]);
});

test("a merge refuses shards of different commits, settings or counts, and names the file", () => {
  const whole = blobOf(1, 2, [0]);
  expect(() => mergeBlobs([whole, blobOf(2, 2, [1], { commit: "def" })])).toThrow(/shard-2\.json .*commit/);
  expect(() => mergeBlobs([whole, blobOf(2, 2, [1], { config: "other" })])).toThrow(/config/);
  expect(() => mergeBlobs([whole, blobOf(2, 3, [1])])).toThrow(/one of 3 shards/);
});

test("a merge refuses shards that tested different versions of a server", () => {
  const shardOf = (index: number, version: string) => {
    const run = { ...summaryOf(syntheticRun({ operations: 10 })), tested: { program: "etcd", version, flags: [] } };
    return blobOf(index, 2, [], { runs: [run] });
  };
  expect(mergeBlobs([shardOf(1, "3.6.0"), shardOf(2, "3.6.0")]).runs).toHaveLength(2);
  expect(() => mergeBlobs([shardOf(1, "3.6.0"), shardOf(2, "3.5.2")])).toThrow("different versions (3.5.2 and 3.6.0)");
});

test.each([
  ["faultline replay reports/out/run-1 --verify", "faultline replay 'DIR' --verify"],
  ["faultline replay '/it'\\''s out/run-1/shrunk.json'", "faultline replay 'DIR/shrunk.json'"],
  [
    "A=1 faultline drill --plan run-1/plan.json --target etcd",
    "A=1 faultline drill --plan 'DIR/plan.json' --target etcd",
  ],
  ["faultline replay known/other", "faultline replay known/other"],
])("after the download of its shard, %s names the plan where it is now", (repeat, expected) => {
  const shard = join(temporaryFolder({ "my shard/run-1/plan.json": "" }), "my shard");
  const run = { ...syntheticRun(), repeat };
  const { blob } = blobOf(1, 1, [], { runs: [{ ...explainedSummaryOf(run), directoryName: "run-1" }] });
  const [merged] = mergeBlobs([{ path: join(shard, "shard-1-of-1.json"), blob }]).runs;
  const line = expected.replace("DIR", join(shard, "run-1"));
  expect(merged?.summary).toMatchObject({ repeat: line, explanation: { repeat: line } });
});

test("a merge names missing shards, and refuses one that occurs twice", () => {
  expect(mergeBlobs([blobOf(1, 3, [0]), blobOf(3, 3, [2])]).missingShards.numbers).toEqual([2]);
  expect(() => mergeBlobs([blobOf(1, 2, [0]), blobOf(1, 2, [0])])).toThrow(/both shard 1/);
  expect(() => mergeBlobs([])).toThrow(/nothing to merge/);
});

test("a shard that has run again keeps only the violations of its unfinished attempt", () => {
  const { path, blob } = blobOf(1, 1, [1, 2], { isUnfinished: true });
  const runs = blob.runs.map((run) => ({ ...run, verdict: run.seed === 2 ? "violated" : "holds" }) as const);
  const merged = mergeBlobs([{ path, blob: { ...blob, runs } }, blobOf(1, 1, [3])]);
  expect([merged.runs.map(({ summary }) => summary.seed), merged.missingShards.numbers]).toEqual([[2, 3], []]);
});

test("a shard of version 4 is finished", () => {
  const path = join(temporaryFolder(), "old.json");
  writeFileSync(path, JSON.stringify({ ...blobOf(1, 1, [1]).blob, version: 4 }));
  expect(mergeBlobs([{ path, blob: readBlob(path) }]).missingShards.numbers).toEqual([]);
});

test("the result of a shard is read as it was written, and other files are refused", () => {
  const directory = mkdtempSync(join(tmpdir(), "faultline-blob-"));
  try {
    const path = join(directory, "blob.json");
    const { blob } = blobOf(1, 1, [5]);
    writeBlob(path, blob);
    expect(readBlob(path)).toEqual(blob);
    writeBlob(path, { ...blob, shard: { index: 1, count: 2_000_000_000 } });
    expect(() => readBlob(path)).toThrow(/shard 1 of 2000000000.*at most 1000000/);
    writeBlob(path, { ...blob, version: 1, config: "drill watch-edges on etcd for 10000 ms" });
    expect(readBlob(path).isSearch, "version 1 has no field for a search").toBe(true);
    writeFileSync(path, "{}");
    expect(() => readBlob(path)).toThrow(/not the result of a shard/);
    expect(() => readBlob(join(directory, "absent.json"))).toThrow(/absent\.json does not exist/);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("the explanation in the shard of an earlier release gets its check and rule", () => {
  const run = explainedSummaryOf(syntheticRun());
  const { blob } = blobOf(1, 1, [], { runs: [run] });
  const old = { ...blob, runs: [{ ...run, explanation: { ...run.explanation, check: undefined, rule: undefined } }] };
  const path = join(temporaryFolder({ "shard.json": JSON.stringify(old) }), "shard.json");
  expect(run.explanation?.rule).toBeDefined();
  expect(readBlob(path).runs[0]?.explanation).toEqual(run.explanation);
});

test("a search of version 3 keeps its verdict, and its skipped faults are listed as not tested", () => {
  const origin = { scenario: "combined", world: "real", target: "etcd", tool: "", wallMs: 1, operations: 1 };
  const check = { name: "linearizable", verdict: "holds", detail: "", violations: [], judged: 1 };
  const calm = { name: "situations", verdict: "unknown", detail: "no leader changed", violations: [], judged: 1 };
  const runs = [
    { ...origin, seed: 1, checks: [check], verdict: "holds", skipped: [{ text: "kill: n1 is down: again", count: 2 }] },
    { ...origin, seed: 2, checks: [check, calm], verdict: "unknown" },
  ];
  const path = join(temporaryFolder(), "old.json");
  writeFileSync(path, JSON.stringify({ ...blobOf(1, 1, []).blob, version: 3, isSearch: true, runs }));
  const { verdict, untested } = judgeCampaign(mergeBlobs([{ path, blob: readBlob(path) }])).judgement;
  expect(verdict).toBe("holds");
  expect(untested).toEqual([
    { kind: "fault", name: "kill", reason: "n1 is down: again", count: 2 },
    { kind: "situation", name: "situations", reason: "no leader changed" },
  ]);
});
