/*
 * Links between network namespaces. nft drops packets, and a token bucket (tc tbf) holds them back, as on a real
 * network. Connections survive as long as TCP keeps them. Most kernels lack a module for delays (netem), so the cluster's
 * proxy delays data; nft redirects the members' new connections to it (dnat).
 *
 * A one-way cut drops packets with data and lets bare acknowledgements pass, so that the other direction still works. A
 * cut in both directions drops all packets.
 */
import type { Random } from "../../../core/index.ts";
import type { LinkParameters } from "../../../scenarios/plan/faults/faults.ts";
import { type Command, type LinkFaults, type MemberEndpoints, unsupportedParts } from "../../cluster/link/links.ts";
import { ProxyLinks } from "../../cluster/link/proxy-links.ts";
import type { Capabilities } from "../machine/abilities.ts";
import { whyNot } from "../machine/abilities.ts";
import { runTool } from "../machine/tools.ts";
import { createNamespaces, deleteNamespaces, drillPeerAddress, inside, type MemberNamespace } from "./namespace.ts";
import {
  cutListing,
  droppedPacketsIn,
  filterChange,
  filterTable,
  type PacketRules,
  peerInterface,
} from "./packet-rules.ts";

const clientPort = 2379;
export const peerPort = 2380;
/** One byte per second: queued packets stay in the queue. */
const closedBucket = ["rate", "8bit", "burst", "1600", "limit", "8mb"];
/** Faster than any link here, so that queued packets leave immediately. */
const openBucket = ["rate", "10gbit", "burst", "10mb", "limit", "8mb"];

export class NamespaceLinks extends ProxyLinks {
  readonly #capabilities: Pick<Capabilities, "cut" | "loss" | "delay">;
  readonly #directory: string;
  readonly #peerPorts: readonly number[];
  /** From each peer port of each member to its proxy. */
  readonly #redirects: PacketRules["redirects"][number][] = [];
  #namespaces: readonly MemberNamespace[] = [];
  /** The token bucket of each member's interfaces. A member without one counts as open. */
  readonly #buckets = new Map<string, readonly string[]>();
  /** Undefined if a link was cut since they were counted. Counting starts a process for each member. */
  #droppedPackets: number | undefined = 0;

  /**
   * @param options.directory directory for the namespace files; created if missing
   * @param options.peerPorts the TCP ports on which members dial each other. Default: etcd's
   */
  constructor(options: {
    readonly directory: string;
    readonly capabilities: Pick<Capabilities, "cut" | "loss" | "delay">;
    readonly peerPorts?: readonly number[] | undefined;
    readonly random: Random;
  }) {
    super(options);
    this.#directory = options.directory;
    this.#peerPorts = options.peerPorts ?? [peerPort];
    this.#capabilities = options.capabilities;
  }

