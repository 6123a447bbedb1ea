/*
 * The runtime of a server in a container of Docker or Podman. Either the engine starts it, or a unit of systemd does.
 */
import { shellWord } from "../../../../core/text.ts";
import type { Damage } from "../file/damages.ts";
import type { Node } from "../file/nodes-file.ts";
import type { Engine } from "../file/supervisor.ts";
import { checkVolume, listensOnHost, readContainerLog, signalProcesses } from "./contained.ts";
import { isUnderComposeUp, projectTemplate, unitOfContainer } from "./container-unit.ts";
import { type Ask, containerIdOf, type Recognition, type ScannedProcess, unsupported } from "./recognition.ts";
import { fail, type LogSource, needsProgram, pausedFacts, portsOf, presetMakes, type Runtime } from "./runtime.ts";
import { killAndAwaitUnit, unitRuntime } from "./unit.ts";

interface Container {
  readonly engine: Engine;
  readonly name: string;
}

/** `events` prints the name, the kind, the time in nanoseconds and the exit code. `atBoot` restarts the containers. */
const engines = {
  docker: {
    events: '{{index .Actor.Attributes "name"}} {{.Action}} {{.TimeNano}} {{index .Actor.Attributes "exitCode"}}',
    exit: "die",
    atBoot: "docker",
  },
  podman: {
    events: "{{.Name}} {{.Status}} {{.TimeNano}} {{.ContainerExitCode}}",
    exit: "died",
    atBoot: "podman-restart",
  },
};

/** The engine may search a large log from its beginning, which would delay the notice of an exit. */
const linesMax = 20_000;

const inspect = ({ engine, name }: Container, template: string): string =>
  `${engine} container inspect -f '${template}' ${name}`;

const has = (container: Container, template: string, pattern: string): string =>
  `${inspect(container, template)} | grep -Eq '${pattern}'`;

/** It fails without the engine, and finds nothing without the container. Podman's monitor has a cgroup of another name. */
const findProcesses = ({ engine, name }: Container): string =>
  `id=$(${engine} ps -q --no-trunc --filter 'name=^/?${name.replaceAll(".", "[.]")}$') || exit
processes=$(grep -lsE "(docker|libpod|libpod-payload)[-/]\${id:-none}" /proc/[0-9]*/cgroup | sed 's,/cgroup$,,')`;

const killOf = (container: Container): string =>
  `${container.engine} kill ${container.name} >/dev/null || {\n${findProcesses(container)}\n[ -z "$processes" ]\n}`;

/**
 * Any signal through the engine turns off the restart policy until the next start. That keeps a killed server down. No start
 * follows a pause, so a pause signals the processes directly.
 */
const signalsOf = (container: Container) => ({
  isForwarded: true,
  findProcesses: findProcesses(container),
  kill: killOf(container),
  pause: `${findProcesses(container)}\n${signalProcesses("STOP")}`,
  resume: `${findProcesses(container)}\n${signalProcesses("CONT")}`,
});

export function containerRuntime(container: Container): Runtime {
  const { engine, name } = container;
  const state = inspect(container, "{{.State.Status}}");
  const lastStart = `${inspect(container, "{{json .State.StartedAt}}")} | tr -d '"'`;
  // With INVOCATION_ID, Podman would leave the container's monitor in the service of the timer.
  const start = `(unset INVOCATION_ID; ${engine} start ${name} >/dev/null)`;
  return {
    ...signalsOf(container),
    name,
    title: `the container ${name}`,
    keys: engine,
    // Docker doubles its pause before each restart of a crashing container, up to a minute.
    backOffSeconds: engine === "docker" ? 60 : 0,
    stop: `${engine} stop ${name} >/dev/null`,
    // After a reboot, the login can precede the engine.
    start: `${start} || { systemctl is-system-running --wait >/dev/null || :; ${start}; }`,
    isDown: `${state} | grep -Eqx 'exited|stopped|restarting'`,
    isUp: `${state} | grep -qx running`,
    printLastStart: lastStart,
    printLastLog: `${engine} logs --tail ${linesMax} --since "$(${lastStart})" ${name} 2>&1`,
    facts: `${inspect(container, `policy {{.HostConfig.RestartPolicy.Name}}{{println}}{{if ne .State.Status "running"}}process the container ${name} has the state {{.State.Status}}{{end}}`)} || exit
${findProcesses(container)}
${pausedFacts(name)}`,
    log: logOf(container),
    checks: (node, needed) => [...containerChecks(container, node, false), ...engineChecks(container, node, needed)],
  };
}

