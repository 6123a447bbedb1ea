/*
 * Links through TCP proxies in this process, on the machine's loopback interface. They need no privileges and no tools.
 * The kernel's socket table shows which member opened a connection. Without that table, only the links of
 * Faultline members can be cut.
 */
import type { Random } from "../../../core/index.ts";
import type { LinkParameters } from "../../../scenarios/plan/faults.ts";
import { connectionOwner, hasSocketTable } from "./connection-owner.ts";
import { freePorts } from "./free-ports.ts";
import { type Command, type Link, type Links, type MemberEndpoints, type Slowness, unsupportedParts } from "./links.ts";
import { LinkProxy } from "./proxy.ts";

export class ProxyLinks implements Links {
  readonly #proxy: LinkProxy;
  #names: readonly string[] = [];
  /** By the port of their proxy. */
  readonly #memberAtPort = new Map<number, string>();
  readonly #dialFlags = new Map<string, string>();

  /** @param options.pidOf returns the current process id of a member */
  constructor(options: { readonly pidOf: (name: string) => number | undefined; readonly random: Random }) {
    const { pidOf, random } = options;
    this.#proxy = new LinkProxy({
      senderOf: (dialled) => {
        // Members dial a peer that is down many times a second. Those connections fail, and the lookup is slow.
        if (pidOf(this.#memberAtPort.get(dialled.remotePort) ?? "") === undefined) return undefined;
        return connectionOwner(
          dialled,
          this.#names.map((name) => ({ name, pid: pidOf(name) })),
        );
      },
      random,
    });
  }

  async open(names: readonly string[]): Promise<readonly MemberEndpoints[]> {
    this.#names = names;
    const endpoints: MemberEndpoints[] = [];
    const ports = await freePorts(names.length * 2);
    for (const [position, name] of names.entries()) {
      const peerPort = ports[position * 2 + 1] ?? 0;
      const proxyPort = await this.#proxy.addMember(name, { at: loopback, to: { host: loopback, port: peerPort } });
      this.#memberAtPort.set(proxyPort, name);
      endpoints.push({
        client: `${loopback}:${ports[position * 2] ?? 0}`,
        peerListen: `${loopback}:${peerPort}`,
        peer: `${loopback}:${proxyPort}`,
      });
    }
    if (!hasSocketTable()) for (const name of names) this.#dialFlags.set(name, await this.#proxy.addSender(name));
    return endpoints;
  }

  commandAt(name: string, command: Command): Command {
    const flag = command.command === process.execPath ? this.#dialFlags.get(name) : undefined;
    return flag === undefined ? command : { ...command, args: [...command.args, flag] };
  }

  async cut(links: readonly Link[]): Promise<void> {
    for (const link of links) this.#proxy.cutOneWay(link);
  }

  async clog(name: string): Promise<void> {
    this.#proxy.clog(name);
  }

  async slow(names: readonly string[], slowness: Slowness): Promise<void> {
    for (const name of names) this.#proxy.slow(name, slowness);
  }

  async setParameters(parameters: LinkParameters): Promise<string> {
    const { minDelayMs, maxDelayMs, lossPpm } = parameters;
    this.#proxy.setParameters({ minDelayMs, maxDelayMs, resetPpm: lossPpm });
    return `delay ${minDelayMs}..${maxDelayMs} ms, ${lossPpm} ppm of chunks lost as resets${unsupportedParts(parameters)}`;
  }

  async heal(): Promise<void> {
    this.#proxy.heal();
  }

  async healAmong(members: readonly string[]): Promise<void> {
    this.#proxy.healAmong(members);
  }

  async close(): Promise<void> {
    await this.#proxy.close();
  }
}

const loopback = "127.0.0.1";
