/*
 * The searches of folders make the same runs with and without remembered programs. The rows add up to over 200 plans.
 */
import assert from "node:assert";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, type TestContext, test, vi } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { RememberedPrograms } from "../../../sim/linux/remembered/programs.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { type FinishedTask, Pool } from "../../../sim/search/pool.ts";
import { runOnGuests } from "../../../sim/targets/scope.ts";
import { whyNoImages, writeBusyBoxImage } from "../../kit/images.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { searched } from "../targets/folder/folders.ts";
import { folderWith } from "../targets/folder/scripts.ts";
import { copiesOf } from "./frozen-copies.ts";
import { whyNotNative } from "./native.ts";

type Skip = TestContext["skip"];

const lack = whyNotNative();
beforeEach(({ skip }) => skip(lack !== undefined, lack));

const needed = (name: string, skip: Skip): string => programNamed(name) ?? skip(`${name} is not installed`);
const ask = "curl -fsS --retry 30 --retry-all-errors --retry-delay 2 http://counter:8000/";
const commands = { singleton_driver_count: `${ask} && ${ask}`, eventually_counted: `[ "$(${ask})" != 0 ]` };
const counterWith = (line: string, files = {}): string =>
  folderWith({ ...commands, ...files, Procfile: `counter: exec ${line}\n` });

const example = (name: string, program: string) => (skip: Skip) => {
  needed(program, skip);
  return join(import.meta.dirname, "../../../sim/examples", name);
};

function image(skip: Skip): string {
  skip(whyNoImages() !== undefined, whyNoImages());
  const files = {
    "www/cgi-bin/index.cgi": {
      mode: 0o755,
      content: Buffer.from("#!/bin/sh\necho; cat /count | wc -c; echo >>/count\n"),
    },
  };
  const services = { counter: { image: "app:1", command: ["httpd", "-f", "-p", "8000", "-h", "/www"] } };
  const folder = folderWith({ ...commands, "compose.json": JSON.stringify({ services }) });
  writeBusyBoxImage(join(folder, "images"), "app:1", { files });
  return folder;
}

function musl(skip: Skip): string {
  const folder = folderWith({
    script: "rtqwf1cgv2uq",
    singleton_driver_act: "$TEST_DIR/helper_scripted $TEST_DIR/script >log",
    eventually_act: "tr -cd 1-3 <log >digits; $TEST_DIR/helper_scripted digits",
  });
  execFileSync(needed("musl-gcc", skip), [
    "-O1",
    "-w",
    "-o",
    join(folder, "helper_scripted"),
    join(import.meta.dirname, "scripted.c"),
  ]);
  return folder;
}

function node(): string {
  const source = `const fs = require("fs");
    require("http").createServer((_, reply) => {
      require("child_process").execSync("echo >>count");
      fs.stat("count", (_, { size }) => reply.end(String(size - 1)));
    }).listen(8000)`;
  return counterWith(`${process.execPath} $TEST_DIR/counter.cjs`, { "counter.cjs": source });
}

/** With its counters in a mapped file, the JVM would leave the tree at once. */
function java(skip: Skip): string {
  const folder = counterWith("java -XX:-UsePerfData -cp $TEST_DIR Counter");
  execFileSync(needed("javac", skip), ["-d", folder, join(import.meta.dirname, "images/Counter.java")]);
  return folder;
}

/** Returns the first runs of a default search. */
async function runsOf(target: string, runsMax: number, { jobs = 1, remembers = false } = {}): Promise<FinishedTask[]> {
  vi.stubEnv("FAULTLINE_REMEMBER", remembers ? "1" : "0");
  const pool = new Pool({
    jobs,
    mode: defaultMode,
    areRunsLong: true,
    signal: new AbortController().signal,
  });
  vi.unstubAllEnvs();
  const { finished, doubts } = await searched(target, { pool, runsMax }).finally(() => pool.close());
  expect(finished, doubts.join()).toHaveLength(runsMax);
  return finished;
}

const outcomeOf = ({ result: { digest, verdict } }: Pick<FinishedTask, "result">): string => `${digest} ${verdict}`;

test.for([
  { name: "SQLite", plans: 100, targetOf: example("sqlite", "sqlite3") },
  { name: "an image", plans: 30, targetOf: image },
  { name: "musl", plans: 40, targetOf: musl },
  { name: "Redis", plans: 15, targetOf: example("job-queue", "redis-server") },
  { name: "Node", plans: 10, targetOf: node },
  { name: "the JVM", plans: 6, targetOf: java },
])("$plans plans of $name keep their digests", { timeout: 900_000 }, async ({ plans, targetOf }, { skip }) => {
  // Unlike a search, this never falls back to real processes.
  const programs = new RememberedPrograms();
  onTestFinished(() => programs.clear());
  for (const [position, real] of (await runsOf(targetOf(skip), plans)).entries()) {
    const { plan = expect.unreachable("a folder has plans"), inquiry } = real.task;
    const { value, recalled } = await programs.serve("remembered", (launch) =>
      runOnGuests(plan, { ...defaultMode, isAttempt: true, launch }, inquiry),
    );
    expect([value.result.digest, recalled > 0]).toEqual([real.result.digest, position > 0]);
  }
});

test("a search on two jobs makes the same 40 runs as one on real processes", { timeout: 900_000 }, async ({ skip }) => {
  const target = image(skip);
  const real = await runsOf(target, 40);
  const printed = vi.spyOn(process.stderr, "write");
  onTestFinished(() => printed.mockRestore());
  expect((await runsOf(target, 40, { jobs: 2, remembers: true })).map(outcomeOf)).toEqual(real.map(outcomeOf));
  expect(printed.mock.calls.join()).not.toContain("from its start");
});

test.for(["SIGINT", "SIGKILL"] as const)("no copy outlives a search that gets %s", async (signal) => {
  const root = join(import.meta.dirname, "../../..");
  const target = folderWith({
    singleton_driver_add: "for n in 1 2 3; do date >>log; sync; done",
    eventually_read: "cat log || true",
  });
  const flags = ["--target", target, "--jobs", "1", "--seeds", "1000", "--out", temporaryFolder()];
  const search = spawn(process.execPath, [join(root, "dist/faultline.js"), "sim", ...flags], { stdio: "ignore" });
  onTestFinished(() => void search.kill("SIGKILL"));
  let copies: number[] = [];
  await waitUntil(async () => {
    assert(search.exitCode === null, "the search goes on");
    copies = copiesOf(search.pid);
    return copies.length > 2;
  }, "the search has copies");
  search.kill(signal);
  await once(search, "exit");
  // After SIGKILL, process 1 must collect the zombies, which have no working directory.
  if (signal === "SIGINT") expect(copies.filter((id) => existsSync(`/proc/${id}`))).toEqual([]);
  else await waitUntil(() => !copies.some((id) => existsSync(`/proc/${id}/cwd`)), "the copies have ended");
});
