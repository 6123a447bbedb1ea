/*
 * Links through TCP proxies on the machine's loopback interface. They need no privileges and no tools. The kernel's socket
 * table shows which member opened a connection. Without that table, only the links of Faultline members can be cut.
 */

import { setTimeout as pause } from "node:timers/promises";
import type { Random } from "../../../core/index.ts";
import { resultOfBreak, withoutBreak } from "../../../reports/host/connections/break-result.ts";
import type { FaultOf, LinkParameters } from "../../../scenarios/plan/faults/faults.ts";
import type { FaultResult } from "../../../scenarios/run/faults/fault-effect.ts";
import type { ProcessIdentity } from "../process/process-tree.ts";
import { Thread } from "../thread.ts";
import { hasSocketTable } from "./connection-owner.ts";
import { freePorts } from "./free-ports.ts";
import {
  type Command,
  type Link,
  type LinkFaults,
  type LinkState,
  linkName,
  linksBetween,
  type MemberEndpoints,
  noLinkFaults,
  type Slowness,
  unsupportedParts,
} from "./links.ts";
import type { Proxies } from "./proxy-worker.ts";

const loopback = "127.0.0.1";
/** A broken connection is in the history at most this much later. */
const askEveryMs = 10;

export class ProxyLinks {
  /** Only the methods of this class change them. */
  faults = noLinkFaults();
  protected readonly proxies: Thread<Proxies> | undefined;
  /** The waits of the faults `breakConnection` since the last healing. They need the proxy on each link. */
  protected readonly breaks = new Map<number, Promise<void>>();
  #lastBreak = 0;
  readonly #dialFlags = new Map<string, string>();

  /**
   * @param options.random decides delays and losses
   * @param options.isDirect the members connect without proxies, and faults have no effect
   */
  constructor({ random, isDirect }: { readonly random?: Random; readonly isDirect?: boolean }) {
    this.proxies = isDirect === true ? undefined : new Thread("proxy-worker");
    if (random !== undefined) this.proxies?.tell("seed", random.below(2 ** 31));
  }

  /** Creates the addresses of the members. Called once, before all other methods. */
  async open(names: readonly string[]): Promise<readonly MemberEndpoints[]> {
    const endpoints: MemberEndpoints[] = [];
    const at = (port: number): string => `${loopback}:${port}`;
    for (const name of names) {
      const [client = 0, port = 0] = await freePorts(2);
      const proxy = await this.proxies?.call("addMember", name, { at: loopback, to: { host: loopback, port } });
      endpoints.push({ name, client: at(client), peerListen: at(port), peer: at(proxy ?? port) });
    }
    if (this.proxies === undefined || hasSocketTable()) return endpoints;
    for (const name of names) this.#dialFlags.set(name, await this.proxies.call("addSender", name));
    return endpoints;
  }

  /** Returns the command that runs the given command for that member. */
  commandAt(name: string, { command, args }: Command): Command {
    const flag = command === process.execPath ? this.#dialFlags.get(name) : undefined;
    return { command, args: args.concat(flag ?? []) };
  }

  /** Call it after each start and each end of the member's process. */
  noteProcess(name: string, running: ProcessIdentity | undefined): void {
    this.proxies?.tell("noteProcess", name, running);
  }

  stateOf({ from, to }: Link): LinkState {
    return this.faults.states.get(linkName(from, to)) ?? "up";
  }

  set(links: readonly Link[], state: LinkState): Promise<void> {
    for (const { from, to } of links) this.faults.states.set(linkName(from, to), state);
    return this.apply(this.faults);
  }

  /** These links lose all data. */
  cut(links: readonly Link[]): Promise<void> {
    return this.set(links, "cut");
  }

  /** The links from and to that member hold data back, up to a limit. */
  clog(name: string): Promise<void> {
    this.faults.clogged.add(name);
    return this.apply(this.faults);
  }

  /** See {@link LinkProxy.silence}. */
  async silence(name: string): Promise<number> {
    return (await this.proxies?.call("silence", name)) ?? 0;
  }

  /** @param report gets the result when a connection has broken, or at `endBreaks` */
  async breakConnection(fault: FaultOf<"breakConnection">, report: (result: FaultResult) => void): Promise<void> {
    const id = ++this.#lastBreak;
    await this.proxies?.call("armBreak", id, fault);
    const wait = async (): Promise<void> => {
      await pause(askEveryMs);
      const isLast = !this.breaks.has(id);
      const made = await this.proxies?.call("madeBreak", id, isLast);
      if (made === undefined && !isLast) return wait();
      report(made === undefined ? withoutBreak : resultOfBreak(fault, made.hit, made.ends));
    };
    // `stoppedData` reports a failure of the proxies.
    this.breaks.set(
      id,
      wait().catch(() => undefined),
    );
    if (this.breaks.size === 1) await this.apply(this.faults);
  }

  async endBreaks(): Promise<void> {
    const waits = [...this.breaks.values()];
    this.breaks.clear();
    await Promise.all(waits);
  }

  /** Delays and limits the links from and to these members. */
  slow(names: readonly string[], slowness: Slowness): Promise<void> {
    for (const name of names) this.faults.slow.set(name, slowness);
    return this.apply(this.faults);
  }

  /** Sets delay and loss of all links. Returns the part that these links support, as a phrase. */
  async setParameters(parameters: LinkParameters): Promise<string> {
    const { minDelayMs, maxDelayMs, lossPpm } = parameters;
    this.faults.parameters = parameters;
    await this.apply(this.faults);
    return `delay ${minDelayMs}..${maxDelayMs} ms, ${lossPpm} ppm of chunks lost as resets${unsupportedParts(parameters)}`;
  }

  heal(): Promise<void> {
    this.faults = noLinkFaults();
    return this.apply(this.faults);
  }

  /** Repairs the links between these members and leaves the others as they are. */
  healAmong(members: readonly string[]): Promise<void> {
    for (const name of members) {
      this.faults.clogged.delete(name);
      this.faults.slow.delete(name);
    }
    return this.set(linksBetween(members), "up");
  }

  /** A number that grows whenever a cut stops data. @throws the error with which the proxies have failed */
  async stoppedData(): Promise<number> {
    return (await this.proxies?.call("stoppedChunks")) ?? 0;
  }

  /** Resolves when the faults have taken effect. */
  protected async apply(faults: LinkFaults): Promise<void> {
    await this.proxies?.call("apply", faults);
  }

  /** All members must be down. */
  async close(): Promise<void> {
    await this.proxies?.close();
  }
}
