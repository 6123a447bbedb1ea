/*
 * IP addresses as numbers, and the table of the ports that are bound on all machines.
 */
export interface Address {
  readonly ip: number;
  readonly port: number;
}

export const anyIp = 0;
export const loopback = 0x7f00_0001;
/** Stands for ::1, the only address of IPv6 that a machine has. `simaddress_wasip1.go` has the same number. */
export const loopback6 = 0x7fff_ffff;

export const isLoopback = (ip: number): boolean => ip >>> 24 === 127;
/** Whether it is the address of a group. */
export const isMulticast = (ip: number): boolean => ip >>> 28 === 14;
/** Whether it stands for all machines. They share a subnet with a prefix of 16 bits. */
export const isBroadcast = (ip: number, machine: number): boolean =>
  ip === 0xffff_ffff || ip === (machine | 0xffff) >>> 0;
export const ipText = (ip: number): string => `${ip >>> 24}.${(ip >>> 16) & 255}.${(ip >>> 8) & 255}.${ip & 255}`;

const covers = (bound: number, ip: number): boolean => bound === ip || (bound === anyIp && ip !== loopback6);

export interface Binding {
  readonly machine: number;
  /** `anyIp` covers all addresses of IPv4. */
  readonly ips: readonly number[];
  readonly port: number;
  /** SO_REUSEPORT. The oldest of such bindings gets all packets. */
  readonly isShared?: boolean;
}

/** Whether two sockets cannot have these bindings at the same time. */
export const collide = (one: Binding, other: Binding): boolean =>
  one.port === other.port &&
  one.machine === other.machine &&
  !(one.isShared && other.isShared) &&
  one.ips.some((ip) => other.ips.some((otherIp) => covers(ip, otherIp) || covers(otherIp, ip)));

/** The bound ports of one protocol. */
export class Ports<Owner> {
  readonly #bound = new Map<number, readonly { readonly binding: Binding; readonly owner: Owner }[]>();

  /** Whether any machine has bound it. */
  has(port: number): boolean {
    return this.#on(port).length > 0;
  }

  isFree(wanted: Binding): boolean {
    return !this.#on(wanted.port).some(({ binding }) => collide(wanted, binding));
  }

  /** Returns the function that frees the port. */
  bind(binding: Binding, owner: Owner): () => void {
    const { port } = binding;
    const entry = { binding, owner };
    this.#bound.set(port, [...this.#on(port), entry]);
    return () => {
      const rest = this.#on(port).filter((each) => each !== entry);
      if (rest.length > 0) this.#bound.set(port, rest);
      else this.#bound.delete(port);
    };
  }

  /** @param machine undefined: any machine */
  find(machine: number | undefined, { ip, port }: Address) {
    return this.#on(port).find(
      ({ binding }) => (machine ?? binding.machine) === binding.machine && binding.ips.some((it) => covers(it, ip)),
    );
  }

  /** The newest binding of any machine. */
  findLast({ ip, port }: Address) {
    return this.#on(port).findLast(({ binding }) => binding.ips.some((it) => covers(it, ip)));
  }

  /** All owners on that machine that get a packet for a group. */
  findAll(machine: number, { ip, port }: Address): readonly Owner[] {
    return this.#on(port)
      .filter(({ binding }) => binding.machine === machine && binding.ips.some((it) => covers(it, ip)))
      .map(({ owner }) => owner);
  }

  #on(port: number) {
    return this.#bound.get(port) ?? [];
  }
}
