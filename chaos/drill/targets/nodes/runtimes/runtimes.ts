/*
 * Chooses the runtime that the keys of a node name.
 */
import type { Supervisor } from "../file/supervisor.ts";
import type { Runtime } from "./runtime.ts";
import { unitRuntime } from "./unit.ts";

export const runtimeOf = (supervisor: Supervisor): Runtime => unitRuntime(supervisor.name);
