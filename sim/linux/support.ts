/*
 * Checks whether this system can run native guests.
 */

import { createRequire } from "node:module";
import { HostError } from "../../scenarios/targets/client/run-errors.ts";
import { hostFactsOf, whyUnsuitable } from "./host.ts";
import { Obstacle } from "./ptrace/errors.ts";
import { RealTracee } from "./ptrace/tracee.ts";

const remedy =
  "use a system that lets a process trace its children, such as a container with the default seccomp profile of Docker " +
  "or Podman. Yama's ptrace_scope must be below 2, /proc must be mounted, and no emulator or `strace -f` may run Faultline";

/** Returns undefined if it can, and else the reason with a remedy. It starts and ends one empty guest to find out. */
export function whyNoNativeGuests(): string | undefined {
  const reason = whyUnsuitable(hostFactsOf(process)) ?? whyNoAddon();
  if (reason !== undefined) return reason;
  try {
    tryEmptyGuest();
    return undefined;
  } catch (error) {
    if (error instanceof Obstacle) return `an empty guest ${error.text}; ${remedy}`;
    if (error instanceof HostError) return `${error.message}; ${remedy}`;
    throw error;
  }
}

/** Node may refuse addons, and npm may have left out the optional package with the binary. */
function whyNoAddon(): string | undefined {
  try {
    return void createRequire(import.meta.url)("koffi");
  } catch (error) {
    const [problem] = (error instanceof Error ? error.message : String(error)).split("\n");
    return `the addon koffi does not load (${problem}); allow addons, and install Faultline with its optional packages`;
  }
}

function tryEmptyGuest(): void {
  const tracee = RealTracee.launch();
  try {
    const at = tracee.share(Buffer.of(1));
    tracee.write(at, tracee.read(at, 1));
    const copy = tracee.clone("copy");
    copy.kill([copy]);
  } finally {
    tracee.kill([tracee]);
  }
}
