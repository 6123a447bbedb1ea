/*
 * Whole runs of a store file with `inProcess`, through `runScenario` and `replay --debug`.
 */

import { spawn } from "node:child_process";
import { on, once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { faultPlan } from "../../../../check.ts";
import { at } from "../../../../index.ts";
import { commandFile } from "../../../../reports/host/bundles.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { markGenerated } from "../../../../sim/targets/client/properties/generated.ts";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { expectVerdict, file, load, powerLoss, runOf } from "./relay-runs.ts";

test("an outgoing connection obeys the partition of its node, and the run repeats", async () => {
  const run = await runOf("correct", [at(500).isolate("n2")]);
  const history = run?.history ?? [];
  const answered = new Set(history.flatMap((it) => (it.type === "return" && it.outcome === "ok" ? it.id : [])));
  const outcomesAt = (member: string, fromMs: number, untilMs: number) =>
    new Set(
      history.flatMap((it) =>
        it.type === "call" && it.member === member && it.atMs >= fromMs && it.atMs < untilMs ? answered.has(it.id) : [],
      ),
    );
  expect(run?.verdict).toBe("holds");
  expect(outcomesAt("n2", 0, 400)).toContain(true);
  expect(outcomesAt("n2", 501, 1_600)).toEqual(new Set([false]));
  expect(outcomesAt("n1", 501, 1_600)).toEqual(new Set([true]));
  expect((await runOf("correct", [at(500).isolate("n2")]))?.digest).toBe(run?.digest);
});

test("the search omits stalls, and says so", async () => {
  const [run] = await runScenario("store-faults", {
    target: `${file}:mode=correct`,
    seeds: [8],
    out: temporaryFolder(),
  });
  expect(run?.verdict, run?.failure).toBe("holds");
  const faults = run?.history.flatMap((it) => (it.type === "fault" ? it.fault : []));
  expect(faults).toContain("pause");
  expect(faults).not.toContain("stall");
  expect(run?.untested.filter(({ name }) => name === "stall")).toMatchObject([
    { reason: expect.stringContaining("inProcess") },
  ]);
});

test("a generated crash before all writes, or an excluded fault, is no counterexample", async () => {
  expect((await runOf("correct", markGenerated([powerLoss(0)], 2)))?.verdict).toBe("holds");
  expect(await runOf("correct", markGenerated([at(5).fillDisk("n1")], 2))).toMatchObject({
    verdict: "holds",
    untested: expect.arrayContaining([expect.objectContaining({ name: "fillDisk", isWarning: true })]),
  });
});

test("an excluded fault is refused if the user has written it, or has given its kind to faultPlan", async () => {
  for (const faults of [[at(5).fillDisk("n1")], markGenerated([at(5).fillDisk("n1")], 2, true)])
    await expect(runOf("correct", faults)).rejects.toThrow("the store file excludes it");
});

test("concurrent failures of generated plans are printed at once, and each keeps its own plan", async () => {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  const options = { target: `${file}:mode=crash`, out: temporaryFolder() };
  const expectOwnPlan = async (atMs: number) => {
    const [run] = await runScenario(load, { ...options, faults: markGenerated([powerLoss(atMs)], 2) });
    const plan = join(run?.report ?? "", "../plan.json");
    expect(written).toHaveBeenCalledWith(
      expect.stringMatching(`^faultline: seed 1 fails, .*TypeError.*\nrepeat .*replay ${RegExp.escape(plan)}\n`),
    );
    expect(readFileSync(plan, "utf8")).toMatch(new RegExp(`"atMs": ?${atMs}\\b`));
    expect(run?.failure).toMatch(/shrunk +from \d+ to \d parts?/);
    return plan;
  };
  expect(new Set(await Promise.all([1_900, 1_800].map(expectOwnPlan))).size).toBe(2);
});

test("a property shrinks its first failure once and writes one report, also with fake timers", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const options = { target: `${file}:mode=crash`, out: temporaryFolder() };
  const failures: string[] = [];
  const plans = faultPlan({ kinds: ["powerLoss"], members: 2, clients: false, durationMs: 2_000, faultsMax: 2 });
  const property = fc.asyncProperty(plans, async (faults) => {
    const [run] = await runScenario(load, { ...options, faults });
    if (run?.failure !== undefined) failures.push(run.failure);
    return run?.failure === undefined;
  });
  await expect(fc.assert(property, { seed: 1 })).rejects.toThrow("Shrunk 0 time");
  expect(failures).toEqual([expect.stringMatching(/shrunk +from \d+ to \d parts?/)]);
  expect(globSync("*/*/report.html", { cwd: options.out })).toHaveLength(1);
});

