/*
 * Runs the scripts for containers and static pods on a stand-in for a node. Their signals are real, and reach processes
 * that the test has started. test/chaos/targets/nodes/hosts runs them on the real runtimes.
 */
import { spawn } from "node:child_process";
import { appendFileSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { describe, expect, onTestFinished, test } from "vitest";
import { readProc } from "../../../../chaos/cluster/process/process-tree.ts";
import { commandOn, runCommand } from "../../../../chaos/targets/nodes/control/node-commands.ts";
import { NodeProcesses } from "../../../../chaos/targets/nodes/cycle/node-processes.ts";
import type { Damage } from "../../../../chaos/targets/nodes/file/damages.ts";
import { preflightScript } from "../../../../chaos/targets/nodes/preset/preset.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { type Files, standInNode } from "./stand-in-node.ts";

const id = "c0".repeat(32);
const logs = "var/log/pods/kube-system_etcd-cp1_1f/etcd";
const time = "2020-01-01T00:00:00Z";
const volume = "31 30 8:1 /srv /data rw - ext4 /dev/sda1 rw\n";

/** The folder `container` has its properties. */
const engine = `case $* in
  ps*) ! grep -q running container/State.Status || echo ${id} ;;
  *compose*) cat container/project ;;
  *policy*) echo policy always ;;
  "container inspect"*) cat container/$(echo "$4" | tr -d '{}' | sed 's/^[^.]*[.]//') ;;
  kill* | stop*) echo exited >container/State.Status; [ -e lingers ] || echo 0 >unit/MainPID ;;
  start*) echo running >container/State.Status ;;
  port*) cat container/ports ;;
  events*) exec tail -f container/events ;;
  logs*) cat container/log && : >container/log ;;
esac`;

function startProcess(): number {
  const child = spawn("sleep", ["3600"], { stdio: "ignore" });
  onTestFinished(() => void child.kill("SIGKILL"));
  return Number(child.pid);
}

const stateOf = (pid: number): string => /State:\s(\w)/.exec(readProc(pid, "status") ?? "")?.[1] ?? "gone";
const untilState = (pid: number, state: string) => waitUntil(() => stateOf(pid) === state, `the state ${state}`);

type Kind = "docker" | "podman" | "unit" | "pod";
const keysOf = {
  docker: { systemd: undefined, docker: "db" },
  podman: { systemd: undefined, podman: "db" },
  unit: { podman: "db" },
  pod: { systemd: undefined, "static-pod": "etcd" },
};

/** @param changes may name the folders of the server and of its parent as SERVER and PARENT */
function nodeWith(kind: Kind, changes: Files = {}) {
  const server = startProcess();
  const parent = startProcess();
  const group = { docker: "docker", podman: "libpod", unit: "libpod", pod: "pod1f.slice/cri-containerd" }[kind];
  const files: Files = {
    engine,
    "container/State.Status": "running",
    "container/State.StartedAt": time,
    "container/Config.Labels": "map[]",
    "container/HostConfig.AutoRemove": "false",
    "container/HostConfig.RestartPolicy.Name": "no",
    "container/ports": "2379/tcp -> 0.0.0.0:2379",
    "container/project": "",
    "container/events": "",
    "container/log": "",
    "SERVER/cgroup": `0::/${group}-${id}.scope\n`,
    "SERVER/exe": "",
    "SERVER/status": `PPid:\t${parent}\n`,
    "SERVER/fdinfo/3": "mnt_id:\t31\n",
    "SERVER/mountinfo": volume,
    "PARENT/comm": { docker: "runc\n", podman: "runc\n", unit: "conmon\n", pod: "containerd-shim\n" }[kind],
    "PARENT/cmdline": `k8s.io\0${id}\0`,
    "PARENT/cgroup": "0::/system.slice/etcd.service\n",
    "proc/8/comm": "kubelet\n",
    [`${logs}/0.log`]: `${time} stderr F earlier\n`,
    listeners: kind === "pod" ? `pid=${server}` : "",
    quirk: `case $call in "systemctl show -p MainPID"*) echo MainPID=${parent}; exit ;; esac`,
    ...changes,
  };
  const placed = Object.entries(files).map(([name, text]) => [
    name.replace("SERVER", `proc/${server}`).replace("PARENT", `proc/${parent}`),
    text,
  ]);
  const standIn = standInNode(Object.fromEntries(placed), keysOf[kind]);
  const { file, node, peer, control, path } = standIn;
  for (const name of [`proc/${server}/fd`, "var/log/containers"]) mkdirSync(path(name));
  symlinkSync(path("it's data/member/wal/0.wal"), path(`proc/${server}/fd/3`));
  symlinkSync(path(`${logs}/0.log`), path(`var/log/containers/etcd-cp1_kube-system_etcd-${id}.log`));
  const run = (script: string) => runCommand(commandOn(file, node, { script }), 240);
  return {
    ...standIn,
    server,
    parent,
    make: (...some: Damage[]) => control.make(some.map((damage) => ({ node, damage, peer, copy: "copy" }))),
    check: (...needed: Damage[]) => run(preflightScript(node, [peer], needed)),
    fireTimer: () => run("sh faultline-drill-*.timer"),
  };
}

describe.skipIf(process.platform !== "linux")("the runtimes, whose scripts need Linux's utilities", () => {
  test.each<Kind>(["docker", "unit", "pod"])(
    "%s: a pause reaches only the server, and the timer ends it",
    async (kind) => {
      const { check, make, fireTimer, server, parent, read } = nodeWith(kind);
      await check("kill", "stop", "pause", "copy", "restore");
      await make("arm", "copy", "pause");
      await untilState(server, "T");
      expect([stateOf(parent), read("it's data/member.copy/wal/0.wal")]).toEqual(["S", "old"]);
      await fireTimer();
      await untilState(server, "S");
      expect(read("it's data/member.copy")).toBeUndefined();
    },
  );

  test.each<[Kind, string]>([
    ["docker", "prerouting"],
    ["unit", "prerouting"],
    ["pod", "input"],
  ])("%s: a partition uses the hook %s", async (kind, hook) => {
    const { make, read } = nodeWith(kind);
    await make("arm", "cut");
    expect(read("table")).toContain(`hook ${hook} `);
  });

  test("the timer gives a container that has not started its present data, and starts it", async () => {
    const { make, write, fireTimer, read } = nodeWith("docker");
    await make("arm", "copy");
    write("it's data/member/wal/0.wal", "new");
    await make("kill", "restore");
    const state = () => ["container/State.Status", "it's data/member/wal/0.wal"].map(read);
    expect(state()).toEqual(["exited", "old"]);
    await fireTimer();
    expect(state()).toEqual(["running", "new"]);
  });

  test("the unit of a container does not restart it after the exit code of a kill", async () => {
    const { make, read } = nodeWith("unit");
    await make("arm", "kill");
    expect(["unit/RestartPreventExitStatus", "container/State.Status"].map(read)).toEqual(["SIGKILL 137", "exited"]);
  });

  test.each([
    ["its container", ""],
    [
      "a container that has just died",
      'case $call in "podman kill"*) echo exited >container/State.Status; exit 1 ;; esac',
    ],
  ])("a kill waits for a main process that outlives %s, because systemd would ignore a start", async (_, death) => {
    // The main process ends during the third question about it after the kill.
    const quirk = `${death}
      case $call in "systemctl show --value -p MainPID"*)
      if grep -q exited container/State.Status; then echo >>lingers; fi
      if [ $(wc -l <lingers) = 3 ]; then echo failed >unit/SubState; echo 0 >unit/MainPID; fi ;; esac`;
    const { make, read } = nodeWith("unit", { lingers: "", quirk });
    await make("arm", "kill");
    expect(read("unit/SubState")).toBe("failed");
    expect(read("calls")).not.toContain("systemctl kill");
  });

  /** Each pause takes a second of the node's time. */
  const tick = 'case $call in sleep*) echo "$(($(cut -d . -f 1 proc/uptime) + 1)).25 0" >proc/uptime ;; esac';

  test("a wrapper that starts its container again is killed after 10 s, so that the repair starts the unit", async () => {
    const quirk = `${tick}\ncase $call in sleep*) echo running >container/State.Status ;; esac`;
    const { make, read, fireTimer } = nodeWith("unit", { lingers: "", quirk });
    await make("arm", "kill");
    expect(["unit/SubState", "container/State.Status", "proc/uptime"].map(read)).toEqual([
      "dead",
      "exited",
      "110.25 0",
    ]);
    await fireTimer();
    expect(["unit/SubState", "unit/ExecMainPID"].map(read)).toEqual(["running", "17"]);
  });

  test("a kill fails if the main process survives SIGKILL", async () => {
    const { make } = nodeWith("unit", { lingers: "", quirk: `${tick}\ncase $call in "systemctl kill"*) exit ;; esac` });
    await expect(make("arm", "kill")).rejects.toThrow("the main process of etcd has survived SIGKILL for 10 s");
  });

  test.each([
    ["9", "running"],
    ["137", "running"],
    ["1", "failed"],
  ])("the timer leaves a unit whose main process has ended with the status %s %s", async (status, state) => {
    const { make, write, fireTimer, read } = nodeWith("unit", { "unit/ExecMainStatus": status });
    await make("arm");
    write("unit/SubState", "failed");
    await fireTimer();
    expect(read("unit/SubState")).toBe(state);
  });

  test("a kill fails if the container survives it", async () => {
    const { make } = nodeWith("unit", { quirk: 'case $call in "podman kill"*) echo refused >&2; exit 1 ;; esac' });
    await expect(make("arm", "kill")).rejects.toThrow("refused");
  });

  test("the shim of a killed pod is paused until the repair", async () => {
    const { make, fireTimer, server, parent } = nodeWith("pod");
    await make("arm", "kill");
    await Promise.all([untilState(server, "gone"), untilState(parent, "T")]);
    await fireTimer();
    await untilState(parent, "S");
  });

  const clientOfScript = {
    "proc/9/comm": "docker\n",
    "proc/9/cmdline": "docker\0run\0--name=db\0",
    "proc/9/cgroup": "0::/system.slice/etcd.service\n",
    "proc/9/status": "PPid:\t10\n",
    "proc/10/cmdline": "/bin/bash\0/usr/local/bin/etcd\0",
    quirk: 'case $call in "systemctl show -p MainPID"*) echo MainPID=10; exit ;; esac',
  };
  /** As on Flatcar. */
  const clientOfProxy = {
    ...clientOfScript,
    "PARENT/comm": "runc\n",
    "proc/9/status": "PPid:\t11\n",
    "proc/11/cmdline": "/usr/libexec/sdnotify-proxy\0/run/notify\0docker\0run\0",
    "proc/11/status": "PPid:\t10\n",
  };
  const unlessStopped = { "container/HostConfig.RestartPolicy.Name": "unless-stopped", enabled: "podman-restart\n" };
  const startsAtBoot = { ...unlessStopped, "unit/ExecStart": "podman start --all --filter should-start-on-boot=true" };
  const kubeletOfRke2 = { "proc/8/cgroup": "0::/system.slice/rke2-server.service\n" };
  const composeUp = {
    "container/project": "/srv/db",
    "proc/9/comm": "docker-compose\n",
    "proc/9/cmdline": "docker-compose\0-f\0/srv/db/compose.yaml\0up\0",
  };
  const ownFiles = { "SERVER/mountinfo": "31 1 0:50 / / rw - overlay overlay rw\n" };

  test.each<[Kind, string, Files]>([
    ["docker", "runs no container db", { "container/State.Status": "exited" }],
    ["docker", "is not the server on port 2379 or 2380", { "container/ports": "80/tcp -> 0.0.0.0:12379" }],
    ["docker", "started with --rm", { "container/HostConfig.AutoRemove": "true" }],
    ["docker", "an orchestrator", { "container/Config.Labels": "map[com.docker.swarm.task:]" }],
    ["docker", "add systemd: etcd", { "PARENT/comm": "conmon\n" }],
    ["docker", "add systemd: etcd", clientOfScript],
    ["docker", "add systemd: etcd", clientOfProxy],
    ["docker", "compose up waits", composeUp],
    ["podman", "would not start after a reboot", unlessStopped],
    ["podman", "would not start after a reboot", { ...startsAtBoot, enabled: "" }],
    ["podman", "would not start after a reboot", { ...startsAtBoot, "container/HostConfig.RestartPolicy.Name": "no" }],
    ["pod", "enable the unit rke2-server", { ...kubeletOfRke2, enabled: "kubelet\n" }],
    ["pod", "enable the unit kubelet", {}],
    ["docker", "would not start after a reboot", {}],
    ["docker", "outside any lasting volume", ownFiles],
    ["unit", "outside any lasting volume", { "SERVER/mountinfo": volume.replace("/srv", `/volumes/${id}/_data`) }],
    ["unit", "does not wait for the container", { "PARENT/comm": "sleep\n" }],
    ["unit", "does not wait for the container", { ...clientOfScript, "proc/10/cmdline": "python3\0supervisord\0" }],
    ["pod", "outside any lasting volume", ownFiles],
    ["pod", "no static pod runs", { "SERVER/cgroup": "0::/\n" }],
    ["pod", "does not run on containerd", { "PARENT/comm": "conmon\n" }],
    ["pod", "no kubelet runs", { "proc/8/comm": "sleep\n" }],
    ["pod", "is not the server on the host's port", { listeners: "" }],
  ])("%s: the preflight says %j", async (kind, reason, changes) => {
    const checking = nodeWith(kind, changes).check("kill", "reboot");
    await expect(checking).rejects.toMatchObject({ reason: expect.stringContaining(reason) });
  });

  test.each<[Kind, string, Files]>([
    ["unit", "a client below a script and sdnotify-proxy", clientOfProxy],
    ["podman", "unless-stopped, which its unit starts", startsAtBoot],
    ["podman", "always", { ...unlessStopped, "container/HostConfig.RestartPolicy.Name": "always" }],
    ["pod", "the kubelet of RKE2", { ...kubeletOfRke2, enabled: "rke2-server\n" }],
    ["pod", "a kubelet outside its unit", { "proc/8/cgroup": "0::/kube\n", enabled: "kubelet\n" }],
  ])("%s: the preflight of a reboot accepts %s", async (kind, _, changes) => {
    await expect(nodeWith(kind, changes).check("kill", "reboot")).resolves.toBe("\n");
  });

  test("a plan that ends no process needs no key systemd for a container in a unit", async () => {
    await expect(nodeWith("docker", clientOfProxy).check("pause")).resolves.toBe("\n");
  });

  /** Follows the node's log. `ends` has the reason and the last lines of each exit. */
  async function follow({ file, path }: ReturnType<typeof nodeWith>) {
    const processes = new NodeProcesses(file, { logFileOf: path });
    const ends: string[] = [];
    processes.onSurprise = (_, { reason, log }) => ends.push(`${reason}: ${log.join()}`);
    onTestFinished(async () => void (await processes.close()));
    await processes.opened();
    return { processes, ends };
  }

  test("the log of a container has the lines before each exit, and those at the end", async () => {
    const standIn = nodeWith("docker", {
      "container/events": "db1 die 1000000000000000001 1\ndb die 1000000000000000002 2\ndb start 1000000000000000003\n",
      "container/log": `${time} panic: no\n`,
    });
    const { processes, ends } = await follow(standIn);
    await waitUntil(() => ends.length > 0, "the exit");
    standIn.write("container/log", `${time} ready\n`);
    expect(await processes.close()).toEqual([expect.objectContaining({ reason: expect.stringContaining("n2") })]);
    expect([ends, standIn.read("n1")]).toEqual([["crash: panic: no"], "panic: no\nready"]);
    expect(standIn.read("calls")).toMatch(/--until 1000000000.000000002 db.*--since 1000000000.000000002 db/s);
  });

  test("the log of a pod continues in the file of its next incarnation", async () => {
    const standIn = nodeWith("pod");
    const { path, write, read, server } = standIn;
    const { ends } = await follow(standIn);
    appendFileSync(path(`${logs}/0.log`), `${time} stderr F panic: no\n`);
    rmSync(path(`proc/${server}/exe`));
    await waitUntil(() => ends.length > 0, "the exit");
    write(`${logs}/1.log`, `${time} stderr F ready\n`);
    await waitUntil(() => read("n1") === "panic: no\nready", "the next line");
    expect(ends).toEqual(["crash: panic: no"]);
  });
});
