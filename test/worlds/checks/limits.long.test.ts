/*
 * What the simulator tells about slow and stuck servers, and what its trial learns.
 */
import { describe, expect, test } from "vitest";
import { buildMsMax, whyNoGo } from "../../sim/go/go.ts";
import { type Case, faultline, runIn, shutdown, targetOf } from "./runs.ts";

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test.each<[string, string, Case]>([
    ["no-progress", "read-only", {}],
    ["majority-stuck", "read-only", { audits: ["majority"] }],
    ["not-ready", "not-ready", { audits: ["restarts"] }],
    ["final-reads", "write-only", {}],
    ["shutdown-late", "never-stops", { faults: shutdown }],
  ])("a violation of %s says whether the server is slow or stuck", async (rule, flaw, given) => {
    const remedyOf = async (name: string) => {
      const { checks } = await runIn("wasm", { ...given, settings: { flaw: name } });
      return checks.flatMap(({ violations }) => violations).find((it) => it.rule === rule)?.limitRemedy;
    };
    expect(await remedyOf(flaw)).toMatch(/^the server is stuck/);
    expect(await remedyOf(`${flaw}-slow`)).toMatch(/^the server is slow.*within (?:[34]\d|2)\d{3} ms.*limits: /);
  });

  test.each(["slow-reads", "slow-writes"])(
    "a server with %s after a restart is told to raise only callMs",
    async (flaw) => {
      const { checks } = await runIn("wasm", { settings: { flaw } });
      expect(checks.find(({ verdict }) => verdict === "violated")?.detail).toMatch(
        /took 120\d\d ms.*limits: \{ callMs: 25000 \}/,
      );
    },
  );

  test.each([
    [{ flaw: "slow-start" }, 0, /is slow, but not stuck, so its runs get limits: \{ startMs: 6\d000 \}/],
    [{ flaw: "slow-calls" }, 0, /its runs get limits: \{ callMs: 7000/],
    [{ flaw: "slow-start", startMs: "9000" }, 2, /needs more than its startMs of 9000; raise it to 6\d000/],
    [{ follower: "never-helps", nodes: "5" }, 1, /doubt +only some majorities take writes, even without faults/],
    [{ except: "fillDisk" }, 0, /untested fault fillDisk: the store file excludes it: a test says so\n/],
  ])("a command on %j ends with %i", (settings, code, line) => {
    const file = `import { at, scenario } from "faultline";
      export default scenario({ name: "kill", durationMs: 8000, faults: [at(7000).kill("n1"), at(7100).restart("n1")] });`;
    const args = [
      "sim",
      "--verbose",
      "--from",
      "./kill.ts",
      "--seed",
      "1",
      "--jobs",
      "1",
      "--target",
      targetOf(settings),
    ];
    const { status, stdout, stderr } = faultline(args, { "kill.ts": file });
    expect([stdout + stderr, status]).toEqual([expect.stringMatching(line), code]);
  });
});
