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
export const ipText = (ip: number): string => [24, 16, 8, 0].map((shift) => (ip >>> shift) & 255).join(".");

const covers = (bound: number, ip: number): boolean => bound === ip || (bound === anyIp && ip !== loopback6);

export interface Binding {
  readonly machine: number;
  /** `anyIp` covers all addresses of IPv4. */
  readonly ips: readonly number[];
  readonly port: number;
  /** SO_REUSEPORT. The oldest of such bindings gets all packets. */
  readonly isShared?: boolean;
}

/** The bound ports of one protocol. */
export class Ports<Owner> {
  readonly #bound = new Map<number, readonly { readonly binding: Binding; readonly owner: Owner }[]>();

  /** Whether any machine has bound it. */
  has(port: number): boolean {
    return this.#on(port).length > 0;
  }

  isFree({ machine, ips, port, isShared }: Binding): boolean {
    const overlaps = (other: number): boolean => ips.some((ip) => covers(ip, other) || covers(other, ip));
    return this.#on(port).every(
      ({ binding }) => binding.machine !== machine || (isShared && binding.isShared) || !binding.ips.some(overlaps),
    );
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

  #on(port: number) {
    return this.#bound.get(port) ?? [];
  }
}
