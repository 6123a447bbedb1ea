/*
 * Links through TCP proxies on the machine's loopback interface. They need no privileges and no tools. The kernel's socket
 * table shows which member opened a connection. Without that table, only the links of Faultline members can be cut.
 */
import type { Random } from "../../../core/index.ts";
import type { LinkParameters } from "../../../scenarios/plan/faults.ts";
import { Thread } from "../thread.ts";
import { hasSocketTable } from "./connection-owner.ts";
import { freePorts } from "./free-ports.ts";
import { type Command, type Link, type Links, type MemberEndpoints, type Slowness, unsupportedParts } from "./links.ts";
import type { LinkState } from "./proxy.ts";
import type { Proxies } from "./proxy-worker.ts";

const loopback = "127.0.0.1";

export class ProxyLinks implements Links {
  protected readonly proxies = new Thread<Proxies>("proxy-worker");
  readonly #dialFlags = new Map<string, string>();

  /** @param random decides delays and losses */
  constructor(random?: Random) {
    if (random !== undefined) this.#tell(this.proxies.call("seed", random.below(2 ** 31)));
  }

  async open(names: readonly string[]): Promise<readonly MemberEndpoints[]> {
    const endpoints: MemberEndpoints[] = [];
    const ports = await freePorts(names.length * 2);
    for (const name of names) {
      const [client, port = 0] = ports.splice(0, 2);
      const proxy = await this.proxies.call("addMember", name, { at: loopback, to: { host: loopback, port } });
      endpoints.push({
        client: `${loopback}:${client}`,
        peerListen: `${loopback}:${port}`,
        peer: `${loopback}:${proxy}`,
      });
    }
    if (!hasSocketTable())
      for (const name of names) this.#dialFlags.set(name, await this.proxies.call("addSender", name));
    return endpoints;
  }

  commandAt(name: string, command: Command): Command {
    const flag = command.command === process.execPath ? this.#dialFlags.get(name) : undefined;
    return flag === undefined ? command : { ...command, args: [...command.args, flag] };
  }

  noteProcess(name: string, pid: number | undefined): void {
    this.#tell(this.proxies.call("noteProcess", name, pid));
  }

  set(links: readonly Link[], state: LinkState): Promise<void> {
    return this.proxies.call("setLinks", links, state);
  }

  cut(links: readonly Link[]): Promise<void> {
    return this.set(links, "cut");
  }

  clog(name: string): Promise<void> {
    return this.proxies.call("clog", name);
  }

  async slow(names: readonly string[], slowness: Slowness): Promise<void> {
    await Promise.all(names.map((name) => this.proxies.call("slow", name, slowness)));
  }

  async setParameters(parameters: LinkParameters): Promise<string> {
    const { minDelayMs, maxDelayMs, lossPpm } = parameters;
    await this.proxies.call("setParameters", { minDelayMs, maxDelayMs, resetPpm: lossPpm });
    return `delay ${minDelayMs}..${maxDelayMs} ms, ${lossPpm} ppm of chunks lost as resets${unsupportedParts(parameters)}`;
  }

  heal(): Promise<void> {
    return this.proxies.call("heal");
  }

  healAmong(members: readonly string[]): Promise<void> {
    return this.proxies.call("healAmong", members);
  }

  close(): Promise<void> {
    return this.proxies.close();
  }

  /** Calls take effect in order, and the next one fails with the same error. */
  #tell(call: Promise<void>): void {
    call.catch(() => undefined);
  }
}
