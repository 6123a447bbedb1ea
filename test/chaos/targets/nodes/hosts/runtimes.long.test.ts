/*
 * The runtimes of containers and static pods. n1 runs on one emulated machine, and n2 and n3 are local processes.
 */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { programNamed } from "../../../../../chaos/cluster/programs.ts";
import { at } from "../../../../../scenarios/plan/faults/timeline.ts";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { lab, labFolder, labMsMax, on, useLab, whyNoLab } from "./lab.ts";
import { buildLatestEtcd, drill, endpoints, etcdctl, faultline, runsIn, target, untilHealthy } from "./operator.ts";

const script = join(import.meta.dirname, "one-machine.sh");
const oneMachine = (...words: readonly string[]) =>
  promisify(execFile)(script, words, { env: { ...process.env, FAULTLINE_LAB: labFolder } });

const values = {
  kill: "",
  start: "",
  pause: "",
  resume: "",
  cut: "{peer}",
  heal: "",
  copy: "{copy}",
  restore: "{copy}",
};
const commands = Object.fromEntries(
  Object.entries(values).map(([verb, value]) => [verb, `${script} ${verb} {container} ${value}`]),
);
/** The local members get none of these faults, but a file needs each command on each node. */
const unused = Object.fromEntries(["stop", "reboot", "delay", "undelay", "discard"].map((name) => [name, "true"]));
const tlsFiles = { cacert: "ca.crt", cert: "healthcheck-client.crt", key: "healthcheck-client.key" };
const tlsPaths = Object.entries(tlsFiles).map(([key, name]): [string, string] => [
  key,
  join(labFolder, "local/n1/etc/kubernetes/pki/etcd", name),
]);

interface Written {
  readonly nodes: readonly { readonly endpoint: string }[];
  readonly [key: string]: unknown;
}

/** Moves the keys of the machine's runtime to n1, and gives the local members their commands. */
function withLocalMembers({ nodes, systemd, docker, podman, "static-pod": pod, sudo, ...others }: Written): object {
  const locals = nodes.slice(1).map(({ endpoint }, position) => ({
    endpoint,
    container: `${position + 2}`,
    commands: { ...commands, ...unused },
  }));
  const first = { ...nodes[0], systemd, docker, podman, "static-pod": pod, sudo };
  // The drill cannot read the logs of the local members, so it must be told that they panic after a restore.
  return { ...others, "on-old-data": "panics", nodes: [first, ...locals] };
}

const serverPid = async (): Promise<string> => (await on(1, "pgrep -x etcd")).trim();

/** Kills the server behind the runtime's back. */
async function expectRestartAfterCrash(): Promise<void> {
  const before = await serverPid();
  await on(1, `kill -KILL ${before}; timeout 400 sh -c 'until pgrep -x etcd | grep -vx ${before}; do sleep 2; done'`);
  await untilHealthy();
}

const leftovers = `nft list tables | grep faultline; tc qdisc show | grep netem; ls /run | grep faultline
  ps -e -o state=,comm= | grep ^T; find /run/systemd/system -name '*faultline*'`;

const whyNot = whyNoLab();
const lacking = ["kubeadm", "kubelet"].find((name) => programNamed(name) === undefined);

