/*
 * `faultline drill --target nodes:FILE -- COMMAND` on three local members of stock etcd.
 */

import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { faultlineCommand } from "../../../../chaos/cluster/programs.ts";
import { compareReleases } from "../../../../scenarios/findings/etcd-bugs.ts";
import type { RunResult } from "../../../../scenarios/run.ts";
import { buildNativeEtcd } from "../../../../sim/guest/compile/build-etcd.ts";
import { etcdSourceOf } from "../../../../sim/guest/compile/sources/etcd-source.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../../stock-etcd.ts";

const names = ["n1", "n2", "n3"];
const compileMsMax = 900_000;

type PrintedRun = Pick<RunResult, "verdict" | "checks" | "cluster" | "impacts"> & { readonly run: string };

beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

/** Starts a cluster, and a drill with this script. The file has a preset and logins, but any use of ssh fails. */
async function drill(script: string, settings: object = {}) {
  const urls = (await freePorts(8)).map((port) => `http://127.0.0.1:${port}`);
  const nodes = names.map((name, at) => ({ endpoint: urls[at], ssh: `${name}@127.0.0.1` }));
  const cwd = temporaryFolder({
    "node.sh": readFileSync(join(import.meta.dirname, "node.sh")),
    "cluster.sh": [
      `export ETCDCTL_API=3; binary=${stockEtcd.binary}`,
      ...[...names, "n4"].map((name, at) => `client_${name}=${urls[at]} peer_${name}=${urls[4 + at]}`),
      "members=n1=$peer_n1,n2=$peer_n2,n3=$peer_n3",
    ].join("\n"),
    "procedure.sh": `set -e; . ./cluster.sh; node() { sh node.sh "$@"; }\n${script}`,
    "nodes.json": JSON.stringify({
      nodes,
      systemd: "etcd",
      "ssh-options": ["-o", "ProxyCommand=touch logged-in"],
      "failover-limit": 15_000,
      ...settings,
    }),
  });
  onTestFinished(() => void spawnSync("sh", ["-c", "kill -KILL $(cat *.pid)"], { cwd }));
  for (const verb of ["start", "wait"])
    await Promise.all(names.map((name) => promisify(execFile)("sh", ["node.sh", verb, name], { cwd })));
  const words = ["drill", "--target", "nodes:nodes.json", "--json", "--", "sh", "procedure.sh"];
  const { command, args } = faultlineCommand(...words);
  const child = spawn(command, args, { cwd });
  onTestFinished(() => void child.kill("SIGKILL"));
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]).then(
    ([stdout, stderr, [code]]) => {
      expect(existsSync(join(cwd, "logged-in"))).toBe(false);
      expect(stdout, stderr).not.toBe("");
      const run: PrintedRun = JSON.parse(stdout);
      const failed = run.checks.flatMap(({ name, verdict }) => (verdict === "holds" ? [] : `${name} ${verdict}`));
      return { code, stderr, run, failed, outages: run.impacts?.map((it) => `${it.fault} ${it.nodes}`) };
    },
  );
  return { cwd, child, ended };
}

/** A member is down for longer than the pause between two probes. */
const rollingRestart = `for name in n1 n2 n3; do
  echo "restarting $name"; node stop $name; sleep 1; node start $name; node wait $name
done`;
const eachOutage = names.map((name) => `outage ${name}`);

test("a rolling restart holds, with a row for each outage and the command's output", async () => {
  const { cwd, ended } = await drill(`${rollingRestart}; echo done >/dev/stderr`);
  const { code, stderr, run, failed, outages } = await ended;
  expect(run.cluster?.notes).toHaveLength(1);
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toEqual(expect.arrayContaining(eachOutage));
  expect(run.checks.map(({ name }) => name)).toEqual(
    expect.arrayContaining(["linearizable", "watch", "durable", "replicas", "procedure", "failover-limit"]),
  );
  const output = "restarting n1\nrestarting n2\nrestarting n3\ndone\n";
  expect(readFileSync(join(cwd, run.run, "command.log"), "utf8")).toBe(output);
  expect(stderr).toContain("restarting n3\n");
});

/** Debian has etcd 3.4 or 3.5, and etcd supports no upgrade that skips a minor release. */
const next = "3.5.37";

