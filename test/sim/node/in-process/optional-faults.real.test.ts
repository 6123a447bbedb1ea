/*
 * The faults that only some store files get: late file calls, and a connection that goes silent or breaks.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { at, scenario } from "../../../../index.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { withOverrun } from "../../../../scenarios/targets/store/limits.ts";
import { markGenerated } from "../../../../sim/targets/client/properties/generated.ts";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const file = join(import.meta.dirname, "courier.mjs");
const load = scenario({ name: "courier", durationMs: 1_000 });

async function runOf(settings: string, faults: readonly ProgramFault[]) {
  const [run] = await runScenario(load, { target: `${file}:${settings}`, faults, out: temporaryFolder() });
  return run ?? expect.fail("one seed was asked for");
}

const silence = at(500).silenceConnections("n2", { connection: 0 });

test("a node that never gives up a silent connection makes no progress, and one with a timeout does", async () => {
  const run = await runOf("mode=deaf", [silence]);
  expect(run.failure).toMatch(/violates progress.*an open connection from front \(n2\) to keeper \(n1\) falls silent/s);
  const overrun = { rule: "no-progress", limitMs: 9, waitedMs: 90, attempts: 1, hasRecovered: true, slowCallMs: 90 };
  const advice = withOverrun(run, overrun).checks.flatMap(({ violations }) => violations.map((it) => it.limitRemedy));
  expect(advice, "a late recovery is no matter of callMs").toContainEqual(expect.stringContaining("limits.silenceMs"));
  const correct = await runOf("mode=correct", [silence]);
  expect(correct.verdict).toBe("holds");
  expect(correct.history).toContainEqual(expect.objectContaining({ fault: "silenceConnections", result: "done" }));
});

test("a file that does not ask for silent connections gets none, and its result says so", async () => {
  const run = await runOf("mode=deaf,silence=unasked", []);
  expect(run.untested).toContainEqual(
    expect.objectContaining({ name: "silenceConnections", reason: expect.stringContaining("limits.silenceMs") }),
  );
  await expect(runOf("mode=deaf,silence=unasked", [silence])).rejects.toThrow("limits.silenceMs");
});

test("a call whose connection breaks has an unknown outcome, and the history names the message", async () => {
  const faults = [
    at(200).breakConnection({ from: "client", to: "n2", point: "reply" }),
    at(400).breakConnection({ from: "n2", to: "n1", point: "request", percent: 50 }),
    at(400).breakConnection({ from: "all", to: "all", point: "handshake", skip: 1, isOrderly: true }),
    at(400).breakConnection({ from: "n1", to: "n2", point: "reply" }),
  ];
  const { history, checks } = await runOf("mode=correct", faults);
  expect(history.flatMap((it) => (it.type === "fault" && it.fault === "breakConnection" ? it.detail : []))).toEqual([
    expect.stringMatching(/^a connection from a client to n2 is reset: ".+" from n2 is lost$/),
    expect.stringMatching(/^a connection from n2 to n1 is reset: n1 gets only \d+ bytes of "\[/),
    expect.stringMatching(/^a new connection from n2 to n1 is closed: /),
    "no connection carried such a message before the faults ended",
  ]);
  expect(history).toContainEqual(expect.objectContaining({ type: "return", outcome: "unknown" }));
  expect(checks.filter(({ verdict }) => verdict === "violated")).toEqual([]);
});

test("a late write lets a sync overtake it, and the run repeats", async () => {
  const losses = [130, 330, 530, 730, 930].flatMap((ms) => [at(ms).powerLoss("n1"), at(ms + 10).restart("n1")]);
  const late = [at(0).lateFileCalls("n1", { byMs: 20, percent: 50 }), ...losses];
  expect((await runOf("mode=hasty", losses)).verdict).toBe("holds");
  expect((await runOf("mode=hasty", late)).failure).toMatch(
    /file calls of keeper \(n1\) begin up to 20 ms late.*\(n1\) loses power/s,
  );
  const [first, second] = [await runOf("mode=correct", late), await runOf("mode=correct", late)];
  expect([first.verdict, first.digest]).toEqual(["holds", second.digest]);
});

test("a generated fault that waits for a leader asks for isLeader", async () => {
  const run = await runOf("mode=correct", markGenerated([at(100).interrupt({ after: "leaderElected", by: "kill" })]));
  expect(run.untested).toContainEqual(
    expect.objectContaining({ name: "interrupt", reason: expect.stringContaining("add isLeader") }),
  );
});
