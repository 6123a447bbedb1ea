/*
 * What all sockets of a user's program have: a family, options and addresses. Source: socket(7), ip(7) and ipv6(7).
 */

import { errno } from "../errno.ts";
import type { Machine } from "../machine.ts";
import { type Address, anyIp, type Binding, isLoopback, loopback6, type Ports } from "./addresses.ts";
import type { Channel } from "./socket.ts";

/** The numbers of Go's package syscall for WebAssembly. */
export const families = { unix: 1, ipv4: 2, ipv6: 3 } as const;
/** Each has the level and the number of the option. */
export const options = { error: "1/4", keepAlive: "1/9", linger: "1/13", reusePort: "1/15", onlyIpv6: "41/1" } as const;
const defaultOptions = [
  ["1/7", 212_992], // SO_SNDBUF
  ["1/8", 212_992], // SO_RCVBUF
  [options.linger, -1],
] as const;

/** Each method returns 0 or an error number, unless it says otherwise. */
export abstract class GuestSocket implements Channel {
  readonly type = "socket";
  readonly family: number;
  /** Only those in `options` have an effect. */
  readonly options = new Map<string, number>(defaultOptions);
  onReady: Channel["onReady"] = () => undefined;
  address: Address | undefined;
  peer: Address | undefined;
  protected readonly machine: Machine;

  constructor(machine: Machine, family: number) {
    this.machine = machine;
    this.family = family;
  }

  abstract bind(wanted: Address): number;
  abstract connect(to: Address): number;
  /** SO_ERROR. */
  abstract takeError(): number;
  abstract read(target: Uint8Array): number;
  abstract write(bytes: Uint8Array): number;
  abstract close(isSilent?: boolean): void;

  /** Chooses the port and sets `address`, or returns an error number. */
  protected bindingOf({ ip, port }: Address, ports: Pick<Ports<unknown>, "isFree">): Binding | number {
    const { ip: machine, network } = this.machine;
    if (ip !== anyIp && ip !== machine && !isLoopback(ip)) return errno.EADDRNOTAVAIL;
    const ofIpv6 = this.options.get(options.onlyIpv6) ? [loopback6] : [anyIp, loopback6];
    const ips = ip === anyIp && this.family === families.ipv6 ? ofIpv6 : [ip];
    const isShared = Boolean(this.options.get(options.reusePort));
    const binding = { machine, ips, port: port || network.freePort(machine), isShared };
    if (!ports.isFree(binding)) return errno.EADDRINUSE;
    this.address = { ip, port: binding.port };
    return binding;
  }
}