  override async open(names: readonly string[]): Promise<readonly MemberEndpoints[]> {
    this.#namespaces = await createNamespaces(this.#directory, names);
    for (const namespace of this.#namespaces) {
      if (this.#can("cut")) await this.#filter(namespace, filterTable());
      for (const port of this.#peerPorts) {
        const own = { host: namespace.peerAddress, port };
        const proxy = await this.proxies?.call("addMember", namespace.name, { at: drillPeerAddress, to: own });
        this.#redirects.push({ from: own, to: { host: drillPeerAddress, port: proxy ?? 0 } });
      }
    }
    return this.#namespaces.map(({ name, peerAddress, clientAddress }) => ({
      name,
      client: `${clientAddress}:${clientPort}`,
      peerListen: `${peerAddress}:${peerPort}`,
      peer: `${peerAddress}:${peerPort}`,
    }));
  }

  override commandAt(name: string, { command, args }: Command): Command {
    const [program = "", ...rest] = inside(this.#namespaceOf(name), [command, ...args]);
    return { command: program, args: rest };
  }

  override async setParameters(parameters: LinkParameters): Promise<string> {
    await super.setParameters(parameters);
    const { minDelayMs, maxDelayMs } = parameters;
    const delay = this.#isDelayed ? `delay ${minDelayMs}..${maxDelayMs} ms by a proxy` : "no delay";
    return `${delay}, ${this.#lossPpm} ppm of packets lost${unsupportedParts(parameters)}`;
  }

  /** Connections that were redirected pass the proxy, so it gets all faults except the loss, which nft makes. */
  protected override async apply(faults: LinkFaults): Promise<void> {
    await super.apply({ ...faults, parameters: { ...faults.parameters, lossPpm: 0 } });
    if (this.#hasCuts) this.#droppedPackets = undefined;
    await this.#applyRules();
    await this.#applyBuckets();
  }

  override async stoppedData(): Promise<number> {
    const hadCuts = this.#hasCuts;
    const dropped = this.#droppedPackets ?? (await this.#countDroppedPackets());
    if (!hadCuts && !this.#hasCuts) this.#droppedPackets = dropped;
    return dropped + (await super.stoppedData());
  }

  async #countDroppedPackets(): Promise<number> {
    const listings = this.#namespaces.map((namespace) => runTool(inside(namespace, ["nft", ...cutListing])));
    return droppedPacketsIn((await Promise.all(listings)).join("\n"));
  }

  get #hasCuts(): boolean {
    return this.#can("cut") && [...this.faults.states.values()].includes("cut");
  }

  get #lossPpm(): number {
    return this.#can("loss") ? this.faults.parameters.lossPpm : 0;
  }

  get #isDelayed(): boolean {
    return this.faults.parameters.maxDelayMs > 0 && this.#can("delay");
  }

  override async close(): Promise<void> {
    await super.close();
    await deleteNamespaces(this.#namespaces);
  }

  async #applyRules(): Promise<void> {
    if (!this.#can("cut")) return;
    await Promise.all(
      this.#namespaces.map((namespace) => this.#filter(namespace, filterChange(this.#rulesOf(namespace)))),
    );
  }

  #rulesOf(to: MemberNamespace): PacketRules {
    const others = this.#namespaces.filter(({ name }) => name !== to.name);
    const cut = others.filter(({ name }) => this.stateOf({ from: name, to: to.name }) === "cut");
    const isMutual = ({ name }: MemberNamespace): boolean => this.stateOf({ from: to.name, to: name }) === "cut";
    const addressesOf = (namespaces: readonly MemberNamespace[]): string[] =>
      namespaces.map(({ peerAddress }) => peerAddress);
    const needsProxy = this.#isDelayed || this.faults.slow.size > 0 || this.breaks.size > 0;
    return {
      // If both directions are cut, drop all packets.
      dropFrom: addressesOf(cut.filter(isMutual)),
      dropDataFrom: addressesOf(cut.filter((namespace) => !isMutual(namespace))),
      lossPpm: this.#lossPpm,
      redirects: needsProxy ? this.#redirects.filter(({ from }) => from.host !== to.peerAddress) : [],
    };
  }

  /**
   * A clogged member has a token bucket at both ends of its interface pair: for the packets it sends and for those sent
   * to it.
   */
  async #applyBuckets(): Promise<void> {
    for (const namespace of this.#namespaces) {
      const bucket = this.faults.clogged.has(namespace.name) ? closedBucket : openBucket;
      if (bucket === (this.#buckets.get(namespace.name) ?? openBucket)) continue;
      this.#buckets.set(namespace.name, bucket);
      const tc = (device: string): string[] => ["tc", "qdisc", "replace", "dev", device, "root", "tbf", ...bucket];
      await runTool(inside(namespace, tc(peerInterface)));
      await runTool(tc(namespace.bridgePort));
    }
  }

  async #filter(namespace: MemberNamespace, script: string): Promise<void> {
    await runTool(inside(namespace, ["nft", "-f", "-"]), script);
  }

  #can(ability: "cut" | "loss" | "delay"): boolean {
    return whyNot(this.#capabilities[ability]) === undefined;
  }

  #namespaceOf(name: string): MemberNamespace {
    const namespace = this.#namespaces.find((candidate) => candidate.name === name);
    if (namespace === undefined) throw new Error(`no namespace for member ${name}`);
    return namespace;
  }
}
