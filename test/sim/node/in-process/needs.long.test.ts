/*
 * Nodes of a store file with `inProcess` that become native guests: published packages, and all that follows a failure.
 */

import { execFileSync } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { faultPlan } from "../../../../check.ts";
import { scenario } from "../../../../index.ts";
import { runScenario } from "../../../../sim.ts";
import { withCertificates } from "../../../kit/build.ts";
import { Authority } from "../../../kit/certificates.ts";
import { whyNoRedis } from "../../../kit/redis.ts";
import { runProperty } from "../../../kit/run-property.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { expectExit, needing } from "./needs-runs.ts";

const fallback = /needs a real process/;

function expectToHold(settings: string, need: string): void {
  const pattern = new RegExp(`needs a real process \\(${need}.*, so it runs natively.*^holds`, "ms");
  expectExit(temporaryFolder(), `faultline sim steady --target ${needing(settings)}`, 0, pattern);
}

const levelNode = `import { Level } from "level";
import { directory, serve } from "./serve.mts";

const db = new Level<string, string>(directory + "/db");
await db.open();
serve((key, value) => (value === undefined ? db.get(key) : db.put(key, value, { sync: true })));
`;

describe.skipIf(whyNotNative())("the command continues with native guests", () => {
  test("for the addon of level", () => {
    const folder = temporaryFolder({ "package.json": "{}", "node.mts": levelNode });
    copyFileSync(join(import.meta.dirname, "needs/serve.mts"), join(folder, "serve.mts"));
    const options = { cwd: folder, env: withCertificates(), stdio: "pipe" } as const;
    execFileSync("npm", ["install", "--ignore-scripts", "--no-audit", "level@10.0.0"], options);
    expectToHold(`node=${join(folder, "node.mts")}`, "n1 loads a native addon");
  });

  test("for a TLS server", async () => {
    const folder = temporaryFolder();
    await (await Authority.create(folder)).issue("node", { hosts: ["node"] });
    expectToHold(`node=tls,certificates=${folder}`, "n1 uses tls.createServer");
  });

  test("for a transport of pino", () => expectToHold("node=pino", "n1 uses worker_threads"));

  test.skipIf(whyNoRedis())("for Redis beside a node", () => expectToHold("node=redis", "n2 runs the program redis"));

  test("for a command of initialize in TypeScript", () => expectToHold("file=initialize", "the store file has"));

  test("and a promise without its check holds only if the user has asked for them", () => {
    const [cwd, line] = [temporaryFolder(), `faultline sim steady --target ${needing("node=child,file=raft")}`];
    expectExit(cwd, line, 1, /without the check raft, .*raft was not tested.*--guest native/s);
    expect(expectExit(cwd, `${line} --guest native`, 0, /^holds/m)).not.toMatch(fallback);
  });

  test("and an invariant without its check does not hold in runScenario", async () => {
    const load = scenario({ name: "short", durationMs: 300 });
    const options = { target: needing("node=child,file=invariants"), out: temporaryFolder() };
    expect(await runScenario(load, options)).toMatchObject([
      // The text comes from a replay of the plan, in another process.
      { verdict: "unknown", failure: expect.stringMatching(/own-invariants was not tested.*guest: "native"/s) },
    ]);
  });

  test("only if a start that has missed a file succeeds there", () => {
    expectToHold("mode=probe-insist", "the nodes do not start, and n1 .*/bin/sh");
    const line = `faultline sim --target ${needing("mode=probe-bug")}`;
    expectExit(temporaryFolder(), line, 2, /does not start as a native guest either.*TypeError: an ordinary bug/s);
  });

  test("and repeat, replay, shrink, known failures and merge follow that choice", () => {
    const cwd = temporaryFolder();
    const sim = `faultline sim --target ${needing("node=child,mode=unsynced")} --no-shrink --known known`;
    const output = expectExit(cwd, `${sim} --seeds 1..2 --jobs 2 --shard 1/1 --out out`, 1, /write was lost/);
    expect(output.split(fallback)).toHaveLength(2);
    const [, repeat = "", report = ""] = /^\s*repeat +(.*)$[\s\S]*?^report +(.*)$/m.exec(output) ?? [];
    const { digest } = JSON.parse(readFileSync(join(cwd, report, "../verdict.json"), "utf8"));
    const directory = join(report, "..");
    expect(repeat).toMatch(/^faultline sim .* --guest native$/);
    for (const line of [repeat, `faultline replay ${directory}`])
      expect(expectExit(cwd, `${line} --json`, 1, new RegExp(`"digest":"${digest}"`))).not.toMatch(fallback);
    expect(expectExit(cwd, `faultline shrink ${directory} --shrink-runs 3`, 1, /write was lost/)).not.toMatch(fallback);
    expect(readdirSync(join(cwd, "known"))).not.toEqual([]);
    expectExit(cwd, `${sim} steady`, 1, /write was lost/);
    expect(readFileSync(join(cwd, "out/shard-1-of-1.json"), "utf8")).toContain("--guest native");
    expectExit(cwd, "faultline merge out/shard-1-of-1.json", 1, /write was lost/);
  });

  test("and a property test gets a shrunk plan whose line repeat runs as it is printed", async () => {
    const out = temporaryFolder();
    const durationMs = 500;
    const load = scenario({ name: "generated", durationMs });
    const plans = faultPlan({ kinds: ["powerLoss"], members: 1, clients: false, durationMs, faultsMax: 2 });
    let failure = "";
    const property = fc.property(plans, async (faults) => {
      const [run] = await runScenario(load, { target: needing("node=child,mode=unsynced"), faults, out });
      failure = run?.failure ?? failure;
      return run?.failure === undefined;
    });
    await runProperty(property, { seed: 1, numRuns: 10 });
    expect(failure).toMatch(/shrunk +from \d+ to \d parts/);
    const repeat = /^\s*repeat +(.*)$/m.exec(failure)?.[1];
    expect(expectExit(process.cwd(), `${repeat} --out ${out}`, 1, /^violated/m)).not.toMatch(fallback);
  });
});

test.skipIf(whyNoRedis())("a drill compiles a node beside Redis", () => {
  expectExit(temporaryFolder(), `faultline drill --probe --target ${needing("node=redis,file=option")}`, 0, /checks/);
});
