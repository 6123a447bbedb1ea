/*
 * The ports that the containers of a compose file publish on their host.
 */

import { isIPv6 } from "node:net";
import type { PublishedPort } from "../../../../scenarios/targets/folder/container.ts";
import type { OnIgnored } from "./keys.ts";
import type { ComposeMachine } from "./machines.ts";

/** By machine. Each gets the first free port of its range, so replicas get successive ones. */
export function publishedPortsOf(
  machines: readonly ComposeMachine[],
  onIgnored: OnIgnored,
): ReadonlyMap<string, readonly PublishedPort[]> {
  const byMachine = new Map<string, readonly PublishedPort[]>();
  const wanted = machines.flatMap(({ name, service }) =>
    (service.ports ?? []).map((entry) => {
      const [first = 0, last = first] = `${entry.published ?? ""}`.split("-").map(Number);
      return { ...entry, name, first, last };
    }),
  );
  // A range must leave the single ports to their services.
  wanted.sort((a, b) => a.last - a.first - (b.last - b.first));
  for (const { name, first, last, target, host_ip: hostAddress, protocol } of wanted) {
    const rivals = [...byMachine.values()].flat().filter((it) => overlap(it.hostAddress, hostAddress));
    let hostPort = first;
    while (rivals.some((it) => it.hostPort === hostPort)) hostPort += 1;
    const ignore = (reason: string) =>
      onIgnored(`ports (${name}:${target})`, `${reason}; call the service by its name`);
    if ((protocol || "tcp") !== "tcp") ignore("the simulator publishes only ports of TCP");
    else if (first === 0) ignore("only a container engine could tell which port it has chosen");
    else if (hostPort > last) ignore("another container has that port of the host");
    else
      byMachine.set(name, [
        ...(byMachine.get(name) ?? []),
        { hostPort, port: target, ...(hostAddress && { hostAddress }) },
      ]);
  }
  return byMachine;
}

const overlap = (one: string | undefined, other: string | undefined): boolean =>
  !one || !other || one === other || (isIPv6(one) === isIPv6(other) && [one, other].includes("0.0.0.0"));
