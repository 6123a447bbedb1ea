/*
 * The runtime of a server that runs in a unit of systemd.
 */
import type { Damage } from "../file/damages.ts";
import type { Node } from "../file/nodes-file.ts";
import { journalOf } from "./journal.ts";
import { type Recognition, type ScannedProcess, unsupported } from "./recognition.ts";
import { fail, findListeners, pausedFacts, portsOf, presetMakes, type Runtime } from "./runtime.ts";

/** Expands to a property of the unit. */
const show = (unit: string, property: string): string => `$(systemctl show --value -p ${property} ${unit})`;

/** Expands to the folders below /proc of the unit's processes. */
const processesOf = (unit: string): string => `$(grep -lsF /${unit}.service /proc/[0-9]*/cgroup | sed 's,/cgroup$,,')`;

/**
 * @param unit without ".service"
 * @param runsContainer its main process only waits for the server, and passes the exit code on
 */
export const unitRuntime = (unit: string, { runsContainer = false } = {}): Runtime => ({
  name: unit,
  title: `the unit ${unit}`,
  keys: "systemd",
  backOffSeconds: 0,
  isForwarded: false,
  findProcesses: `processes=${processesOf(unit)}`,
  // systemctl can report an error for the other processes of a unit whose main process it has just killed.
  kill: `systemctl kill --signal=KILL ${unit} || ! systemctl is-active --quiet ${unit}`,
  // A plain stop also stops each unit that requires this one, and a start does not bring those back.
  stop: `systemctl stop --job-mode=ignore-dependencies ${unit}`,
  pause: `systemctl kill --signal=STOP ${unit}`,
  // After five quick starts, systemd refuses further ones until `reset-failed`.
  start: `systemctl reset-failed ${unit} 2>/dev/null || :; systemctl start --no-block ${unit}`,
  // The signal can fail for a unit without processes. A unit without a main process may still have others.
  resume: `systemctl kill --signal=CONT ${unit} || [ -z "${processesOf(unit)}" ]`,
  isDown: `systemctl show --value -p SubState ${unit} | grep -Eq '^(dead|failed|exited|auto-restart)'`,
  isUp: `systemctl is-active --quiet ${unit}`,
  printLastStart: `systemctl show --value -p ExecMainPID ${unit}`,
  printLastLog: `journalctl --sync; journalctl -o cat "_SYSTEMD_INVOCATION_ID=${show(unit, "InvocationID")}"`,
  hold: dropInOf(unit, runsContainer),
  facts: unitFacts(unit),
  log: journalOf(unit),
  checks: (node, needed) => unitChecks(node, unit, needed, runsContainer),
});

/** How long a unit's main process may outlive its killed container. */
const lingerSeconds = 10;

/**
 * Returns a script that kills the unit's container, and then waits for the unit's main process. Until that exits, systemd
 * ignores `systemctl start`. If it does not exit in time, the script kills it, and then any container that it has restarted.
 */
export const killAndAwaitUnit = (kill: string, unit: string): string => `main=${show(unit, "MainPID")}
${kill} || exit
is_left() { [ "$main" != 0 ] && [ "${show(unit, "MainPID")}" = "$main" ]; }
await_main() {
  read -r began rest </proc/uptime
  while is_left; do
    read -r now rest </proc/uptime
    [ $((\${now%.*} - \${began%.*})) -lt ${lingerSeconds} ] || return 1
    sleep 0.2
  done
}
await_main || {
  systemctl kill --kill-who=main --signal=KILL ${unit} || ! is_left || exit
  await_main || ${fail(`the main process of ${unit} has survived SIGKILL for ${lingerSeconds} s; check the node's disk`)}
  ${kill}
}`;

export const recognizeUnit = ({ unit }: ScannedProcess): Recognition =>
  /^\w[\w.:@-]*$/.test(unit)
    ? { supervisor: { type: "unit", name: unit } }
    : unsupported("there, but not as a service of systemd");

/**
 * The drop-in keeps systemd from restarting a killed server at once, and leaves its reaction to crashes as it is. Its
 * removal starts a server that the kernel has killed meanwhile.
 */
function dropInOf(unit: string, runsContainer: boolean): NonNullable<Runtime["hold"]> {
  const folder = `/run/systemd/system/${unit}.service.d`;
  const file = `${folder}/zz-faultline-drill.conf`;
  return {
    make: `mkdir -p ${folder}
