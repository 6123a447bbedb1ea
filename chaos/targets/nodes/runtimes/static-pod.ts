/*
 * The runtime of a server in a static pod on containerd, as kubeadm installs etcd. It needs neither the API server, which
 * may depend on that member, nor crictl.
 *
 * The kubelet restarts a container as soon as containerd's shim reports its exit. So a kill first pauses the shim, and a start
 * resumes it. Moving the manifest would also keep the server down, but it would outlast a reboot, which the timer does not.
 */
import { shellWord } from "../../../../core/text.ts";
import type { Damage } from "../file/damages.ts";
import type { Node } from "../file/nodes-file.ts";
import { checkVolume, listensOnHost, readContainerLog, signalProcesses } from "./contained.ts";
import { type Ask, containerIdOf, type Recognition, type ScannedProcess, unsupported } from "./recognition.ts";
import { fail, pausedFacts, portsOf, presetMakes, type Runtime } from "./runtime.ts";

/** The kubelet doubles its pause before each restart, from 10 s to this. */
const backOffSeconds = 300;
/** The default of `terminationGracePeriodSeconds`. */
const graceSeconds = 30;

/**
 * Sets `$logs` to the folder of the container's logs, `$shim` to the id of the pod's shim, and `$pods` to the number of such
 * pods. Only the id of a static pod has no hyphens. Its sandbox has a process also while the server is down.
 */
const findPod = (name: string): string => `logs= shim= pods=0
for folder in /var/log/pods/*/${name}; do
  pod=\${folder%/*} && pod=\${pod##*_}
  case $pod in *[!0-9a-f]*) continue ;; esac
  members=$(grep -lsF "pod$pod" /proc/[0-9]*/cgroup | sed 's,/cgroup$,/status,')
  [ -n "$members" ] || continue
  logs=$folder pods=$((pods + 1))
  for parent in $(grep -hs ^PPid: $members | cut -f 2); do
    if grep -qs ^containerd-shim /proc/$parent/comm && grep -qsF k8s.io /proc/$parent/cmdline; then shim=$parent; fi
  done
done`;

/** The kubelet names a link to each log after its container. A process that has exited has no `exe`. */
const findInPod = `processes=
for id in $(find /var/log/containers -lname "\${logs:-none}/*" 2>/dev/null | sed 's/.*-//; s/[.]log$//'); do
  for process in $(grep -lsF $id /proc/[0-9]*/cgroup | sed 's,/cgroup$,,'); do
    [ ! -e $process/exe ] || processes="$processes $process"
  done
done`;

/** Sets `$newest` to the number of the newest log, which is the number of restarts. */
const findNewest = `newest=0
for file in "$logs"/*.log; do
  number=\${file##*/} && number=\${number%.log}
  if [ -e "$file" ] && [ "$number" -gt $newest ]; then newest=$number; fi
done`;

const signalShim = (signal: "STOP" | "CONT"): string => `[ -z "$shim" ] || kill -${signal} $shim`;

/** @param name of the container in the pod */
export function staticPodRuntime(name: string): Runtime {
  const findProcesses = `${findPod(name)}\n${findInPod}`;
  const hold = `${findPod(name)}\n${signalShim("STOP")}\n${findInPod}`;
  return {
    name,
    title: `the static pod of ${name}`,
    keys: "static-pod",
    backOffSeconds,
    isForwarded: false,
    findProcesses,
    kill: `${hold}\n${signalProcesses("KILL")}`,
    stop: `${hold}
${signalProcesses("TERM")}
for tick in $(seq ${graceSeconds}); do
  ${findInPod}
  [ -n "$processes" ] || break
  sleep 1
done
${signalProcesses("KILL")}
[ -z "$processes" ] || ${fail(`${name} did not exit within ${graceSeconds} s of SIGTERM, so it was killed`)}`,
    start: `${findPod(name)}\n${signalShim("CONT")}`,
    pause: `${findProcesses}\n${signalProcesses("STOP")}`,
    resume: `${findProcesses}\n${signalProcesses("CONT")}`,
    isDown: `${findProcesses}\n[ -z "$processes" ]`,
    isUp: `${findProcesses}\n[ -n "$processes" ]`,
    printLastStart: `${findPod(name)}\n${findNewest}\necho "$logs/$newest.log"`,
    printLastLog: `${findPod(name)}\n${findNewest}\ncat "$logs/$newest.log"`,
    facts: `${findProcesses}
[ -n "$processes" ] || echo "process the static pod of ${name} has no server"
processes="$processes \${shim:+/proc/$shim}"
${pausedFacts(`the static pod of ${name}`)}`,
    log: { follow: (cursor) => followScript(name, cursor), read: readContainerLog },
    checks: (node, needed) => [findProcesses, ...podChecks(name, node, needed)],
  };
}