test("faults that were generated for another number of nodes get an error", async () => {
  await expect(runOf("correct", markGenerated([], 3))).rejects.toThrow("give faultPlan members: 2");
});

test.each([
  ["unsynced", "violated", /lost-write/],
  ["child", "unknown", /n1 uses child_process.fork at relay-server.mjs:9:.*--guest native/],
  ["storm", "violated", /n1 exceeds the budget .* it keeps sending messages/],
])("the mode %s is %s", expectVerdict);

test("a command with a missing module gets an error", async () => {
  const target = `${file}:server=missing.ts`;
  await expect(runScenario(load, { target })).rejects.toThrow("missing.ts is no file; give the path");
});

test("a debugger gets the sources and stops in a node, and the run stays the same", async () => {
  const run = await runOf("unsynced", [powerLoss(1_900)]);
  const words = ["replay", dirname(run?.report ?? ""), "--debug", "--json", "--out", temporaryFolder()];
  const child = spawn(process.execPath, ["--inspect-port=0", commandFile, ...words]);
  onTestFinished(() => void child.kill());
  const [line] = await once(
    createInterface(child.stderr).on("line", function (this: NodeJS.EventEmitter, it) {
      if (it.includes("ws://")) this.emit("address", it);
    }),
    "address",
  );
  const socket = new WebSocket(line.slice(line.indexOf("ws://")));
  const send = (method: string, params = {}): void => socket.send(JSON.stringify({ id: 1, method, params }));
  await once(socket, "open");
  send("Debugger.enable");
  send("Runtime.runIfWaitingForDebugger");
  const seen: string[] = [];
  let scriptId: unknown;
  for await (const [message] of on(socket, "message")) {
    const { method, params, result } = JSON.parse(message);
    if (params?.url === new URL("relay-server.mjs", import.meta.url).href) {
      scriptId = params.scriptId;
      seen.push(...JSON.parse(atob(params.sourceMapURL.split(",")[1])).sources);
    } else if (result?.scriptSource) {
      const lineNumber = result.scriptSource.split("\n").findIndex((it: string) => it.includes("renameSync"));
      send("Debugger.setBreakpoint", {
        location: { scriptId, lineNumber },
        condition: 'process.env.HOSTNAME === "n1"',
      });
      send("Debugger.resume");
    } else if (method === "Debugger.paused") {
      seen.push(params.callFrames[0].functionName);
      if (params.hitBreakpoints.length > 0) break;
      send("Debugger.getScriptSource", { scriptId });
    }
  }
  socket.close();
  expect(seen).toEqual(expect.arrayContaining([new URL("relay-server.mjs", import.meta.url).href, "answer"]));
  expect(JSON.parse(await text(child.stdout))).toMatchObject({ verdict: "violated", digest: run?.digest });
});

test("a result of a wrong type after a fault is a finding", async () => {
  const { failure } = (await runOf("late-number", [powerLoss(1_000)])) ?? expect.unreachable();
  expect(failure).toMatch(
    /result-types.*read\(".*"\) at n\d .*it returned 7.*Either the server has answered wrongly, or read in/s,
  );
});

test("a result of a wrong type in the baseline run is a usage error", async () => {
  await expect(runOf("numbers", [])).rejects.toThrow("read: it returned 7; return a string");
});

test("an answer that breaks an assertion of the store file is a violation", async () => {
  const run = await runOf("torn", [powerLoss(1_000)]);
  expect(run?.verdict).toBe("violated");
  expect(run?.failure).toMatch(/read\(".*"\) at n\d breaks an assertion of the store file: the value is torn/);
});

test("a cut answer without a fault is a doubt, which its own advice settles", async () => {
  const run = await runOf("cut", [powerLoss(1_000)]);
  expect(run?.verdict).toBe("unknown");
  expect(run?.failure).toMatch(/read cannot decode an answer.*write allowErrors: \["Unterminated string/s);
  expect((await runOf("cut,allows=Unterminated string", [powerLoss(1_000)]))?.verdict).toBe("holds");
});

test("a write that is lost without any fault is a violation with a shrunk plan", async () => {
  const run = await runOf("drops", []);
  expect(run).toMatchObject({ scenario: "store-trial", verdict: "violated" });
  expect(run?.failure).toMatch(/No fault is needed.*shrunk +from \d+ to \d\d? parts/s);
});

test("an operation that leaks descriptors is a violation", async () => {
  const faults: ProgramFault[] = [{ atMs: 500, fault: { fault: "operation", name: "open", target: "n1" } }];
  const leaksOf = async (mode: string) => (await runOf(mode, faults))?.checks.find(({ name }) => name === "leaks");
  expect([await leaksOf("opens"), await leaksOf("opens-and-closes")]).toMatchObject([
    { verdict: "violated" },
    { verdict: "holds" },
  ]);
});
