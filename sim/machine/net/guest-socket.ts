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
export const options = {
  multicastInterface: "0/32",
  multicastLoop: "0/34",
  reuseAddress: "1/2",
  error: "1/4",
  broadcast: "1/6",
  sendBuffer: "1/7",
  receiveBuffer: "1/8",
  keepAlive: "1/9",
  linger: "1/13",
  reusePort: "1/15",
  keepIdle: "6/4",
  keepInterval: "6/5",
  keepCount: "6/6",
  connectRetries: "6/7",
  userTimeout: "6/18",
  onlyIpv6: "41/1",
} as const;
/** The size of a socket's buffers on Linux, and the most that a user may ask for. */
export const bufferBytes = 212_992;
const defaultOptions = new Map<string, number>([
  [options.sendBuffer, bufferBytes],
  [options.receiveBuffer, bufferBytes],
  [options.linger, -1],
]);

/** Each method returns 0 or an error number, unless it says otherwise. */
export abstract class GuestSocket implements Channel {
  readonly type = "socket";
  readonly family: number;
  /** Those that the guest has set. Only those in `options` have an effect. */
  protected readonly options = new Map<string, number>();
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

  getOption(name: string): number {
    return this.options.get(name) ?? defaultOptions.get(name) ?? 0;
  }

  setOption(name: string, value: number): void {
    this.options.set(name, value);
  }

  protected get sharesPort(): boolean {
    return this.getOption(options.reusePort) !== 0;
  }

  protected mayBind(ip: number): boolean {
    return ip === anyIp || ip === this.machine.ip || isLoopback(ip);
  }

  /** Chooses the port and sets `address`, or returns an error number. */
  protected bindingOf({ ip, port }: Address, ports: Pick<Ports<unknown>, "isFree">): Binding | number {
    const { ip: machine, network } = this.machine;
    if (!this.mayBind(ip)) return errno.EADDRNOTAVAIL;
    const ofIpv6 = this.options.get(options.onlyIpv6) ? [loopback6] : [anyIp, loopback6];
    const ips = ip === anyIp && this.family === families.ipv6 ? ofIpv6 : [ip];
    const binding = { machine, ips, port: port || network.freePort(machine), isShared: this.sharesPort };
    if (!ports.isFree(binding)) return errno.EADDRINUSE;
    this.address = { ip, port: binding.port };
    return binding;
  }
}
