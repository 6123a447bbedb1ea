/*
 * The addresses of a folder's machines, and the names by which they know each other.
 */

import { assert } from "../../../../core/index.ts";
import type { Container, PublishedPort } from "../../../../scenarios/targets/folder/container.ts";
import { clientsOf, machinesOf, type TestFolder, testMachine } from "../../../../scenarios/targets/folder/folder.ts";
import { anyIp, type Binding, ipText, isLoopback, loopback, loopback6 } from "../../../machine/net/addresses.ts";
import { answerTo, type HostRecord } from "../../../machine/net/name-server.ts";
import type { Network, NetworkView } from "../../../machine/net/network.ts";
import { ipOf } from "../../store/preparation.ts";

interface Host extends HostRecord {
  readonly container: Container | undefined;
  /** It only runs commands. */
  readonly isClient: boolean;
}

const ipFrom = (text: string): number => text.split(".").reduce((ip, part) => 256 * ip + Number(part), 0);

/** A machine has one address, also if it is in several networks. */
export class Hosts {
  /** In the order of the machines. */
  readonly all: readonly Host[];
  readonly #sharesLocalhost: boolean;

  constructor(folder: TestFolder) {
    this.#sharesLocalhost = folder.sharesLocalhost === true;
    const containers = new Map(folder.services.map(({ name, container }) => [name, container]));
    const fixed = [...containers.values()].flatMap((it) => (it?.address === undefined ? [] : ipFrom(it.address)));
    // A server may admit only its own subnet. The first address of a subnet is that of Docker's gateway.
    let next = fixed[0] === undefined ? ipOf(0) : fixed[0] - (fixed[0] % 256) + 1;
    const clients = clientsOf(folder);
    this.all = machinesOf(folder).map((name) => {
      const container = containers.get(name);
      while (fixed.includes(next)) next += 1;
      return {
        name,
        container,
        isClient: clients.includes(name),
        ip: container?.address === undefined ? next++ : ipFrom(container.address),
      };
    });
  }

  /** All that a machine can learn about the others without contact, as plain data. */
  get layout(): unknown {
    return this.all.map(({ name, ip, container }) => [
      name,
      ip,
      container?.hostname,
      container?.aliases,
      container?.networks,
    ]);
  }

  ipOf(machine: string): number {
    const host = this.all.find(({ name }) => name === machine);
    assert(host !== undefined, "the folder has that machine", machine);
    return host.ip;
  }

  /** Gives each machine its own view, if the folder has containers, and forwards their ports. */
  describeIn(network: Network): void {
    if (this.all.some(({ container }) => container !== undefined))
      for (const host of this.all) network.views.set(host.ip, this.#viewOf(host));
    network.forwarding.sharesLocalhost = this.#sharesLocalhost;
    for (const { ip, container } of this.all)
      for (const each of container?.published ?? [])
        network.forwarding.published.bind(this.#bindingOf(each), { machine: ip, address: { ip, port: each.port } });
  }

  /** The machine of the commands takes the place of Docker's host. All machines reach any further address of that host. */
  #bindingOf({ hostAddress, hostPort: port }: PublishedPort): Binding {
    const machine = this.ipOf(testMachine);
    if (hostAddress === undefined) return { machine, port, ips: [anyIp, loopback6] };
    const ip = hostAddress.includes(":") ? loopback6 : ipFrom(hostAddress);
    return { machine: ip === anyIp || isLoopback(ip) ? machine : ip, port, ips: [ip] };
  }

  #viewOf(own: Host): NetworkView {
    const { hostname = own.name, extraHosts = [], networks } = own.container ?? {};
    const isNear = ({ container }: Host): boolean =>
      networks === undefined || (container?.networks?.some((it) => networks.includes(it)) ?? true);
    const peers = this.all.filter((host) => host === own || isNear(host));
    const ofServices = peers.flatMap(({ name, ip, container }) =>
      [...new Set(container && [container.hostname, name, ...container.aliases])].map((it) => ({ name: it, ip })),
    );
    const extra = extraHosts.map((it) => ({
      name: it.name,
      ip: "address" in it ? ipFrom(it.address) : this.ipOf(it.service),
    }));
    const local = [
      { name: "localhost", ip: loopback },
      ...extra,
      ...(own.container ? [{ name: hostname, ip: own.ip }] : []),
    ];
    const records = shadowing(ofServices, [{ name: testMachine, ip: this.ipOf(testMachine) }]);
    // A resolver may take only the first line of a file, so a container must ask the server for a shared name.
    const isListed = ({ name, ip }: HostRecord): boolean =>
      own.container === undefined || records.every((it) => it.name !== name || it.ip === ip);
    // `hostname -f` prints the first name of its line.
    const fullName = own.container?.aliases.find((it) => it.startsWith(`${hostname}.`));
    const namesOf = (name: string): string => (fullName && name === hostname ? `${fullName} ${name}` : name);
    const lines = shadowing(local, records.filter(isListed)).map(({ name, ip }) => `${ipText(ip)}\t${namesOf(name)}\n`);
    return {
      hostname,
      hostsFile: lines.join(""),
      unreachable: new Set(this.all.flatMap((host) => (peers.includes(host) ? [] : host.ip))),
      answer: (query) => answerTo(query, records),
    };
  }
}

const shadowing = (upper: readonly HostRecord[], lower: readonly HostRecord[]): HostRecord[] => [
  ...upper,
  ...lower.filter(({ name }) => upper.every((it) => it.name !== name)),
];
