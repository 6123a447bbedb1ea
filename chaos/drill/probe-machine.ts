/*
 * Tests which faults this machine supports, in a temporary directory.
 */

import { rmSync } from "node:fs";
import { createTemporaryDirectory } from "../cluster/temporary-directory.ts";
import type { Machine } from "./cluster-options.ts";
import { probeServedDisks } from "./disk/served-disks.ts";
import { capabilitiesFrom } from "./machine/abilities.ts";
import { type NetworkKind, probeCapabilities } from "./machine/capabilities.ts";
import { capabilitiesOnNodes } from "./nodes/node-plan.ts";
import type { Target } from "./target.ts";

const notControlled = {
  whyNot: "the cluster was running before the drill, which does not control its processes, disks and links",
};

/** For `netns` it must run inside the drill's namespaces. */
export async function probeMachine(
  target: Target,
  network: NetworkKind,
): Promise<Pick<Machine, "network" | "capabilities">> {
  if (target.kind === "endpoints") {
    const { nodes } = target;
    return {
      network,
      capabilities: nodes === undefined ? capabilitiesFrom(() => notControlled) : capabilitiesOnNodes(nodes),
    };
  }
  const scratch = createTemporaryDirectory("faultline-probe-");
  try {
    return {
      network,
      capabilities: await probeCapabilities({ target, network, scratch, servedDisks: await probeServedDisks() }),
    };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
