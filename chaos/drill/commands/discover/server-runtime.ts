/*
 * Finds out what runs a server: a unit of systemd, a container of Docker or Podman, or a static pod.
 */
import {
  composeRemedy,
  isUnderComposeUp,
  projectTemplate,
  unitOfContainer,
} from "../../../cluster/ssh/container-unit.ts";
import { ask, type Host } from "./host.ts";

export interface ScannedProcess {
  readonly pid: number;
  /** The unit whose cgroup it is in, without `.service`; empty outside one. */
  readonly unit: string;
  /** It is the main process of that unit. */
  readonly isMain: boolean;
  readonly cgroup: string;
}

export interface Runtime {
  /** For messages, such as "the unit etcd". */
  readonly title: string;
  /** The keys of the nodes file. */
  readonly keys: { readonly [key: string]: string };
  /** The values of --unit that choose it. None: the preset does not support it. */
  readonly names: readonly string[];
  /** The server has its own file system. */
  readonly isContained: boolean;
  /** Why a drill would refuse it, with the remedy. */
  readonly problem?: string;
}

const ownCommands = "write the nodes file with your own commands, as in the manual's nodes-files.md";
const unsupported = (place: string, remedy = ownCommands): Runtime => ({
  title: place,
  keys: {},
  names: [],
  isContained: false,
  problem: `etcd runs ${place}; ${remedy}`,
});

export async function runtimeOf(host: Host, { pid, unit, cgroup }: ScannedProcess): Promise<Runtime> {
  const [, engine, id] = /(?:(docker|libpod)(?:-payload)?[-/])?([\da-f]{64})/.exec(cgroup) ?? [];
  if (id === undefined) {
    return /^\w[\w.:@-]*$/.test(unit)
      ? { title: `the unit ${unit}`, keys: { systemd: unit }, names: [unit], isContained: false }
      : unsupported("there, but not as a service of systemd");
  }
  if (cgroup.includes("kubepods")) return podOf(host, pid, id);
  const container = `container ${id.slice(0, 12)}`;
  if (cgroup.includes("/user@")) return unsupported(`in the rootless ${container}, which is not supported`);
  if (engine === undefined) return unsupported(`in the ${container}, whose runtime is neither Docker nor Podman`);
  return containerOf(host, engine === "docker" ? engine : "podman", id);
}

async function containerOf(host: Host, engine: string, id: string): Promise<Runtime> {
  const inspect = (template: string): string => `${engine} container inspect -f '${template}' ${id}`;
  const [name = "", unit = "", isRemoved, labels = "", composes] = await ask(
    host,
    `${unitOfContainer}
name=$(${inspect("{{.Name}}")}) || exit
echo "\${name#/}" | answer
unit_of_container ${id} "\${name#/}" | answer
${inspect("{{.HostConfig.AutoRemove}}")} | answer
${inspect("{{.Config.Labels}}")} | answer
{ ${isUnderComposeUp(inspect(projectTemplate))} && echo yes; } | answer`,
  );
  const title = `the container ${name}`;
  if (/com\.docker\.swarm\.task|com\.hashicorp\.nomad/.test(labels))
    return unsupported(`in ${title}, which an orchestrator would replace`);
  if (composes === "yes") return unsupported(`in ${title}, whose compose up would end at a kill`, composeRemedy);
  if (unit !== "") {
    const keys = { systemd: unit, [engine]: name };
    return { title: `${title} in the unit ${unit}`, keys, names: [unit, name], isContained: true };
  }
  const problem = `${title} was started with --rm, so a kill would delete it; create it again without --rm`;
  return {
    title,
    keys: { [engine]: name },
    names: [name],
    isContained: true,
    ...(isRemoved === "true" && { problem }),
  };
}

/** The log of a container is /var/log/pods/NAMESPACE_POD_ID/CONTAINER/N.log. Only the id of a static pod has no hyphens. */
async function podOf(host: Host, pid: number, id: string): Promise<Runtime> {
  const [log = "", parents = ""] = await ask(
    host,
    `readlink /var/log/containers/*-${id}.log | answer
process=${pid}
while process=$(grep -s ^PPid: /proc/$process/status | cut -f 2) && [ "\${process:-0}" -gt 1 ]; do
  tr '\\0' ' ' </proc/$process/cmdline
done | answer`,
  );
  const [, pod = "", podId = "", name = ""] = /_([^_/]+)_([^_/]+)\/([^/]+)\/\d+\.log$/.exec(log) ?? [];
  if (name === "") return unsupported("in a pod that has no log below /var/log/pods");
  if (podId.includes("-"))
    return unsupported(`in the pod ${pod}, which is not static`, `follow "A StatefulSet" in the manual's runtimes.md`);
  if (!/containerd-shim.*k8s\.io/.test(parents))
    return unsupported(`in the static pod ${pod}, but containerd is the only supported runtime of the kubelet`);
  return { title: `the static pod ${pod}`, keys: { "static-pod": name }, names: [name, pod], isContained: true };
}
