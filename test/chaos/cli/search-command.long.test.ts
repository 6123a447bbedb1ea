/*
 * `faultline drill --search-s` as users run it, and drills of programs that are no working etcd.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { SearchSummary } from "../../../chaos/cli/drill/summary.ts";
import { readBlob } from "../../../reports/files/blob.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { programScenario } from "../../../scenarios/targets/client/program-cluster.ts";
import { raftScope } from "../../../sim/scopes/raft/scope.ts";
import { runSeed } from "../../../sim/scopes/steps/run-steps.ts";
import { builtProgram } from "../../kit/build.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-search-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function faultline(args: string, env: { readonly FAULTLINE_ETCD?: string } = {}) {
  return new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve) => {
    const options = { cwd: directory, env: { ...process.env, ...env } };
    const child = execFile(process.execPath, [builtProgram, ...args.split(" ")], options, (_error, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}

/** A watcher of a future revision requests progress. etcd 3.4 answers with its current revision; our member waits. */
const writeScenario = (): void =>
  writeFileSync(
    join(directory, "future.ts"),
    `import { workload } from "faultline";
    export default {
      name: "future", cluster: { voters: 1, swarm: false, config: { tickMs: 20 } }, durationMs: 500, settleMs: 500,
      workload: (context) => {
        const { clients, watches } = workload({ watchers: 0, operations: { put: 1 } })(context);
        return { clients, watches: [{ ...watches[0], startRevision: 100000, progressRequestMs: 50 }] };
      },
    };`,
  );
const search = "drill --search-s 1 --jobs 1 --from future.ts --seed 1 --out out";

test.skipIf(whyNoStockEtcd !== undefined)(
  "a new cause fails a search and is repeated; once it is known the search passes, and the first run is kept",
  async () => {
    writeScenario();
    const first = await faultline(`${search} --target etcd --excuse known --shrink-s 2`);
    expect(first.stdout).toContain("cause    signature: watch: watch-progress-early");
    expect(first.stdout).toMatch(/failed again in ([1-5]) of \1 drills?$/m);
    expect(first.code).toBe(1);
    const [, page = ""] =
      /^cause {4}signature: watch: watch-progress-early.*\n(?:.+\n)*?report {3}(\S+)/m.exec(first.stdout) ?? [];
    expect(readFileSync(join(directory, page), "utf8")).toContain("watch-progress-early");
    const [name = ""] = readdirSync(join(directory, "known"));
    expect(readdirSync(join(directory, "known", name))).toEqual(["cause.json", "plan.json"]);

    const second = await faultline(`${search} --target etcd --excuse known --shard 1/1 --json`);
    const { causes }: SearchSummary = JSON.parse(second.stdout);
    expect(causes).toMatchObject([{ isKnown: true, rule: "watch-progress-early", run: "out/future-1-etcd-2" }]);
    expect(second.code).toBe(0);
    expect(readBlob(join(directory, "out", "shard-1-of-1.json")).runs[0]?.causes).toMatchObject([{ position: 0 }]);
    expect(readFileSync(join(directory, "out", "junit.xml"), "utf8")).toContain('<skipped message="known cause: watch');
    expect(existsSync(join(directory, "out", "future-1-etcd", "report.html"))).toBe(true);
  },
);

test.skipIf(whyNoStockEtcd !== undefined)("with --no-keep-going, a search ends at its first new cause", async () => {
  writeScenario();
  const endless = search.replace("--search-s 1", "--search-s 1000000");
  const { code, stdout } = await faultline(`${endless} --target etcd --no-keep-going --no-shrink`);
  expect([code, stdout]).toEqual([1, expect.stringContaining("cause    signature: watch: watch-progress-early")]);
});

test.skipIf(whyNoStockEtcd !== undefined)(
  "a drill without a search adds a new cause, and then excuses it",
  async () => {
    writeScenario();
    const drill = "drill --from future.ts --seed 1 --target etcd --excuse known --out out";
    const cause = "watch: watch-progress-early";
    expect(await faultline(drill)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`cause    signature: ${cause}`),
    });
    expect(await faultline(drill)).toMatchObject({ code: 0, stdout: expect.stringContaining(`known cause: ${cause}`) });
    const textOf = (file: string): string => readFileSync(join(directory, "out", "future-1-etcd-2", file), "utf8");
    expect(textOf("junit.xml")).not.toContain("<failure");
    expect(textOf("report.html")).toContain(`Known, and so excused:</b> ${cause}`);
  },
);

test("shards search different seeds, keep no run that holds, and can be merged", async () => {
  writeScenario();
  const shards = await Promise.all([1, 2].map((index) => faultline(`${search} --shard ${index}/2`)));
  expect(shards.map(({ stderr }) => /^tried +future seed (\d+).* → holds$/m.exec(stderr)?.[1])).toEqual(["2", "1"]);
  expect(readdirSync(join(directory, "out")).filter((name) => name.startsWith("future"))).toEqual([]);
  expect(await faultline("merge out --out merged")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^holds/m),
  });
  expect(readFileSync(join(directory, "merged", "junit.xml"), "utf8")).toContain(
    '"repeat" value="faultline drill --from future.ts --target faultline --seed 1"',
  );
});