test("an upgrade to the next release holds", { timeout: compileMsMax }, async ({ skip }) => {
  const installed = /[\d.]+/.exec(spawnSync(stockEtcd.binary, ["--version"], { encoding: "utf8" }).stdout)?.[0] ?? "";
  skip(
    !/^3\.[45]\./.test(installed) || compareReleases(installed, next) >= 0,
    `etcd ${installed} has no upgrade to ${next}`,
  );
  skip(process.env["CI"] !== "true" && spawnSync("go", ["version"]).status !== 0, "Go is not installed");
  const quiet = { signal: AbortSignal.timeout(compileMsMax), onNote: () => undefined, onProgress: () => undefined };
  const { path } = await buildNativeEtcd(etcdSourceOf(`v${next}`), quiet);
  const { code, stderr, run, failed, outages } = await (await drill(`export BINARY=${path}; ${rollingRestart}`)).ended;
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toEqual(expect.arrayContaining(eachOutage));
  for (const name of names)
    expect(run.cluster?.notes).toContainEqual(expect.stringMatching(`^${name} had version .*, and now has ${next}$`));
});

test("a replacement through a learner holds, as do a compaction and a defragmentation; a further member is named", async () => {
  const { ended } = await drill(`
    ctl() { until etcdctl --endpoints $client_n1,$client_n2 "$@"; do sleep 1; done; }
    id() { ctl member list | grep "$peer_n3," | cut -d, -f1; }
    node stop n3; ctl member remove $(id); mv n3 n3.old
    ctl member add n3 --learner --peer-urls $peer_n3
    node start n3 --initial-cluster-state existing; sleep 2
    ctl member promote $(id); node wait n3; sleep 2
    ctl compact $(ctl get none -w fields | awk '/"Revision"/ { print $3 }'); ctl defrag --cluster
    ctl member add n4 --learner --peer-urls $peer_n4`);
  const { code, stderr, run, failed, outages } = await ended;
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toContain("outage n3");
  expect(run.cluster?.notes.slice(1)).toEqual([
    expect.stringMatching(/^n3 was replaced/),
    expect.stringMatching(/^nodes.json lacks the learner \w+ \(not started/),
  ]);
});

test("a script that stops two of three members violates only failover-limit, and the run waits for them", async () => {
  const script = "node stop n1; node stop n2; (sleep 5; node start n1; node start n2) &";
  const { code, stderr, run, failed, outages } = await (await drill(script, { "failover-limit": 3_000 })).ended;
  expect({ code, failed }, stderr).toEqual({ code: 1, failed: ["failover-limit violated"] });
  expect(outages).toEqual(expect.arrayContaining(["outage n1", "outage n2"]));
  expect(run.cluster?.nodes.map(({ serves }) => serves)).toEqual([true, true, true]);
  expect(run.cluster?.notes).toContainEqual(expect.stringMatching(/^no majority of the nodes answered for at least/));
});

test("--force-new-cluster on one member loses the writes that the others have acknowledged without it", async () => {
  const script = `node stop n1; node wait n2; sleep 2; node start n1 --force-new-cluster; node wait n1`;
  const settings = { "command-timeout": 3, "failover-limit": undefined };
  const { code, stderr, failed } = await (await drill(script, settings)).ended;
  expect(stderr).toContain("nodes.json has no failover-limit");
  expect(failed, stderr).toEqual(expect.arrayContaining(["linearizable violated", "durable violated"]));
  expect(stderr).toMatch(/^lost +at least \d+ acknowledged write/m);
  expect(code).toBe(1);
});

test("a failed command, a failed steady and a node that stays down each violate procedure", async () => {
  const settings = { "command-timeout": 8, steady: "test ! -e broken" };
  const { cwd, ended } = await drill("touch broken; node stop n3; exit 7", settings);
  const { code, stderr, run, failed } = await ended;
  const { checks }: PrintedRun = JSON.parse(readFileSync(join(cwd, run.run, "verdict.json"), "utf8"));
  expect({ code, failed }, stderr).toEqual({ code: 1, failed: ["procedure violated"] });
  const { violations = [] } = checks.find(({ name }) => name === "procedure") ?? {};
  expect(violations.map(({ rule }) => rule)).toEqual(["procedure-failed", "node-stays-away", "steady-failed"]);
  expect(stderr).toContain("command  exited with code 7\n");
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
