/*
 * The members of a cluster on this machine: their directory, addresses, certificates, links, processes and logs.
 * `startCluster`, drills and runbooks all start their members here. It sends no requests.
 */
import { statSync } from "node:fs";
import { basename, join } from "node:path";
import { type ClusterCertificates, makeCertificates } from "./certificates.ts";
import type { ProxyLinks } from "./link/proxy-links.ts";
import type { InitialCluster, MemberAddresses } from "./member-flags.ts";
import { crashReason, lastLinesOf } from "./process/crash-reason.ts";
import { type ProcessStart, Supervisor, type SupervisorOptions } from "./process/supervisor.ts";

export interface LocalOptions extends SupervisorOptions {
  readonly names: readonly string[];
  /** Begins the name of the temporary directory. */
  readonly prefix: string;
  readonly linksOf: (directory: string) => ProxyLinks;
  /** Default: a file in the temporary directory. */
  readonly logFileOf?: (name: string) => string;
}

export class LocalMembers extends Supervisor {
  readonly names: readonly string[];
  /** It is deleted with the members. */
  readonly directory: string;
  readonly links: ProxyLinks;
  readonly logFileOf: (name: string) => string;
  /** In the order of the names. */
  readonly addresses: MemberAddresses[] = [];
  /** Those of the members and their clients; undefined: no TLS. */
  certificates: ClusterCertificates | undefined;
  /** The length of each member's log when its process started. */
  readonly #logOffsets = new Map<string, number>();

  /** The caller calls `close`, also after an error. */
  constructor(options: LocalOptions) {
    super(options);
    this.names = options.names;
    this.directory = this.temporaryDirectory(options.prefix);
    this.links = options.linksOf(this.directory);
    this.logFileOf = options.logFileOf ?? ((name) => join(this.directory, `${name}.log`));
  }

  /**
   * Creates the addresses. Starts no process.
   *
   * @param options.users each gets a certificate of its own
   */
  async open(options: {
    readonly tls?: boolean;
    readonly users?: readonly string[];
    readonly dataDirOf?: (name: string) => Promise<string>;
  }): Promise<void> {
    const endpoints = await this.links.open(this.names);
    const urlOf = (address: string): string => `${options.tls === true ? "https" : "http"}://${address}`;
    for (const { name, client, peerListen, peer } of endpoints) {
      const dataDir = (await options.dataDirOf?.(name)) ?? join(this.directory, name);
      this.addresses.push({
        name,
        dataDir,
        clientUrl: urlOf(client),
        peerListenUrl: urlOf(peerListen),
        peerUrl: urlOf(peer),
      });
    }
    const urls = this.addresses.flatMap(({ clientUrl, peerListenUrl }) => [clientUrl, peerListenUrl]);
    const hosts = new Set(urls.map((url) => new URL(url).hostname));
    if (options.tls === true) this.certificates = await makeCertificates(this.directory, [...hosts], options.users);
  }

  addressOf(name: string): MemberAddresses {
    const member = this.addresses.find((candidate) => candidate.name === name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** What a member must know about the cluster of these members. */
  clusterOf(names: readonly string[], state: InitialCluster["state"]): InitialCluster {
    const members = names.map((name) => this.addressOf(name));
    return { members, state, token: basename(this.directory), certificates: this.certificates };
  }

  /** Starts the member's process, connected to its links and its log. */
  async launch(
    name: string,
    start: Omit<ProcessStart, "name" | "logFile"> & Partial<Pick<ProcessStart, "logFile">>,
  ): Promise<void> {
    const logFile = this.logFileOf(name);
    this.#logOffsets.set(name, statSync(logFile, { throwIfNoEntry: false })?.size ?? 0);
    const onGone: ProcessStart["onGone"] = (ends) => {
      this.links.noteProcess(name, undefined);
      return start.onGone?.(ends);
    };
    const others = (start.others ?? []).map((other) => ({ ...other, ...this.links.commandAt(name, other) }));
    await this.start({ logFile, ...start, ...this.links.commandAt(name, start), name, others, onGone });
    this.links.noteProcess(name, this.identityOf(name));
  }

  /** The last panic or fatal line of the member's last process, or else its last line. */
  crashReason(name: string): string | undefined {
    return crashReason(this.logFileOf(name), this.#logOffsets.get(name));
  }

  /** The end of what the member's last process has logged. */
  lastLog(name: string): readonly string[] {
    return lastLinesOf(this.logFileOf(name), this.#logOffsets.get(name));
  }

  override async close(): Promise<void> {
    await this.killAll();
    await this.links.close();
    await super.close();
  }
}
