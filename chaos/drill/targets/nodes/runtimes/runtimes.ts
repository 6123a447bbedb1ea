/*
 * Chooses the runtime that the keys of a node name.
 */
import { unreachable } from "../../../../../core/index.ts";
import type { Supervisor } from "../file/supervisor.ts";
import { containerInUnit, containerRuntime } from "./container.ts";
import type { Runtime } from "./runtime.ts";
import { staticPodRuntime } from "./static-pod.ts";
import { unitRuntime } from "./unit.ts";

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
