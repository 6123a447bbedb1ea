/*
 * A node of the preset in a temporary folder. Its `ssh` moves /run, /proc and /var/log of each script into that folder. The scripts'
 * PATH has only stand-ins and utilities for files and text, so none can reach this machine's systemd, firewall or clock.
 */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { closeConnections } from "../../../../chaos/cluster/ssh/connection.ts";
import { NodeControl } from "../../../../chaos/targets/nodes/control/node-control.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { catchOutput } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

export type Files = { readonly [path: string]: string };

const utilities =
  "awk cat cut du find flock grep head mkdir mkfifo mktemp mv readlink rm rmdir sed seq setsid sh sort stat tail timeout touch tr true wc";

/** The folder `unit` has a file for each property of the unit. Its server is the process 7. */
const systemctl = `state() { echo $1 >unit/SubState; echo $2 >unit/MainPID; }
case $* in
  --version) cat version ;;
  "show --value -p "*) cat unit/$4 ;;
  "show -p "*) IFS=,; for name in $3; do echo $name=$(cat unit/$name); done ;;
  "kill --signal=STOP etcd") echo 'State: T' >proc/7/status ;;
  "kill --signal=CONT etcd") echo 'State: S' >proc/7/status ;;
  "kill --signal=KILL etcd" | "kill --kill-who=main --signal=KILL etcd" | "stop "*" etcd") state dead 0 ;;
  "start --no-block etcd") grep -q running unit/SubState || { state running 7; echo 1$(cat unit/ExecMainPID) >unit/ExecMainPID; } ;;
  "is-active --quiet etcd") grep -q running unit/SubState ;;
  "is-failed --quiet etcd") grep -q failed unit/SubState ;;
  list-dependencies*default.target) cat wanted ;;
  "is-enabled --quiet "*) grep -qxF $3 enabled ;;
  "is-active --quiet "*) [ -e $3 ] ;;
  "stop "*.timer) rm $2 ;;
  daemon-reload) cat run/systemd/system/*/* 2>/dev/null | sed -n 's/^RestartPreventExitStatus=//p' >unit/RestartPreventExitStatus ;;
  reset-failed* | try-restart*) ;;
  *) exit 1 ;;
esac`;

const standIns = {
  systemctl,
  "systemd-run": `options=$*; while [ "$1" != /bin/sh ]; do shift; done
    case $options in *--on-active*) echo "$*" >faultline-drill-etcd.timer ;; *) IN_SERVICE=yes "$@" 2>>journal ;; esac`,
  journalctl:
    "case $* in --sync) ;; *export) echo __CURSOR=1 ;; --follow*) exec tail -f journal ;; *) cat journal ;; esac",
  nft: `case $* in *"delete table"*) rm -f table ;; add*) echo "$*" >>table ;; "list table "*) cat table ;;
    *ruleset) printf 'table ip filter {\\n\\tchain input {\\ntype filter; policy %s;\\n' $(cat policy); cat rules
      printf '\\t}\\n\\tchain nat {\\nmasquerade\\n\\t}\\n\\tset cut {\\n'; cat elements; printf '\\t}\\n}\\n' ;; esac`,
  tc: `case $* in "qdisc add dev eth0"*) echo "qdisc prio fa17: dev eth0 root" >queues ;; "qdisc del"*) : >queues ;;
    "qdisc show") cat queues ;; "qdisc show"*) echo "qdisc mq 0: root" ;; esac`,
  ip: 'echo "local $4 dev eth0 "; cat routes',
  ipset: "cat ipsets",
  getent: "echo 192.0.2.1 STREAM",
  ss: "cat listeners",
  id: "echo 0",
  unshare: 'shift; "$@"',
  date: `case $2 in @*) echo "0 seconds" >offset ;; ?*) echo "$2" >offset ;; *) ${programNamed("date")} -d "$(cat offset)" "$1" ;; esac`,
  cp: `cd "$OLDPWD"; exec ${programNamed("cp")} "$@"`,
  df: `exec ${programNamed("df")} "$@"`,
  docker: ". ./engine",
  podman: ". ./engine",
  "iptables-legacy-save": "",
  "iptables-save": "",
  sleep: "",
  sync: "",
};