printf '[Service]\\nRestartPreventExitStatus=SIGKILL${runsContainer ? " 137" : ""}\\n' >${file}
systemctl daemon-reload`,
    undo: `rm -f ${file}
rmdir ${folder} 2>/dev/null
systemctl daemon-reload || code=1
if systemctl is-failed --quiet ${unit} && systemctl show --value -p ExecMainStatus ${unit} | grep -Eqx '${runsContainer ? "9|137" : "9"}'; then
  systemctl start --no-block ${unit} || code=1
fi`,
    leftover: { name: file, test: `[ -e ${file} ]`, repair: `rm ${file} && systemctl daemon-reload` },
  };
}

const unitFacts = (unit: string): string =>
  `facts=$(systemctl show -p Restart,RestartPreventExitStatus,UnitFileState,SubState ${unit}) || exit
printf '%s\\n' "$facts" | sed -nE '/^SubState=/!s/^/policy /p; s/^SubState=(dead|failed|exited|auto-restart)/process the unit ${unit} has the state \\1/p'
processes=${processesOf(unit)}
${pausedFacts(unit)}`;

function unitChecks(node: Node, unit: string, needed: readonly Damage[], runsContainer: boolean): string[] {
  const { commands } = node;
  const expect = (property: string, value: string, otherwise: string): string =>
    `[ "${show(unit, property)}" = ${value} ] || ${fail(otherwise)}`;
  const makes = (...some: Damage[]): boolean => presetMakes(node, needed, some);
  const startsAfter = (...some: Damage[]): boolean => !("start" in commands) && some.some((it) => needed.includes(it));
  const hasMain = `[ "${show(unit, "MainPID")}" != 0 ]`;
  const lacksMain = `${unit} has no main process, like each unit of an init script`;
  return [
    expect("LoadState", "loaded", `it has no unit ${unit}; correct systemd in the nodes file`),
    expect("Id", `${unit}.service`, `${unit} is only an alias; set systemd to the name that systemctl status prints`),
    !runsContainer && (!("kill" in commands) || makes("pause", "copy")) && checkServer(node, unit),
    !runsContainer && makes("kill", "pause", "copy") && checkBystanders(node, unit),
    expect("SubState", "running", `the unit ${unit} does not run; start it, or correct systemd in the nodes file`),
    expect(
      "NeedDaemonReload",
      "no",
      `the files of ${unit} have changed, and a drill would apply that; run systemctl daemon-reload first`,
    ),
    expect("FailureAction", "none", `a kill would trigger the FailureAction of ${unit}; remove that setting first`),
    startsAfter("kill") &&
      `${hasMain} || ${expect("RemainAfterExit", "no", `${lacksMain}, so systemd would miss a kill and start nothing; write the commands kill and start, as in "Other servers than etcd" in nodes-files.md`)}`,
    makes("restore") && `${hasMain} || ${fail(`${lacksMain}; write the commands copy and restore`)}`,
    (startsAfter("kill", "stop", "reboot") || makes("restore")) &&
      expect(
        "CanStart",
        "yes",
        `systemd refuses to start ${unit} by hand; remove RefuseManualStart, or write a command start`,
      ),
    makes("stop", "restore") &&
      expect("CanStop", "yes", `systemd refuses to stop ${unit} by hand; remove RefuseManualStop`),
    startsAfter("kill", "stop") && checkBound(unit),
    makes("reboot") && checkStartAtBoot(unit),
  ].filter((check) => check !== false);
}

/** A generated unit, such as that of a Quadlet, cannot be enabled. Its generator lets a target want it instead. */
const checkStartAtBoot = (unit: string): string => `case ${show(unit, "UnitFileState")} in
  enabled) ;;
  generated) systemctl list-dependencies --plain --full default.target | awk '{ print $NF }' | grep -qxF ${unit}.service ||
    ${fail(`${unit} would not start after a reboot; let the default target want it (in a Quadlet, with WantedBy=default.target), or take powerLoss out of allow`)} ;;
  *) ${fail(`${unit} would not start after a reboot; enable it, or take powerLoss out of allow`)} ;;
