/*
 * The keys of a nodes file that name the program which runs a node's server. With one of them, the preset supplies the
 * commands that the file lacks.
 */
import { matching } from "../../../../scenarios/shape.ts";

export type Engine = "docker" | "podman";

/** The name of a unit has no ".service". */
export type Supervisor =
  | { readonly type: "unit"; readonly name: string }
  /** `unit` runs the container, instead of the engine's own restart policy. */
  | { readonly type: "container"; readonly name: string; readonly engine: Engine; readonly unit: string | undefined }
  /** `name` is that of the pod's container. */
  | { readonly type: "staticPod"; readonly name: string };

const container = matching(/^\w[\w.-]*$/, "the name of a container, such as etcd");

export const supervisorKeys = {
  systemd: matching(/^\w[\w.@:-]*$/, "the name of one unit, such as etcd"),
  docker: container,
  podman: container,
  "static-pod": matching(/^[a-z\d][a-z\d-]*$/, "the name of the container in the static pod, such as etcd"),
};

type Keys = { readonly [Key in keyof typeof supervisorKeys]?: string };

/** Returns undefined without any of the keys. */
export function supervisorOf({ systemd, docker, podman, "static-pod": pod }: Keys): Supervisor | undefined {
  const unit = systemd?.replace(/\.service$/, "");
  if (pod !== undefined) return { type: "staticPod", name: pod };
  if (docker !== undefined) return { type: "container", name: docker, engine: "docker", unit };
  if (podman !== undefined) return { type: "container", name: podman, engine: "podman", unit };
  return unit === undefined ? undefined : { type: "unit", name: unit };
}

/** Returns the keys that contradict each other, or none. Only a unit and a container belong together. */
export function conflictingKeysOf(keys: Keys): string[] {
  const given = Object.keys(supervisorKeys).filter((key) => key in keys);
  const allowed = "systemd" in keys && !("static-pod" in keys) ? 2 : 1;
  return given.length > allowed ? given : [];
}

/** The inverse of `supervisorOf`. A unit comes before its container. */
export function keysOf(supervisor: Supervisor): { readonly [key: string]: string } {
  if (supervisor.type === "unit") return { systemd: supervisor.name };
  if (supervisor.type === "staticPod") return { "static-pod": supervisor.name };
  const { unit, engine, name } = supervisor;
  return { ...(unit !== undefined && { systemd: unit }), [engine]: name };
}