/** The unit starts and stops the container, and its journal has the container's log and exits. */
export function containerInUnit(container: Container, unit: string): Runtime {
  const ofUnit = unitRuntime(unit, { runsContainer: true });
  const { engine, name } = container;
  return {
    ...ofUnit,
    ...signalsOf(container),
    kill: killAndAwaitUnit(killOf(container), unit),
    title: `the container ${name} in the unit ${unit}`,
    keys: `systemd and ${engine}`,
    facts: `${ofUnit.facts}\n${findProcesses(container)}\n${pausedFacts(name)}`,
    checks: (node, needed) => [
      ...ofUnit.checks(node, needed),
      ...containerChecks(container, node, true),
      `[ "$unit" = ${unit} ] || ${fail(`the unit ${unit} does not wait for the container ${name}, or only through a program such as supervisord; correct systemd, or remove that key if ${engine} restarts the container itself`)}`,
    ],
  };
}

/** The checks also set `$unit` to the unit that runs the container, if there is one. */
function containerChecks(container: Container, node: Node, isReplaced: boolean): string[] {
  const { engine, name } = container;
  const ports = portsOf(node);
  return [
    needsProgram(engine, engine),
    findProcesses(container),
    `[ -n "$processes" ] || ${fail(`${engine} runs no container ${name} for root; start it, or correct ${engine} in the nodes file`)}`,
    `${listensOnHost(node)} || ${engine} port ${name} | grep -Eq ':(${ports.join("|")})$' ||
  ${fail(`the container ${name} is not the server on port ${ports.join(" or ")}; correct ${engine} in the nodes file`)}`,
    checkVolume(`the container ${name}`, isReplaced),
    `${unitOfContainer}\nunit=$(unit_of_container "$id" ${name})`,
  ];
}

function engineChecks(container: Container, node: Node, needed: readonly Damage[]): string[] {
  const { name } = container;
  const ends = needed.some((it) => it === "kill" || it === "stop" || it === "reboot");
  const hasNoUnit = `[ -z "$unit" ] || { echo "the unit $unit runs the container ${name}; add systemd: $unit to the nodes file" >&2; exit 1; }`;
  return [
    ...(ends ? [hasNoUnit] : []),
    ...ownerChecks(container, { ends }),
    ...(presetMakes(node, needed, ["reboot"]) ? [checkStartAtBoot(container)] : []),
  ];
}

/** They fail if another program would replace or delete a container without a unit. @param ends a fault ends its process */
function ownerChecks(container: Container, { ends }: { readonly ends: boolean }): string[] {
  const { engine, name } = container;
  return [
    `! ${has(container, "{{.Config.Labels}}", "com.docker.swarm.task|com.hashicorp.nomad|io.kubernetes.pod")} ||
  ${fail(`an orchestrator would replace the container ${name}; write your own commands instead of the key ${engine}`)}`,
    ends &&
      `! ${isUnderComposeUp(inspect(container, projectTemplate))} || ${fail(`compose up waits for the container ${name}, and would end at a kill; start it with up --detach, or write your own commands`)}`,
    ends &&
      `! ${has(container, "{{.HostConfig.AutoRemove}}", "true")} ||
  ${fail(`the container ${name} was started with --rm, so a kill would delete it; create it again without --rm`)}`,
  ].filter((check) => check !== false);
}

