/*
 * The machines of a compose file: their names, their addresses, and the order of their first starts.
 */

import { isIPv4, isIPv6 } from "node:net";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import type { Container } from "../../../../scenarios/targets/folder/container.ts";
import {
  type Dependency,
  isReservedName,
  type Service,
  testMachine,
} from "../../../../scenarios/targets/folder/folder.ts";
import type { ComposeProject, ComposeService } from "./keys.ts";

/** One replica of a service. */
export interface ComposeMachine {
  readonly name: string;
  /** The name of its service in the file. */
  readonly key: string;
  /** It counts from 1. */
  readonly replica: number;
  readonly service: ComposeService;
}

const machinesMax = 32;
const conditions = {
  service_started: "started",
  service_healthy: "healthy",
  service_completed_successfully: "done",
} as const;

/** Sorted by their services. @throws UsageError */
export function machinesIn({ services = {} }: ComposeProject): readonly ComposeMachine[] {
  const machines: ComposeMachine[] = [];
  for (const [key, service] of Object.entries(services).sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (!/^\w[\w.-]*$/.test(key))
      throw new UsageError(`the service "${key}" has no host name; use letters, digits and hyphens`);
    if (service.image === undefined && service.build === undefined)
      throw new UsageError(`${key} has no image; add the key image`);
    const count = service.scale ?? service.deploy?.replicas ?? 1;
    if (machines.length + count > machinesMax)
      throw new UsageError(
        `at most ${machinesMax} containers are possible; use fewer replicas, or give some services a profile`,
      );
    for (let replica = 1; replica <= count; replica++) {
      const name = count > 1 ? `${key}-${replica}` : isReservedName(key) ? `${key}-service` : key;
      const twin = machines.find((it) => it.name.toLowerCase() === name.toLowerCase());
      if (twin !== undefined)
        throw new UsageError(`${twin.key} and ${key} both need the host name ${name}; rename one`);
      machines.push({ name, key, replica, service });
    }
    refuseCycle(key, services);
  }
  if (machines.length === 0)
    throw new UsageError("it has no active service; add one, or choose a profile with the setting COMPOSE_PROFILES");
  for (const machine of machines) refuseAddresses(machine, machines);
  return machines;
}

const networksOf = ({ service }: ComposeMachine): string[] => Object.keys(service.networks ?? { default: {} });
const addressesOf = ({ service }: ComposeMachine): string[] =>
  Object.values(service.networks ?? {}).flatMap((it) => it?.ipv4_address ?? []);

function refuseCycle(key: string, services: NonNullable<ComposeProject["services"]>): void {
  const paths = new Map([[key, key]]);
  for (const [from, path] of paths) {
    for (const [next, { required = true }] of Object.entries(services[from]?.depends_on ?? {})) {
      if (required && !Object.hasOwn(services, next))
        throw new UsageError(`${from} depends on ${next}, which is no active service; correct its depends_on`);
      if (next === key)
        throw new UsageError(`${key} can never start: ${path} after ${key}; remove one of these from depends_on`);
      if (!paths.has(next)) paths.set(next, `${path} after ${next}`);
    }
  }
}

function refuseAddresses(machine: ComposeMachine, all: readonly ComposeMachine[]): void {
  const [address, second] = addressesOf(machine);
  if (second !== undefined)
    throw new UsageError(
      `${machine.key} has several fixed addresses, but a machine has only one; keep one ipv4_address`,
    );
  const twin = address && all.find((other) => other !== machine && addressesOf(other).includes(address));
  if (twin) throw new UsageError(`${machine.name} and ${twin.name} both have the address ${address}; change one`);
}

/** A service is a task if another one waits for its end. */
export function orderOf(
  { key, service }: ComposeMachine,
  all: readonly ComposeMachine[],
): Pick<Service, "after" | "isTask"> {
  const after = all.flatMap((other): Dependency[] => {
    const condition = service.depends_on?.[other.key]?.condition;
    return condition === undefined ? [] : [{ name: other.name, until: conditions[condition] }];
  });
  const isTask = all.some((it) => it.service.depends_on?.[key]?.condition === "service_completed_successfully");
  return { ...(isTask && { isTask }), ...(after.length > 0 && { after }) };
}

/** The names under which a machine is known, and those that only it knows. */
export type HostNames = Pick<Container, "hostname" | "aliases" | "address" | "extraHosts" | "networks" | "hasPorts">;

/**
 * Docker also derives names from the project, whose name is often that of the folder. A machine gets only those that
 * the test mentions, so that its runs stay the same in another folder.
 */
export function hostNamesOf(
  machine: ComposeMachine,
  all: readonly ComposeMachine[],
  project: ComposeProject,
  isMentioned: (name: string) => boolean,
): HostNames {
  const { name, key, replica, service } = machine;
  const { hostname = name, domainname, container_name: containerName } = service;
  const ofNetworks = Object.values(service.networks ?? {}).flatMap((it) => it?.aliases ?? []);
  const given = [key, hostname, containerName ?? [], domainname ? `${hostname}.${domainname}` : [], ofNetworks].flat();
  const generated = containerName ?? `${project.name}-${key}-${replica}`;
  const domains = networksOf(machine).map((it) => project.networks?.[it]?.name ?? `${project.name}_${it}`);
  const qualified = domains
    .filter((it) => isMentioned(`.${it}`))
    .flatMap((domain) => given.map((it) => `${it}.${domain}`));
  const derived = isMentioned(`${project.name}-${key}-`)
    ? [generated, ...domains.map((it) => `${generated}.${it}`)]
    : [];
  const links = (service.links ?? []).flatMap((link) => {
    const [target, alias] = link.split(":");
    return all.flatMap((other) => (other.key === target && alias ? { name: alias, service: other.name } : []));
  });
  const [address] = addressesOf(machine);
  return {
    hostname,
    networks: networksOf(machine).sort(),
    hasPorts: [service.ports ?? [], service.expose ?? []].flat().length > 0,
    aliases: [...new Set([...given, ...qualified, ...derived])].filter((it) => it !== name),
    extraHosts: [...links, ...extraHostsOf(machine)],
    ...(address !== undefined && { address }),
  };
}

/** The machine of the commands takes the place of Docker's host. */
function extraHostsOf({
  key,
  service: { extra_hosts: hosts = [] },
}: ComposeMachine): NonNullable<Container["extraHosts"]> {
  const lines: string[] = Array.isArray(hosts) ? hosts : Object.entries(hosts).map((pair) => pair.join("="));
  return lines.toSorted().map((line) => {
    const [, name = "", address = ""] = /^([^=:]+)[=:]\[?(.*?)\]?$/.exec(line) ?? [];
    if (address === "host-gateway") return { name, service: testMachine };
    if (isIPv4(address)) return { name, address };
    const problem = isIPv6(address) ? "the simulated network has no IPv6" : `"${line}" has no address`;
    throw new UsageError(`services.${key}.extra_hosts: ${problem}; write NAME=ADDRESS with IPv4`);
  });
}