function podChecks(name: string, node: Node, needed: readonly Damage[]): string[] {
  const ownCommands = "write your own commands instead of the key static-pod";
  return [
    `[ -n "$processes" ] || ${fail(`no static pod runs a container ${name} there; start it, or correct static-pod in the nodes file`)}`,
    `[ $pods = 1 ] || ${fail(`several static pods have a container ${name}; ${ownCommands}`)}`,
    `[ -n "$shim" ] || ${fail(`the static pod does not run on containerd, the only supported runtime of the kubelet; ${ownCommands}`)}`,
    `grep -qsx kubelet /proc/[0-9]*/comm || ${fail("no kubelet runs there, so a killed server would stay down; start the kubelet")}`,
    `${listensOnHost(node)} ||
  ${fail(`the container ${name} is not the server on the host's port ${portsOf(node).join(" or ")}; correct static-pod in the nodes file`)}`,
    checkVolume(`the static pod of ${name}`, true),
    presetMakes(node, needed, ["reboot"]) && checkKubeletAtBoot,
  ].filter((check) => check !== false);
}

/** The kubelet of RKE2 is a child in the unit rke2-server. A kubelet can also move itself out of its unit's cgroup. */
const checkKubeletAtBoot = `unit=$(for file in $(grep -lsx kubelet /proc/[0-9]*/comm); do
  sed -nE 's,.*/([^/]+)\\.service(/.*)?$,\\1,p' \${file%/comm}/cgroup
done 2>/dev/null | head -n 1)
systemctl is-enabled --quiet \${unit:=kubelet} ||
  { echo "the kubelet would not start after a reboot; enable the unit $unit, or take powerLoss out of allow" >&2; exit 1; }`;

/**
 * Returns undefined for a process outside any pod. The log of a container is /var/log/pods/NAMESPACE_POD_ID/CONTAINER/N.log.
 */
export async function recognizePod(server: ScannedProcess, ask: Ask): Promise<Recognition | undefined> {
  const id = containerIdOf(server);
  if (id === undefined || !server.cgroup.includes("kubepods")) return undefined;
  const [log = "", parents = ""] = await ask(`readlink /var/log/containers/*-${id}.log | answer
process=${server.pid}
while process=$(grep -s ^PPid: /proc/$process/status | cut -f 2) && [ "\${process:-0}" -gt 1 ]; do
  tr '\\0' ' ' </proc/$process/cmdline
done | answer`);
  const [, pod = "", podId = "", name = ""] = /_([^_/]+)_([^_/]+)\/([^/]+)\/\d+\.log$/.exec(log) ?? [];
  if (name === "") return unsupported("in a pod that has no log below /var/log/pods");
  if (podId.includes("-"))
    return unsupported(
      `in the pod ${pod}, which is not static`,
      `follow "A StatefulSet" in the manual's your-nodes.md`,
    );
  if (!/containerd-shim.*k8s\.io/.test(parents))
    return unsupported(`in the static pod ${pod}, but containerd is the only supported runtime of the kubelet`);
  return { supervisor: { type: "staticPod", name }, alias: pod };
}

/**
 * Each incarnation has a log of its own. Only the shim learns an exit code. The cursor has the number of the log, the
 * position in it, and whether its incarnation has exited. The link to a log exists once its process has started.
 */
const followScript = (name: string, cursor: string): string => `${findPod(name)}
[ -n "$logs" ] || ${fail(`no static pod runs a container ${name}`)}
${findNewest}
set -- ${cursor.split(" ").filter(Boolean).map(shellWord).join(" ")}
current=\${1:-$newest} state=\${3:-running} processes= is_known=
size() { stat -c %s "$logs/$current.log" 2>/dev/null || echo 0; }
position=$(size)
[ "\${2:-$position}" -gt $position ] || position=\${2:-$position}
while :; do
  echo "at $current $position $state"
  if [ -z "$is_known" ] && [ -n "$(find /var/log/containers -lname "$logs/$current.log")" ]; then
    ${findInPod}
    is_known=yes
  fi
  has_exited=$is_known
  for process in $processes; do [ ! -e $process/exe ] || has_exited=; done
  ${findNewest}
  sleep 0.5
  end=$(size)
  [ $end -ge $position ] || position=0
  [ $end = $position ] || tail -c +$((position + 1)) "$logs/$current.log" | head -c $((end - position)) | awk 1
  position=$end
  if [ $state = running ] && { [ -n "$has_exited" ] || [ $newest -gt $current ]; }; then echo exit; state=exited; fi
  if [ $newest -gt $current ]; then
    echo start
    current=$((current + 1)) position=0 state=running processes= is_known=
  fi
done`;