/** Podman's unit starts the containers with the policy `unless-stopped` only if it has the filter of Podman 5.8. */
function checkStartAtBoot(container: Container): string {
  const { atBoot } = engines[container.engine];
  const hasPolicy = (pattern: string): string => has(container, "{{.HostConfig.RestartPolicy.Name}}", pattern);
  const isStarted =
    container.engine === "docker"
      ? hasPolicy("always|unless-stopped")
      : `{ ${hasPolicy("always")} || { ${hasPolicy("unless-stopped")} &&
  systemctl show --value -p ExecStart ${atBoot} | grep -q should-start-on-boot; }; }`;
  return `${isStarted} && systemctl is-enabled --quiet ${atBoot} ||
  ${fail(`the container ${container.name} would not start after a reboot; give it the restart policy always and enable ${atBoot}.service, or take powerLoss out of allow`)}`;
}

/** Returns undefined for a process outside any container. */
export async function recognizeContainer(server: ScannedProcess, ask: Ask): Promise<Recognition | undefined> {
  const id = containerIdOf(server);
  if (id === undefined) return undefined;
  const title = `container ${id.slice(0, 12)}`;
  if (server.cgroup.includes("/user@")) return unsupported(`in the rootless ${title}, which is not supported`);
  const [, group] = new RegExp(`(docker|libpod)(?:-payload)?[-/]${id}`).exec(server.cgroup) ?? [];
  if (group === undefined) return unsupported(`in the ${title}, whose runtime is neither Docker nor Podman`);
  const engine: Engine = group === "docker" ? group : "podman";
  const [name = "", unit] = await ask(`${unitOfContainer}
name=$(${inspect({ engine, name: id }, "{{.Name}}")}) || exit
echo "\${name#/}" | answer
unit_of_container ${id} "\${name#/}" | answer`);
  const supervisor = { type: "container", name, engine, unit: unit || undefined } as const;
  if (supervisor.unit !== undefined) return { supervisor };
  const checks = ownerChecks(supervisor, { ends: true }).join("\n");
  const [errors = ""] = await ask(`errors=$({ ${checks}\n} 2>&1) || printf %s "$errors" | tail -n 1 | answer`);
  return { supervisor, ...(errors !== "" && { problem: errors }) };
}

/**
 * `logs --follow` ends with each exit, and misses a quick restart. So the script waits for the engine's events, and prints the
 * lines of each incarnation before its exit. The cursor has the time of the last line and that of the last event.
 */
function logOf({ engine, name }: Container): LogSource {
  const { events, exit } = engines[engine];
  const printLines = (flags: string): string =>
    `${engine} logs --timestamps --tail ${linesMax} --since "$since" ${flags}${name} 2>&1 || echo "gap ${engine} logs has failed"`;
  const readCursor = (cursor: string): string => `set -- ${cursor.split(" ").filter(Boolean).map(shellWord).join(" ")}
since=\${1:-$(date +%s.%N)} last=\${2:-}`;
  return {
    follow: (cursor) => `${readCursor(cursor)}
folder=$(mktemp -d) && mkfifo "$folder/events" || exit
${engine} events \${1:+--since \${last:-$since}} --filter container=${name} --filter event=start --filter event=${exit} \\
  --format '${events}' >"$folder/events" &
trap "kill $! 2>/dev/null" EXIT
trap exit TERM
exec <"$folder/events"
rm -r "$folder"
echo "at $since $last"
while read -r container kind nanoseconds code; do
  seconds=\${nanoseconds%?????????}
  time=$seconds.\${nanoseconds#"$seconds"}
  [ "$container" = ${name} ] && [ "$time" != "$last" ] || continue
  if [ "$kind" = start ]; then echo start; else
    { ${printLines('--until "$time" ')}; } </dev/null
    echo "exit $code"
    since=$time
  fi
  last=$time
  echo "at $since $last"
done`,
    rest: (cursor) => `${readCursor(cursor)}\n${printLines("")}`,
    read: readContainerLog,
  };
}
