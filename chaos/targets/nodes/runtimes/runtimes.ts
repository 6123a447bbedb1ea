/*
 * Chooses the runtime that the keys of a node name, or that runs a process.
 */
import { unreachable } from "../../../../core/index.ts";
import type { Supervisor } from "../file/supervisor.ts";
import { containerInUnit, containerRuntime, recognizeContainer } from "./container.ts";
import type { Ask, Recognition, ScannedProcess } from "./recognition.ts";
import type { Runtime } from "./runtime.ts";
import { recognizePod, staticPodRuntime } from "./static-pod.ts";
import { recognizeUnit, unitRuntime } from "./unit.ts";

export function runtimeOf(supervisor: Supervisor): Runtime {
  switch (supervisor.type) {
    case "unit":
      return unitRuntime(supervisor.name);
    case "container":
      return supervisor.unit === undefined
        ? containerRuntime(supervisor)
        : containerInUnit(supervisor, supervisor.unit);
    case "staticPod":
      return staticPodRuntime(supervisor.name);
    default:
      return unreachable(supervisor);
  }
}

/** The order matters: a pod has containers, and a container may be inside the cgroup of a unit. */
export const recognize = async (server: ScannedProcess, ask: Ask): Promise<Recognition> =>
  (await recognizePod(server, ask)) ?? (await recognizeContainer(server, ask)) ?? recognizeUnit(server);
