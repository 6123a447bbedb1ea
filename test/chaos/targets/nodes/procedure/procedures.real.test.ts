/*
 * `faultline drill --target nodes:FILE -- COMMAND` on three local members of stock etcd.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { whyNoStockEtcd } from "../../../cluster/stock-etcd.ts";
import { drill, eachOutage, rollingRestart } from "./procedure-drill.ts";

beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

test("a rolling restart holds, with a row for each outage and the command's output", async () => {
  const { cwd, ended } = await drill(`${rollingRestart}; echo done >/dev/stderr`);
  const { code, stderr, run, failed, outages } = await ended;
  expect(run.cluster?.notes).toEqual([expect.stringMatching(/^the command exited with code 0 /)]);
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toEqual(expect.arrayContaining(eachOutage));
  expect(run.checks.map(({ name }) => name)).toEqual(
    expect.arrayContaining(["linearizable", "watch", "durable", "replicas", "procedure", "failover-limit"]),
  );
  const output = "restarting n1\nrestarting n2\nrestarting n3\ndone\n";
  expect(readFileSync(join(cwd, run.run, "command.log"), "utf8")).toBe(output);
  expect(stderr).toContain("restarting n3\n");
});

test("a script that stops two of three members violates only failover-limit, and the run waits for them", async () => {
  const script = "node stop n1; node stop n2; (sleep 5; node start n1; node start n2) &";
  const { code, stderr, run, failed, outages } = await (await drill(script, { "failover-limit": 3_000 })).ended;
  expect({ code, failed }, stderr).toEqual({ code: 1, failed: ["failover-limit violated"] });
  expect(outages).toEqual(expect.arrayContaining(["outage n1", "outage n2"]));
  expect(run.cluster?.nodes.map(({ serves }) => serves)).toEqual([true, true, true]);
  expect(run.cluster?.notes).toContainEqual(
    expect.stringMatching(/^the cluster had no quorum for about .*: n1, n2 did not/),
  );
});

test("restarts during a stall of the drill are unknown under keep-quorum, with that cause", async () => {
  const script = `trap 'kill -CONT $PPID' EXIT; kill -STOP $PPID; ${rollingRestart}`;
  const { stderr, run, failed } = await (await drill(script, { "keep-quorum": true })).ended;
  expect({ verdict: run.verdict, failed }, stderr).toEqual({ verdict: "unknown", failed: ["procedure unknown"] });
  expect(stderr).toContain(
    "the drill could not see whether half of the voters were away at the same time (n1, n2, n3;",
  );
});

test("--force-new-cluster on one member loses the writes that the others have acknowledged without it", async () => {
  const script = `node stop n1; node wait n2; sleep 2; node start n1 --force-new-cluster; node wait n1`;
  const settings = { "command-timeout": 3 };
  const { code, stderr, failed } = await (await drill(script, settings)).ended;
  expect(failed, stderr).toEqual(expect.arrayContaining(["linearizable violated", "durable violated"]));
  expect(stderr).toMatch(/^impact +lost writes: at least \d+ acknowledged write/m);
  expect(code).toBe(1);
});

test("a failed command, a failed steady and a node that stays down each violate procedure", async () => {
  const settings = { "command-timeout": 8, steady: "test ! -e broken" };
  const { code, stderr, run, failed, rules } = await (await drill("touch broken; node stop n3; exit 7", settings))
    .ended;
  expect({ code, failed }, stderr).toEqual({ code: 1, failed: ["procedure violated"] });
  expect(rules).toEqual(["procedure-failed", "node-stays-away", "steady-failed"]);
  expect(stderr).toContain("note     your command exited with code 7\n");
  expect(run.cluster).toMatchObject({ procedure: { exitCode: 7 }, nodes: [{}, {}, { serves: false }] });
});

test("Ctrl-C reaches the command, waits for its end, checks the history, and starts no node", async () => {
  const { cwd, child, ended } = await drill("trap 'sleep 1; exit 9' INT; node stop n3; touch stopped; sleep 200");
  await waitUntil(() => existsSync(join(cwd, "stopped")) || child.exitCode !== null, "the stop of n3");
  child.kill("SIGINT");
  const { code, stderr, run, failed } = await ended;
  expect(failed, stderr).toContain("procedure unknown");
  expect(run.checks).toContainEqual(expect.objectContaining({ name: "linearizable", verdict: "holds" }));
  expect(run.cluster).toMatchObject({ procedure: { exitCode: 9 }, nodes: [{}, {}, { serves: false }] });
  expect(code).toBe(130);
});

test.each([
  ["hangs", "touch seen; sleep 200", ["quorum-lost", "steady-failed"]],
  ["has failed", "(sleep 2; touch seen) & exit 3", ["procedure-failed", "quorum-lost", "steady-failed"]],
])("Ctrl-C keeps the earlier violations of a command that %s", async (_, end, expected) => {
  const script = `touch broken; node stop n1; node stop n2; sleep 4; ${end}`;
  const { cwd, child, ended } = await drill(script, { "keep-quorum": true, steady: "test ! -e broken" });
  await waitUntil(() => existsSync(join(cwd, "seen")) || child.exitCode !== null, "the loss of the quorum");
  child.kill("SIGINT");
  const { code, stderr, rules } = await ended;
  expect({ code, rules }, stderr).toEqual({ code: 1, rules: expected });
});

test("the command and its log go on after the drill is killed", async () => {
  const script = `touch started; until [ -e killed ]; do sleep 0.1; done; echo late`;
  const { cwd, child, ended } = await drill(script);
  await waitUntil(() => existsSync(join(cwd, "started")) || child.exitCode !== null, "the start of the command");
  child.kill("SIGKILL");
  await expect(ended).rejects.toThrow();
  writeFileSync(join(cwd, "killed"), "");
  const run = readdirSync(join(cwd, "reports/out")).find((name) => name.startsWith("procedure-"));
  const log = join(cwd, "reports/out", run ?? expect.fail("no run directory"), "command.log");
  await waitUntil(() => readFileSync(log, "utf8") === "late\n", "the last line of the command");
});
