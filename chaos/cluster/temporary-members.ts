/*
 * The members behind `startCluster`: their flags, which of them can serve, and errors that quote their logs.
 */

import { existsSync, readFileSync } from "node:fs";
import { jsonLogFlags } from "../../scenarios/targets/etcd/member-settings.ts";
import { ClusterError } from "./cluster-error.ts";
import type { Link, LinkState } from "./link/links.ts";
import { ProxyLinks } from "./link/proxy-links.ts";
import { LocalMembers } from "./local-members.ts";
import { memberFlags } from "./member-flags.ts";
import { whyNoLinkFaults } from "./member-program.ts";
import type { ClusterSettings } from "./options.ts";
import { logExcerpt } from "./process/crash-reason.ts";

export class TemporaryMembers extends LocalMembers {
  readonly #settings: ClusterSettings;

  constructor(settings: ClusterSettings) {
    const names = [...settings.members.keys()];
    const isDirect = !settings.linkFaults || names.length === 1;
    super({ names, prefix: "faultline-cluster-", linksOf: () => new ProxyLinks({ isDirect }) });
    this.#settings = settings;
  }

  /** Starts those of the members that are down. */
  async startDown(names = this.names): Promise<void> {
    const { program, members } = this.#settings;
    const starts = names.map(async (name) => {
      const place = memberFlags(this.addressOf(name), this.clusterOf(this.names, "new"));
      const command = program.command([...place, ...jsonLogFlags, ...(members.get(name) ?? [])]);
      if (this.stateOf(name) === "down") await this.launch(name, { ...command, env: program.environment() });
    });
    await Promise.all(starts);
  }

  /** @throws ClusterError if the links cannot be broken */
  async setLinks(links: readonly Link[], state: LinkState): Promise<void> {
    const problem = state === "up" ? undefined : this.#whyNoLinkFaults();
    if (problem !== undefined) throw new ClusterError(`links cannot be broken: ${problem}`);
    await this.links.set(links, state);
  }

  #whyNoLinkFaults(): string | undefined {
    const { linkFaults, program } = this.#settings;
    if (this.names.length === 1) return "a single member has none; start more members, or use pause()";
    return linkFaults ? whyNoLinkFaults(program) : "the cluster was started with linkFaults: false";
  }

  /**
   * The members that are certain to serve: a running majority with working links among itself and none to another
   * running member. In a partial partition, it depends on the leader which members serve, and the result is empty.
   */
  get connectedMajority(): readonly string[] {
    const running = this.names.filter((name) => this.stateOf(name) === "running");
    const isUp = (from: string, to: string) => this.links.stateOf({ from, to }) === "up";
    const isSeparate = (group: readonly string[]): boolean =>
      group.every((a) => running.every((b) => isUp(a, b) === group.includes(b) && isUp(b, a) === group.includes(b)));
    const groups = running.map((member) => running.filter((other) => isUp(member, other)));
    return groups.find((group) => 2 * group.length > this.names.length && isSeparate(group)) ?? [];
  }

  logOf(name: string): string {
    return existsSync(this.logFileOf(name)) ? readFileSync(this.logFileOf(name), "utf8") : "";
  }

  /** An error with the state and the log of each member, because the files are deleted with the cluster. */
  failure(problem: string): ClusterError {
    const broken = [...this.links.faults.states].filter(([, state]) => state !== "up").map((entry) => entry.join(" "));
    const logs = this.names.map((name) => {
      const state = this.stateOf(name);
      const how = state === "down" ? `, ${this.lastEndOf(name)?.how ?? "never started"}` : "";
      return `log of ${name} (${state}${how}):\n${logExcerpt(this.logOf(name).split("\n"))}`;
    });
    return new ClusterError(
      [problem, ...(broken.length > 0 ? [`links: ${broken.join(", ")}`] : []), ...logs].join("\n\n"),
    );
  }
}