test("a run of the search is repeated by the name combined and its seed", async () => {
  // This server ends at once, so both commands only write their plans.
  const env = { FAULTLINE_ETCD: "/bin/false" };
  await faultline("drill --search-s 1 --jobs 1 --seed 1 --target etcd --out searched", env);
  const [name = ""] = readdirSync(join(directory, "searched"));
  await faultline(`drill combined --seed ${name.split("-")[1]} --target etcd --out again`, env);
  const planIn = (out: string): string => readFileSync(join(directory, out, name, "plan.json"), "utf8");
  expect(planIn("again")).toBe(planIn("searched"));
});

test.each([
  ["", 1],
  [" --jobs 2", 2],
])("drill --seeds 3%s starts %i at a time", async (jobs, started) => {
  // This server ends at once, so no run follows the first ones.
  const drill = `drill steady --seeds 3${jobs} --target etcd --shard 1/1 --json --out out`;
  const { code, stdout } = await faultline(drill, { FAULTLINE_ETCD: "/bin/false" });
  expect([code, stdout.trim().split("\n").length]).toEqual([3, started]);
  // The shard keeps its runs, but is not finished.
  const merged = await faultline("merge out --out merged");
  expect(merged).toMatchObject({ code: 1, stdout: expect.stringContaining("shard 1 of 1 is missing") });
});

test("a merge has the verdict of one search over all runs, and lists the unknown ones", async () => {
  const scenario = `import { workload } from "faultline";
    export default {
      name: "calm", cluster: { voters: 1, swarm: false, config: { tickMs: 20 } }, durationMs: 500, settleMs: 500,
      workload: workload({ operations: { put: 1 } }), meets: ["memberRestarted"],
    };`;
  writeFileSync(join(directory, "calm.ts"), scenario);
  const calm = "drill --search-s 1 --jobs 1 --from calm.ts --out out";
  expect((await faultline(`${calm} --shard 1/1`)).code).toBe(3);
  const merged = await faultline("merge out --out merged");
  expect(merged).toMatchObject({ code: 3, stdout: expect.stringMatching(/^unknown/m) });
  for (const out of ["out", "merged"]) {
    expect(readFileSync(join(directory, out, "junit.xml"), "utf8")).toContain('<error message="the run did not meet');
    expect(readFileSync(join(directory, out, "overview.html"), "utf8")).toMatch(/0 of (\d+) runs hold, \1 unknown/);
  }
});

test("the plans of a program and of a small scope are refused", async () => {
  writeFileSync(join(directory, "plan.json"), serialisePlan({ ...quietPlan([]), scenario: programScenario }));
  writeFileSync(join(directory, "steps.json"), serialisePlan(runSeed(raftScope, 1).plan));
  for (const command of ["drill --plan plan.json", "drill --plan .", "replay plan.json", "shrink plan.json"]) {
    expect(await faultline(command)).toMatchObject({ code: 2, stderr: expect.stringContaining("needs its program") });
  }
  expect(await faultline("drill --plan steps.json")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("use faultline replay"),
  });
});

test("a damaged plan below --excuse is refused before the first run", async () => {
  writeScenario();
  mkdirSync(join(directory, "known", "old"), { recursive: true });
  writeFileSync(join(directory, "known", "old", "plan.json"), "<<<<<<< HEAD\n");
  const { code, stderr } = await faultline(`${search} --excuse known`);
  expect([code, stderr]).toEqual([2, expect.stringMatching(/^faultline: known\/old\/plan\.json: /m)]);
});

// Seed 4 is the first that throws.
test("a scenario that throws for a later seed ends the search with the reports of the earlier runs", async () => {
  const scenario = `import { workload } from "faultline";
    export default {
      name: "late", cluster: { voters: 1, swarm: false, config: { tickMs: 20 } }, durationMs: 500, settleMs: 500,
      workload: workload({ operations: { put: 1 } }),
      faults: ({ random }) => { if (random.below(4) === 2) throw new Error("no plan"); return []; },
    };`;
  writeFileSync(join(directory, "late.ts"), scenario);
  const { code, stderr } = await faultline("drill --search-s 600 --jobs 1 --from late.ts --seed 1 --out out");
  expect([code, stderr]).toEqual([2, expect.stringContaining("no plan")]);
  expect(readFileSync(join(directory, "out", "junit.xml"), "utf8")).toContain("did not take place");
});

test.each([
  ["drill --search-s 5 --plan plan.json", "leave --plan out"],
  ["drill --search-s 5 --target 127.0.0.1:1", "starts a new cluster for each run"],
  ["drill --search-s 5 --shard 3/2", "give a shard like 2/8"],
  ["drill --search-s 5 --shard 1/2000000000", "at most 1000000 shards"],
])("%s is refused with the remedy", async (args, remedy) => {
  expect(await faultline(args)).toMatchObject({ code: 2, stderr: expect.stringContaining(remedy) });
});

test.each([
  ["exits at once", "exit 7", "ended while the cluster started (exit code 7)"],
  ["never becomes ready", "exec sleep 600", "no leader that all members know"],
])("a program that %s ends the search with its last log lines", async (_what, end, message) => {
  writeScenario();
  const binary = join(directory, "server");
  const script = `#!/bin/sh\ncase "$*" in *--data-dir*) echo first line; echo second line; ${end};; esac\n`;
  writeFileSync(binary, script, { mode: 0o755 });
  // On a busy machine, a cluster gets two minutes for its start. The search must not end before that.
  const { code, stderr } = await faultline(`${search} --search-s 200 --target etcd`, { FAULTLINE_ETCD: binary });
  expect(stderr).toContain(message);
  expect(stderr).toContain("last lines of its log:\n  first line\n  second line");
  expect(code).toBe(3);
});
