/*
 * A store file with `inProcess` whose nodes need a real process. needs.long.test.ts has packages and searches.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { scenario } from "../../../../index.ts";
import { commandFile } from "../../../../reports/host/bundles.ts";
import { moduleOf, withCompiledModule } from "../../../../scenarios/targets/store/node-script.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { runScenario } from "../../../../sim.ts";
import { catchOutput } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { expectExit, needing } from "./needs-runs.ts";

const load = scenario({ name: "needs", durationMs: 300 });
afterEach(() => void vi.restoreAllMocks());

test.each([
  ["node server.ts a.ts", "server.ts"],
  ["env A=b.ts /opt/node server 1", "server"],
  ["node --expose-gc server.ts", "server.ts"],
  ["node --env-file .env --import ./hook.mjs -r a.cjs --title=b.js server.mts c.ts", "server.mts"],
  ["node -e run() a.ts", undefined],
  ["node --version", undefined],
  ["redis-server server.ts", undefined],
])("the module of %s is %s", (line, module) => {
  const command = line.split(" ");
  expect(moduleOf(command)).toBe(module);
  expect(withCompiledModule(command, { [module ?? "server.ts"]: "out.mjs" }).join(" ")).toBe(
    module === undefined ? line : line.replace(` ${module}`, " --enable-source-maps out.mjs"),
  );
});

test.each([
  ["node=redis", "n2 runs the program redis-server"],
  ["file=commands", "n1 has 2 commands"],
  ["file=option", "n1 gives node the option --expose-gc"],
  ["file=initialize", "the store file has initialize"],
  ["file=logs", "the store file has logs"],
  ["node=child", "n1 .*true.* at child.mts:4"],
])("a user who insists on the process gets an error for %s", async (settings, need) => {
  const running = runScenario(load, { target: needing(settings), guest: "process", out: temporaryFolder() });
  await expect(running).rejects.toThrow(new RegExp(`${need}.*--guest native`));
});

test("only a simulated store file with inProcess can run in the process", async () => {
  await expect(runScenario(load, { guest: "process" })).rejects.toThrow("options.guest: it applies only to a store");
  await expect(runScenario(load, { target: "redis", guest: "process" })).rejects.toThrow("add inProcess: true");
  await expect(guestOfTarget("faultline-native", "process")).rejects.toThrow("--guest process does not apply");
});

test("a node with an ordinary bug stays in the process", async () => {
  catchOutput();
  const [run] = await runScenario(load, { target: needing("mode=bug"), out: temporaryFolder() });
  expect(run?.failure).toContain("TypeError: an ordinary bug");
  expect(JSON.parse(readFileSync(join(run?.report ?? "", "../plan.json"), "utf8")).store.inProcess).toBe(true);
});

test.each([
  ["probe-forget", /\/bin\/sh.*may be why the run fails.*--guest native/],
  ["package", /absent-package/],
])("the mode %s is no reason for native guests", async (mode, problem) => {
  const printed = catchOutput();
  const running = runScenario(load, { target: needing(`mode=${mode}`), out: temporaryFolder() });
  await expect(running).rejects.toThrow(problem);
  expect(printed.stderr).not.toContain("needs a real process");
});

test("without native guests, the error has the need and the obstacle", () => {
  const line = `node --no-addons ${commandFile} sim --target ${needing("node=child")}`;
  expectExit(temporaryFolder(), line, 2, /real process \(n1 .*child.mts:4.*must run as a native guest, but /);
});

test.skipIf(whyNotNative())("runScenario continues with native guests, and says why and what it loses", async () => {
  const printed = catchOutput();
  const [run] = await runScenario(load, { target: needing("node=child"), out: temporaryFolder() });
  expect(printed.stderr).toMatch(
    /needs a real process \(n1 .*child.mts:4.*without the fault lateFileCalls and .*--debug\n/,
  );
  expect(run).toMatchObject({
    verdict: "holds",
    untested: expect.arrayContaining([expect.objectContaining({ name: "lateFileCalls" })]),
  });
});
