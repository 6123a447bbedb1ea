/*
 * Shows the checks how much work each simulated node does. Each kind of guest reports its writes and its lines.
 */
import { assert } from "../../../core/index.ts";
import type { ActivityMeter } from "../../../scenarios/run/audited.ts";
import type { Network } from "../../machine/net/network.ts";
import type { GuestNode } from "../node.ts";

/** Asking it does not change the run. */
export function activityMeterOf(nodes: readonly GuestNode[], network: Network): ActivityMeter {
  const nodeNamed = (name: string): GuestNode => {
    const node = nodes.find((each) => each.name === name);
    assert(node !== undefined, "a check asks only for the nodes of its run");
    return node;
  };
  return {
    of(name) {
      const { activity, machine } = nodeNamed(name);
      return { ...activity, writes: activity.writes + (network.connects.get(machine.ip) ?? 0) };
    },
    linesOf: (name) => nodeNamed(name).lines,
    busyPlaceOf: (name) => nodeNamed(name).process?.busyPlace?.() ?? runnableFunctionOf(nodeNamed(name)),
    *withoutClients(work) {
      network.shutOutClients();
      const result = yield* work;
      network.admitClients();
      return result;
    },
  };
}

function runnableFunctionOf(node: GuestNode): string | undefined {
  const frames = node.goroutines().flatMap((it) => (it.state === "runnable" ? it.frames : []));
  return frames.find((frame) => node.isOwn(frame.function))?.function;
}