const properties = {
  LoadState: "loaded",
  Id: "etcd.service",
  SubState: "running",
  MainPID: "7",
  ExecMainPID: "7",
  InvocationID: "1",
  NeedDaemonReload: "no",
  FailureAction: "none",
  KillMode: "control-group",
  ExecStart: "",
  RemainAfterExit: "no",
  CanStart: "yes",
  CanStop: "yes",
  BoundBy: "",
  UnitFileState: "enabled",
  Restart: "always",
  RestartPreventExitStatus: "",
};

const healthy: Files = {
  ...Object.fromEntries(Object.entries(properties).map(([name, value]) => [`unit/${name}`, value])),
  "proc/7/cgroup": "0::/system.slice/etcd.service\n",
  "proc/7/comm": "etcd\n",
  "proc/7/status": "State: S\n",
  "proc/sys/kernel/random/boot_id": "1\n",
  "proc/uptime": "100.25 0\n",
  "it's data/member/wal/0.wal": "old",
  listeners: 'users:(("etcd",pid=7,fd=3))\n',
  version: "systemd 236\n",
  offset: "0 seconds\n",
  wanted: "default.target\n  my-etcd.service\n",
  enabled: "",
  journal: "",
  rules: "",
  policy: "accept",
  elements: "",
  ipsets: "",
  routes: "",
  queues: "",
  calls: "",
  quirk: "",
};

/**
 * The file `calls` lists the calls of the stand-ins. Each first runs the script `quirk`, with its call in `$call` and its
 * directory in `$OLDPWD`.
 *
 * @param files replace those of a healthy node
 * @param settings further keys of the node
 */
export function standInNode(files: Files = {}, settings: object = {}) {
  catchOutput();
  const folder = temporaryFolder({ ...healthy, ...files });
  const path = (name: string): string => join(folder, name);
  const write = (name: string, text: string): void => writeFileSync(path(name), text, { mode: 0o755 });
  for (const name of ["bin", "client", "run", "proc/7/fd"]) mkdirSync(path(name));
  symlinkSync(path("it's data/member/wal/0.wal"), path("proc/7/fd/3"));
  for (const name of utilities.split(" "))
    symlinkSync(programNamed(name) ?? expect.fail(`${name} is missing`), path(`bin/${name}`));
  for (const [name, script] of Object.entries(standIns))
    write(`bin/${name}`, `#!/bin/sh\ncd ${folder}; call="${name} $*"; echo "$call" >>calls; . ./quirk\n${script}\n`);
  write(
    "client/ssh",
    `#!/bin/sh\ncd ${folder}; export PATH=$PWD/bin SHELL=sh; for line; do :; done; sed -uE "s,/(run|proc|var/log)/,$PWD&,g" | sh -c "$line"\n`,
  );
  vi.stubEnv("PATH", `${path("client")}${delimiter}${process.env["PATH"]}`);
  const nodes = [
    {
      endpoint: "192.0.2.1:2379",
      ssh: "root@node.invalid",
      systemd: "etcd",
      "data-dir": path("it's data"),
      ...settings,
    },
    { endpoint: "192.0.2.2:2379" },
  ];
  write("nodes.json", JSON.stringify({ nodes }));
  const file = { ...readNodesFile(path("nodes.json")), runId: "1" };
  const [node = expect.fail("no node"), peer = expect.fail("no peer")] = file.nodes;
  const control = new NodeControl(file, folder);
  onTestFinished(async () => {
    write("quirk", "");
    await control.close();
    closeConnections();
    vi.unstubAllEnvs();
  });
  /** Returns undefined for a file that does not exist. */
  const read = (name: string) => (existsSync(path(name)) ? readFileSync(path(name), "utf8").trim() : undefined);
  return { file, node, peer, control, path, read, write };
}