describe.skipIf(whyNot)(whyNot ?? "runtimes on an emulated host", { timeout: labMsMax }, () => {
  let latestEtcd = "";
  beforeAll(async () => {
    latestEtcd = await buildLatestEtcd();
  }, labMsMax);
  // On one processor, the kubelet and the commands of a drill leave etcd less than half of the time.
  useLab(1, 2);
  afterAll(() => oneMachine("down"));

  for (const { setUp, keys } of [
    { setUp: "published", keys: { docker: "etcd", "data-dir": "/var/lib/docker/volumes/etcd-data/_data" } },
    { setUp: "podman", keys: { systemd: "container-etcd", podman: "etcd", "data-dir": "/var/lib/etcd/default" } },
    { setUp: "pod", keys: { "static-pod": "etcd", "data-dir": "/var/lib/etcd", ...tlsFiles } },
  ]) {
    const isPod = setUp === "pod";
    const whySkipped = isPod && lacking && `the set-up pod needs ${lacking}, which conda-forge has in kubernetes`;
    describe.skipIf(whySkipped)(whySkipped || `the set-up ${setUp}`, () => {
      beforeAll(async () => {
        await oneMachine("up", latestEtcd, setUp);
        if (isPod) for (const [key, path] of tlsPaths) vi.stubEnv(`ETCDCTL_${key.toUpperCase()}`, path);
        await untilHealthy();
      }, labMsMax);
      afterAll(() => void vi.unstubAllEnvs());
      // The kubelet's pause before a restart would grow to five minutes with the kills of the earlier tests.
      if (isPod) afterEach(() => on(1, "systemctl restart kubelet"), labMsMax);

      /** Runs init, and the command that it prints for the TLS files. */
      async function discover(): Promise<{ folder: string; file: object }> {
        const folder = temporaryFolder();
        const init = await faultline(folder, "init", "--nodes", "admin@10.0.0.1", "staging.yaml").ended;
        expect(init).toMatchObject({ code: 0, stderr: "" });
        const written: Written = parse(readFileSync(join(folder, "staging.yaml"), "utf8"));
        expect(written).toMatchObject(keys);
        expect(init.stdout).not.toContain("initial-cluster");
        for (const [, fetch] of init.stdout.matchAll(/beside the file: (ssh .*)/g))
          await lab("run", "sh", "-c", `cd ${folder} && ${fetch}`);
        const file = withLocalMembers(written);
        writeFileSync(join(folder, "staging.yaml"), JSON.stringify(file));
        return { folder, file: { ...file, ...(isPod && Object.fromEntries(tlsPaths)) } };
      }

      test("the guide's scenarios hold", async ({ skip }) => {
        skip(!isPod, "the long part hosts-containers runs them on Docker and Podman");
        const { folder } = await discover();
        for (const scenario of ["leader-killed", "leader-cut-off", "stale-snapshot-restored"]) {
          const [, id = ""] = (await etcdctl(endpoints.slice(0, 1).join(), "endpoint", "status")).split(", ");
          await etcdctl(endpoints.join(), "move-leader", id);
          const output = await faultline(folder, "drill", scenario, target, "--seed=1", "--json").ended;
          expect([runsIn(output).length, output.code], output.stderr).toEqual([1, 0]);
        }
      });

      test("each fault takes effect, and the server still restarts after a crash", async () => {
        const { file } = await discover();
        const faults = [
          at(500).copyDisk("n1", "old"),
          at(1_000).pause("n1"),
          at(2_000).resume("n1"),
          at(3_000).isolate("n1"),
          at(4_000).healNetwork(),
          // The local members have their own command for a delay, so it counts only if a client notices it.
          at(5_000).slowLinks("n1", { delayMs: 700 }),
          at(10_000).healNetwork(),
          at(11_000).terminate("n1"),
          at(12_000).restart("n1"),
          at(13_000).restoreDisk("old"),
          at(14_000).restart("n1"),
        ];
        const output = await drill(file, faults).ended;
        const [run] = runsIn(output);
        expect(
          run?.impacts?.map(({ fault }) => fault),
          output.stderr,
        ).toEqual(expect.arrayContaining(["copyDisk", "pause", "isolate", "slowLinks", "terminate", "restoreDisk"]));
        expect(run?.checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
        expect(output).toMatchObject({ code: 0, stdout: expect.stringContaining("that crash is the known panic") });
        expect(await on(1, leftovers)).toBe("");
        await expectRestartAfterCrash();
      });

      test("a server returns if its restart follows the kill at once", async () => {
        const { file } = await discover();
        const output = await drill(file, [at(500).kill("n1"), at(501).restart("n1")]).ended;
        expect([runsIn(output).length, output.code], output.stderr).toEqual([1, 0]);
      });

      test("a killed server stays down, and heals after the drill and its guard are killed", async () => {
        const { file } = await discover();
        const running = drill(file, [at(500).isolate("n1"), at(600).kill("n1"), at(labMsMax).healAll()]);
        await running.untilWritten("history.jsonl", '"fault":"kill"');
        expect(await on(1, "sleep 20; pgrep -x -r S,R,D etcd; nft list tables")).toMatch(
          /^(?:table .*\n)*table inet faultline/,
        );
        await running.vanish();
        await untilHealthy();
        await waitUntil(async () => (await on(1, leftovers)) === "", "the end of the timer");
      });
    });
  }
});
