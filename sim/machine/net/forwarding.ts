/*
 * Decides which TCP connections go to another machine than their address says: those to a published port of a container,
 * and those to a loopback address that all machines share. They use the ordinary links, with all their faults.
 */

import { type Address, type Binding, isLoopback, Ports } from "./addresses.ts";

/** Where a connection arrives, and the address that its server sees as its own. */
export interface Destination {
  readonly machine: number;
  readonly address: Address;
}

/** A listener at the dialled address always wins. */
export class Forwarding {
  /** The ports of a host that lead to a container. */
  readonly published = new Ports<Destination>();
  sharesLocalhost = false;
  readonly #listeners: Pick<Ports<unknown>, "find">;
  /** All listeners so far. A machine that is down still gets its connections. */
  readonly #served = new Ports<undefined>();

  constructor(listeners: Pick<Ports<unknown>, "find">) {
    this.#listeners = listeners;
  }

  noteListener(binding: Binding): void {
    const { machine, ips, port } = binding;
    if (ips.some((ip) => !this.#served.find(machine, { ip, port }))) this.#served.bind(binding, undefined);
  }

  /** False if a connection fails without a fault too, as one to ::1 does before its client tries 127.0.0.1. */
  hasServed({ machine, address }: Destination): boolean {
    return isLoopback(address.ip) ? this.#served.find(machine, address) !== undefined : this.#served.has(address.port);
  }

  /** Undefined for an ordinary connection. */
  destinationOf(machine: number, to: Address): Destination | undefined {
    const host = isLoopback(to.ip) ? machine : to.ip;
    if (this.#listeners.find(host, to) !== undefined) return undefined;
    if (!this.sharesLocalhost || !isLoopback(to.ip)) return this.published.find(host, to)?.owner;
    const server = this.#listeners.find(undefined, to) ?? this.#served.findLast(to);
    return server && { machine: server.binding.machine, address: to };
  }
}
