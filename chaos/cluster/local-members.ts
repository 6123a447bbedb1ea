/*
 * The processes, files and links of a temporary cluster. It sends no requests; `readiness.ts` does.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type Certificates, makeCertificates } from "./certificates.ts";
import { ClusterError } from "./cluster-error.ts";
import { logExcerpt } from "./crash-reason.ts";
import { whySendersAreUnknown } from "./link/connection-owner.ts";
import { freePorts } from "./link/free-ports.ts";
import type { Link, MemberEndpoints } from "./link/links.ts";
import { type LinkState, linkName } from "./link/proxy.ts";
import { ProxyLinks } from "./link/proxy-links.ts";
import { jsonLogFlags, type MemberAddresses, memberFlags } from "./member-flags.ts";
import type { ClusterSettings } from "./options.ts";
import { etcdCommand, memberEnvironment } from "./programs.ts";
import { Supervisor } from "./supervisor.ts";

export interface LocalMember extends MemberAddresses {
  readonly flags: readonly string[];
  readonly logFile: string;
}

export class LocalMembers {
  readonly supervisor = new Supervisor();
  readonly directory = this.supervisor.temporaryDirectory("faultline-cluster-");
  readonly all: LocalMember[] = [];
  certificates: Certificates | undefined;
  readonly #settings: ClusterSettings;
  readonly #linkStates = new Map<string, LinkState>();
  #proxies: ProxyLinks | undefined;

  constructor(settings: ClusterSettings) {
    this.#settings = settings;
  }

  /** Creates the addresses and starts all processes. The caller calls `close`, also after an error. */
  async open(): Promise<void> {
    const { members, tls, linkFaults } = this.#settings;
    if (linkFaults && members.length > 1) this.#proxies = new ProxyLinks();
    const urlOf = (address: string): string => `${tls ? "https" : "http"}://${address}`;
    if (tls) {
      const { caFile, certFile, keyFile } = await makeCertificates(this.directory, ["127.0.0.1"]);
      this.certificates = { caFile, certFile, keyFile };
    }
    const endpoints =
      (await this.#proxies?.open(members.map(({ name }) => name))) ?? (await directEndpoints(members.length));
    for (const [position, { client, peerListen, peer }] of endpoints.entries()) {
      const { name = "", flags = [] } = members[position] ?? {};
      this.all.push({
        name,
        flags,
        dataDir: join(this.directory, name),
        logFile: join(this.directory, `${name}.log`),
        clientUrl: urlOf(client),
        peerListenUrl: urlOf(peerListen),
        peerUrl: urlOf(peer),
      });
    }
    await Promise.all(this.all.map((member) => this.start(member)));
  }

  async start(member: LocalMember): Promise<void> {
    const { name, logFile, flags } = member;
    const { all: members, certificates, supervisor } = this;
    const place = memberFlags(member, { members, state: "new", token: basename(this.directory), certificates });
    const { program } = this.#settings;
    const plain = etcdCommand(program, [...place, ...jsonLogFlags, ...flags]);
    const command = this.#proxies?.commandAt(name, plain) ?? plain;
    await supervisor.start({ name, ...command, env: memberEnvironment(program), logFile });
    this.#proxies?.noteProcess(name, supervisor.pidOf(name));
  }

  get names(): readonly string[] {
    return this.all.map(({ name }) => name);
  }

  get running(): readonly LocalMember[] {
    return this.all.filter(({ name }) => this.supervisor.stateOf(name) === "running");
  }

  linkState({ from, to }: Link): LinkState {
    return this.#linkStates.get(linkName(from, to)) ?? "up";
  }

  /** @throws ClusterError if the links cannot be broken */
  async setLinks(links: readonly Link[], state: LinkState): Promise<void> {
    const problem = state === "up" ? undefined : this.#whyNoLinkFaults();
    if (problem !== undefined) throw new ClusterError(`links cannot be broken: ${problem}`);
    for (const { from, to } of links) this.#linkStates.set(linkName(from, to), state);
    await this.#proxies?.set(links, state);
  }

  #whyNoLinkFaults(): string | undefined {
    if (this.all.length === 1) return "a single member has none; start more members, or use pause()";
    return this.#proxies === undefined
      ? "the cluster was started with linkFaults: false"
      : whySendersAreUnknown(this.#settings.program.kind === "faultline");
  }

  /**
   * The members that are certain to serve: a running majority with working links among itself and none to another
   * running member. In a partial partition, it depends on the leader which members serve, and the result is empty.
   */
  get connectedMajority(): readonly LocalMember[] {
    const { running } = this;
    const isUp = (from: LocalMember, to: LocalMember) => this.linkState({ from: from.name, to: to.name }) === "up";
    const isSeparate = (group: readonly LocalMember[]): boolean =>
      group.every((a) => running.every((b) => isUp(a, b) === group.includes(b) && isUp(b, a) === group.includes(b)));
    const groups = running.map((member) => running.filter((other) => isUp(member, other)));
    return groups.find((group) => 2 * group.length > this.all.length && isSeparate(group)) ?? [];
  }

  logOf({ logFile }: LocalMember): string {
    return existsSync(logFile) ? readFileSync(logFile, "utf8") : "";
  }

  /** An error with the state and the log of each member, because the files are deleted with the cluster. */
  failure(problem: string): ClusterError {
    const broken = [...this.#linkStates].filter(([, state]) => state !== "up").map((entry) => entry.join(" "));
    const logs = this.all.map((member) => {
      const state = this.supervisor.stateOf(member.name);
      const how = state === "down" ? `, ${this.supervisor.lastEndOf(member.name)?.how ?? "never started"}` : "";
      return `log of ${member.name} (${state}${how}):\n${logExcerpt(this.logOf(member).split("\n"))}`;
    });
    return new ClusterError(
      [problem, ...(broken.length > 0 ? [`links: ${broken.join(", ")}`] : []), ...logs].join("\n\n"),
    );
  }

  async close(): Promise<void> {
    await Promise.all([this.supervisor.close(), this.#proxies?.close()]);
  }
}

async function directEndpoints(count: number): Promise<MemberEndpoints[]> {
  const addresses = (await freePorts(2 * count)).map((port) => `127.0.0.1:${port}`);
  return Array.from({ length: count }, () => {
    const [client = "", peer = ""] = addresses.splice(0, 2);
    return { client, peerListen: peer, peer };
  });
}
