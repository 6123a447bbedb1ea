/*
 * The process that runs a store file, and one drill of a real Redis.
 */
import { chmodSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { StoreProcess } from "../../../../chaos/targets/store/store-process.ts";
import { compileStore } from "../../../../reports/load/compile-store.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { whyNoRedis } from "../../../kit/redis.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitMsMax } from "../../../kit/wait-until.ts";
import { root } from "../../../tidy/sources.ts";
import { drillPlanOf } from "../../drill/drill-plan.ts";
import { drill, scenarioWith, storeFile } from "./store-files.ts";

/** Runs the first of the files. */
async function hostOf(files: { readonly [name: string]: string }) {
  const folder = realpathSync(temporaryFolder(files));
  const [name = ""] = Object.keys(files);
  const log = join(folder, "log");
  const host = new StoreProcess({ name, settings: [], ...(await compileStore(join(folder, name))) }, log);
  onTestFinished(() => host.close());
  await host.load([{ name: "n1", id: 1, host: "127.0.0.1", ports: {}, directory: folder }]);
  return { host, folder, log };
}

describe("a store file", () => {
  test.each([
    ["makes a mistake", "read: (map) => map.find(),", /s\.ts:9:\d+: read: .*not a function/],
    ["returns a wrong type", "read: () => 7,", "read: it returned 7"],
    [
      "throws in a timer",
      'read() { setTimeout(() => { throw new Error("late"); }); },',
      /s\.ts:9:\d+: unhandled.*late/,
    ],
    ["leaves a rejection unhandled", 'read() { Promise.reject("lost"); },', "unhandled error: lost"],
    ["misspells a call in close", 'read() { throw new Error("no"); }, close: (map) => map.end(),', ": close: "],
    ["throws in isNotDone", 'read() { throw new Error("no"); }, isNotDone: () => JSON.parse("{"),', ": isNotDone: "],
    ["ends its process", "read: () => process.exit(0),", "has ended (exit code 0)"],
    ["is killed", 'read() { process.kill(process.pid, "SIGKILL"); },', "has ended (SIGKILL)"],
  ])("that %s has failed", async (_case, more, message) => {
    const { host } = await hostOf({ "s.ts": storeFile(more) });
    await host.ask(waitMsMax, "read", 0, "k");
    await expect.poll(() => host.failure?.message ?? "").toMatch(message);
  });

  test("has not failed if its client reports a broken connection, in a call or without a listener", async () => {
    const more = `read() { require("node:net").connect(__dirname + "/absent"); throw new Error("refused"); },
      close() { throw new Error("closed already"); },`;
    const { host, log } = await hostOf({ "s.ts": storeFile(more) });
    expect(await host.ask(waitMsMax, "read", 0, "k")).toMatchObject({ error: { message: "refused" } });
    await expect.poll(() => readFileSync(log, "utf8")).toMatch(/unhandled: .*ENOENT/);
    // Its answer follows the reports of both errors.
    await host.ask(waitMsMax, "connect", 0);
    expect(host.failure).toBeUndefined();
  });

  test("has failed if it blocks its process", async () => {
    const { host } = await hostOf({
      "s.ts": storeFile("read() { Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0); },"),
    });
    host.call("read", 0, ["k"], () => undefined);
    vi.useFakeTimers({ toFake: ["setInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    host.watch();
    vi.advanceTimersByTime(4_000);
    expect(host.failure?.message).toContain("s.ts blocked its process for more than 3 s (open calls: read)");
  });

  test("must have a call that shows the effect of a write", async () => {
    const loading = hostOf({ "s.ts": storeFile("promises: [], read: undefined,") });
    await expect(loading).rejects.toThrow("add read or compareAndSet");
  });

  test("and each of its imports know their own places, as under Node", async () => {
    const { host, folder } = await hostOf({
      "s.cjs": `#!/usr/bin/env node
        const places = [__dirname, __filename, ...require("./lib/a.js"), ...require("./lib/b.ts").default];
        module.exports = { nodes: 1, ports: ["a"], promises: [], connect() {}, write() {}, read: () => places.join() };`,
      "lib/a.js": 'module.exports = [__filename, require.resolve("./b.ts")];',
      "lib/b.ts": `import { createRequire } from "node:module";
        const require = createRequire(import.meta.url), __dirname: string = "own";
        const { dirname } = import.meta;
        export default [dirname, __dirname, require.resolve("./a.js"), import.meta.resolve("./c")];`,
    });
    const paths = ["", "s.cjs", "lib/a.js", "lib/b.ts", "lib"].map((path) => join(folder, path));
    const value = [...paths, "own", join(folder, "lib/a.js"), pathToFileURL(join(folder, "lib/c"))].join();
    expect(await host.ask(waitMsMax, "read", 0, "k")).toEqual({ value });
  });
});

test.each([
  ["1.13.9", undefined],
  ["1.14.0", -1],
  ["2.0.0", -1],
])("the example for Consul %s sets the port grpc_tls to %s", async (version, port) => {
  const bin = temporaryFolder({ consul: `#!/bin/sh\necho Consul v${version}` });
  chmodSync(join(bin, "consul"), 0o755);
  vi.stubEnv("PATH", bin);
  onTestFinished(() => void vi.unstubAllEnvs());
  const example = join(root, "chaos/drill/targets/store/examples/consul.ts");
  const { host, folder } = await hostOf({ "s.ts": `export { default } from ${JSON.stringify(example)};` });
  await host.require(waitMsMax, "prepare", 0);
  expect(JSON.parse(readFileSync(join(folder, "config.json"), "utf8")).ports.grpc_tls).toBe(port);
});

test.skipIf(whyNoRedis() !== undefined)(`one Redis keeps each write across a crash ${whyNoRedis() ?? ""}`, async () => {
  // A sole node needs no election, and the limit for progress begins after the restart.
  const plan = drillPlanOf([at(500).powerLoss("n1"), at(600).restart("all")], 1_000, 1);
  const files = { "plan.json": serialisePlan(plan) };
  const { code, stdout, stderr } = await drill("--plan plan.json --target redis --json", files);
  expect(code, stdout + stderr).toBe(0);
  expect(JSON.parse(stdout).checks).toEqual(
    expect.arrayContaining(
      ["linearizable", "durable", "progress"].map((name) => expect.objectContaining({ name, verdict: "holds" })),
    ),
  );
});

describe("a fault that a store cannot have", () => {
  test("is refused before the baseline run", async () => {
    const files = { "s.ts": storeFile(""), ...scenarioWith('at(1).copyDisk("n1", "a"), at(9).restoreDisk("a")') };
    const { code, stderr } = await drill("--from faults.ts --target s.ts", files);
    expect(stderr).toContain("cannot have its fault copyDisk");
    expect(stderr).not.toContain("trying");
    expect(code).toBe(2);
  });

  test("hides no violation of the baseline run, if only that run shows the lack", async ({ skip }) => {
    // The test of the clock runs `version`, which fails once a node has started.
    const more = `write: ((count) => (map, key, value) => (++count > 20 && count % 2 === 0) || map.set(key, value))(0),
      start: () => ["sh", "-c", \`touch \${__dirname}/ran; exec sleep 999\`],
      version: ["sh", "-c", \`test ! -e \${__dirname}/ran\`],
      except: { utf8: "the baseline run would wait minutes for a lost value" },`;
    const files = { "s.ts": storeFile(more), ...scenarioWith('at(1).clockJump("n1", 5000)') };
    const { code, stdout, stderr } = await drill("--from faults.ts --target s.ts", files);
    skip(stderr.includes("libfaketime is not installed"), "libfaketime is not installed");
    expect(stdout).toMatch(/^violated 1 run/m);
    expect(stderr).toContain("cannot have its fault clockJump");
    expect(code).toBe(1);
  });
});
