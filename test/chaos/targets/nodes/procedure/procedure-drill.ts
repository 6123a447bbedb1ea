/*
 * Runs `faultline drill --target nodes:FILE -- COMMAND` on three local members of stock etcd.
 */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, onTestFinished } from "vitest";
import { freePorts } from "../../../../../chaos/cluster/link/free-ports.ts";
import { faultlineCommand } from "../../../../../chaos/cluster/programs.ts";
import type { RunResult } from "../../../../../scenarios/verdict/run-result.ts";
import { stockEtcd } from "../../../cluster/stock-etcd.ts";

export const names = ["n1", "n2", "n3"];
export const eachOutage = names.map((name) => `outage ${name}`);

type PrintedRun = Pick<RunResult, "verdict" | "checks" | "cluster" | "impacts" | "unavailableMs"> & {
  readonly run: string;
};

/** A member is down for longer than the pause between two probes. */
export const rollingRestart = `for name in n1 n2 n3; do
  echo "restarting $name"; node stop $name; sleep 1; node start $name; node wait $name
done`;

/** The functions of each script. `ctl` repeats a call that etcd refuses shortly after a change of members. */
const functions = `node() { sh node.sh "$@"; }
ctl() { until etcdctl --endpoints $client_n1,$client_n2 "$@"; do sleep 1; done; }
id() { ctl member list | grep "$1," | cut -d, -f1; }`;

/** Replaces n3 by n4, which has other ports and gets these flags. */
export const replacement = (flags = ""): string => `node stop n3; ctl member remove $(id $peer_n3)
  ctl member add n4 --peer-urls $peer_n4
  MEMBERS=n1=$peer_n1,n2=$peer_n2,n4=$peer_n4 node start n4 --initial-cluster-state existing ${flags}; node wait n4`;

interface Setup {
  /** The puts before the drill. */
  readonly writes?: number;
}

/** Starts a cluster, and a drill with this script. The file has a preset and logins, but any use of ssh fails. */
export async function drill(script: string, settings: object = {}, { writes = 0 }: Setup = {}) {
  const urls = (await freePorts(8)).map((port) => `http://127.0.0.1:${port}`);
  const nodes = names.map((name, at) => ({ endpoint: urls[at], ssh: `${name}@127.0.0.1` }));
  const cwd = mkdtempSync(join(tmpdir(), "faultline-procedure-"));
  onTestFinished(() => {
    spawnSync("sh", ["-c", "kill -KILL $(cat *.pid)"], { cwd });
    rmSync(cwd, { recursive: true, force: true, maxRetries: 5 });
  });
  const files = {
    "node.sh": readFileSync(join(import.meta.dirname, "node.sh")),
    "cluster.sh": [
      `export ETCDCTL_API=3; binary=${stockEtcd.binary}; PATH=${dirname(stockEtcd.binary)}:$PATH`,
      ...[...names, "n4"].map((name, at) => `client_${name}=${urls[at]} peer_${name}=${urls[4 + at]}`),
      "members=n1=$peer_n1,n2=$peer_n2,n3=$peer_n3",
    ].join("\n"),
    "procedure.sh": `set -e; . ./cluster.sh; ${functions}\n${script}`,
    "nodes.json": JSON.stringify({
      nodes,
      systemd: "etcd",
      "ssh-options": ["-o", "ProxyCommand=touch logged-in"],
      // On a busy machine, the drill cannot see the order of restarts. Only long tests take the default.
      "keep-quorum": false,
      ...settings,
    }),
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  for (const verb of ["start", "wait"])
    await Promise.all(names.map((name) => promisify(execFile)("sh", ["node.sh", verb, name], { cwd })));
  const put = async () => {
    const response = await fetch(`${urls[0]}/v3/kv/put`, { method: "POST", body: '{"key":"aw==","value":"dg=="}' });
    expect(await response.text()).toContain("revision");
  };
  for (let left = writes; left > 0; left -= 50) await Promise.all(Array.from({ length: Math.min(left, 50) }, put));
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
      const { checks }: PrintedRun = JSON.parse(readFileSync(join(cwd, run.run, "verdict.json"), "utf8"));
      const rules = checks.find(({ name }) => name === "procedure")?.violations.map(({ rule }) => rule);
      return { code, stderr, run, failed, rules, outages: run.impacts?.map((it) => `${it.fault} ${it.nodes}`) };
    },
  );
  return { cwd, child, ended };
}
