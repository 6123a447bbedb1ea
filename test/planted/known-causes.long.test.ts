/*
 * A search on members with two planted bugs, of which one is known. The known one must not hide the other.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { SearchSummary } from "../../chaos/cli/drill/summary.ts";
import { builtProgram } from "../kit/build.ts";
import type { Replacement } from "./command/code-change.ts";
import { readBugs } from "./command/planted-bugs.ts";
import { withPlantedMember } from "./command/planted-member.ts";

const deleteCountsTwice: Replacement = {
  path: "core/apply/txn.ts",
  find: 'return { type: "deleteRange", deleted, prevKvs };',
  replacement: 'return { type: "deleteRange", deleted: 2 * deleted, prevKvs };',
};
/** It breaks the same rule as the first, wrong-answer. */
const rangeCountsTwice: Replacement = {
  path: "core/mvcc/range.ts",
  find: "export function answerRange(request: RangeRequest, sorted: KeyValue[], count: number): RangeAnswer {",
  replacement:
    "export function answerRange(request: RangeRequest, sorted: KeyValue[], count: number): RangeAnswer { count *= 2;",
};
const watchIgnoresFilter: Replacement = {
  path: "core/watch/watcher.ts",
  find: "this.wantsPuts = !request.noPut;",
  replacement: "this.wantsPuts = true;",
};

/** The transaction writes and reads an old revision, which is legal here and so explains nothing. */
const scenario = `import { workload } from "faultline";
  const put = (key, value) => ({ op: "put", key, value });
  const txn = (...success) => ({ op: "txn", compares: [], success, failure: [] });
  const operations = [
    put("k1", "a"),
    txn(put("k2", "b"), { op: "range", key: "k0", revision: 1 }),
    { op: "range", key: "k1", rangeEnd: "k3", limit: 1 },
    { op: "deleteRange", key: "k1" },
    put("k3", "c"),
  ];
  export default {
    name: "two-bugs", cluster: { voters: 1, swarm: false, config: { tickMs: 20 } }, durationMs: 500, settleMs: 500,
    workload: (context) => {
      const { clients, watches } = workload({ watchers: 0, operations: { put: 1 } })(context);
      const calls = operations.map((operation, at) => ({ id: at + 1, atMs: at < 4 ? at : 600, operation }));
      return {
        clients: [{ ...clients[0], timeoutMs: 60000, calls }],
        watches: [{ ...watches[0], startRevision: 1, prevKv: false, noPut: true, noDelete: false }],
      };
    },
  };`;

test("a known cause excuses its own bug, and neither another one of the same rule nor another one of the same run", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-two-bugs-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "two-bugs.ts"), scenario);
  const [bug] = readBugs();
  if (bug === undefined) throw new Error("the checkout has no planted bugs");
  const flags = "drill --search-s 1 --jobs 1 --from two-bugs.ts --seed 1 --shrink-s 0 --excuse known --json".split(" ");
  const search = (...replacements: readonly Replacement[]) =>
    withPlantedMember({ ...bug, change: { about: "", replacements } }, async (main) => {
      const env = { ...process.env, FAULTLINE_MEMBER: main };
      const { status, stdout, stderr } = spawnSync(process.execPath, [builtProgram, ...flags], {
        cwd,
        env,
        encoding: "utf8",
      });
      expect(stdout, stderr).not.toBe("");
      const { causes }: SearchSummary = JSON.parse(stdout);
      return [status, ...causes.map(({ cause, isKnown }) => `${isKnown ? "known" : "new"} ${cause}`)];
    });

  const first = "linearizable: wrong-answer to a deleteRange (expected N deleted)";
  expect(await search(deleteCountsTwice)).toEqual([1, `new ${first}`]);
  expect(await search(deleteCountsTwice)).toEqual([0, `known ${first}`]);
  expect(await search(deleteCountsTwice, rangeCountsTwice)).toEqual([
    1,
    "new linearizable: wrong-answer to a range (expected count N)",
  ]);
  expect(await search(deleteCountsTwice, watchIgnoresFilter)).toEqual([1, "new watch: watch-filter", `known ${first}`]);
});