esac`;

/**
 * `systemctl kill` signals each process of the unit, whatever its `KillMode` is. With the modes `process` and `none`, some of
 * them are meant to outlive the server: k3s has containerd and the shims of all pods in its unit. The main process, the
 * listeners and their descendants count as the server, except containerd. Each unit of an init script has the mode `process`,
 * so the mode means nothing without a main process.
 */
const checkBystanders = (node: Node, unit: string): string => `main=${show(unit, "MainPID")}
${findListeners(portsOf(node))}
is_of_server() {
  ! grep -qs ^containerd $1/comm || return 1
  until printf '%s\\n' /proc/$main $listeners | grep -qxF $1; do
    parent=$(grep -s ^PPid: $1/status | cut -f 2)
    [ "\${parent:-0}" -gt 1 ] || return 1
    set -- /proc/$parent
  done
}
[ "$main" = 0 ] || case ${show(unit, "KillMode")} in process | none) for process in ${processesOf(unit)}; do
  is_of_server $process || ! program=$(cat $process/comm 2>/dev/null) ||
    { echo "a signal to the unit ${unit} would also hit $program, which its KillMode spares; write the commands kill, pause and resume, and for stale snapshots copy and restore" >&2; exit 1; }
done ;; esac`;

/** systemd stops a unit with `BindsTo` when the server exits, and starts it again only if the server's unit asks for it. */
const checkBound = (unit: string): string => `for bound in ${show(unit, "BoundBy")}; do
  ! systemctl is-active --quiet -- "$bound" || systemctl show --value -p Wants,Requires ${unit} | tr ' ' '\\n' | grep -qxFe "$bound" ||
    { echo "$bound is bound to ${unit}, and would stay down; write a command start that starts both" >&2; exit 1; }
done`;

/** These programs start or watch a container, or hold its published ports. */
const containerTools = "conmon|podman|docker|docker-compose|docker-proxy|nerdctl|ctr|rootlessport";

/**
 * A signal to the unit must reach the server. It would not with a wrong unit that exists, such as ssh, or with a unit that
 * only starts a container. Podman's `--cgroups=split` keeps the container inside the unit. Behind a forwarded port, no
 * process listens, and only a container's tool in the unit is a sign.
 */
function checkServer(node: Node, unit: string): string {
  const ports = portsOf(node);
  const server = `the server on port ${ports.join(" or ")}`;
  return `is_tool() { grep -Eqsx '${containerTools}' $1/comm; }
${findListeners(ports)}
inside=$(grep -lsF /${unit}.service/libpod-payload /proc/[0-9]*/cgroup || :)
for process in $listeners; do is_tool $process || ! grep -qsF /${unit}.service $process/cgroup || inside=yes; done
[ -n "$inside" ] || for process in ${processesOf(unit)} $listeners; do
  if is_tool $process
  then container=$(tr '\\0\\n' '  ' <$process/cmdline | awk '{ for (i = 2; i <= NF; i++) {
    if (sub(/^--name=/, "", $i) || $(i - 1) ~ /^(--name|-container-ip)$/ || $1 $(i - 1) ~ /conmon-n$/) { print $i; exit }
  } print "of " $1, $2, $3, $4 }')
  else container=$(grep -Eos '[0-9a-f]{64}' $process/cgroup | cut -c 1-12 | head -n 1)
  fi
  [ -z "$container" ] || { echo "${server} runs in the container $container, which a signal to the unit ${unit} would miss; add the key docker or podman with its name, or run faultline init --nodes" >&2; exit 1; }
done
[ -n "$inside" ] || [ -z "$listeners" ] ||
  ${fail(`${server} is no process of the unit ${unit}; correct systemd in the nodes file`)}`;
}
