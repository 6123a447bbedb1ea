/*
 * The machines of a runbook on this computer: each is a directory, loopback ports and at most one process. A supervisor
 * takes the place of systemd, and the proxies of a drill take the place of the firewall.
 */

import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { assert, type Random, unreachable } from "../../core/index.ts";
import { shellWord } from "../../core/text.ts";
import type { Launch, LocalAction } from "../../scenarios/catalog/runbooks/runbook.ts";
import { type Machine, machinesOf, type Site, standardSize } from "../../scenarios/catalog/runbooks/site.ts";
import { keysFrom } from "../../scenarios/search/generate/workload/source.ts";
import { linksBetween, type MemberEndpoints } from "../cluster/link/links.ts";
import { ProxyLinks } from "../cluster/link/proxy-links.ts";
import { LocalMembers } from "../cluster/local-members.ts";
import type { ProcessEnd } from "../cluster/process/supervisor.ts";
import { commandOfLaunch } from "./launch.ts";
import { type Programs, Shell } from "./shell.ts";

export interface LocalSiteOptions extends Programs {
  readonly tls: boolean;
  readonly random: Random;
  /** Returns an absolute path. */
  readonly logFileOf: (member: string) => string;
  readonly onEnd: (end: ProcessEnd) => void;
}

const names = ["m1", "m2", "m3", "m4", "m5", "m6"];
/** systemd's default time between SIGTERM and SIGKILL. */
const gracefulMs = 90_000;

export class LocalSite {
  readonly processes: LocalMembers;
  /** The working directory of all commands and members. The paths of the site are relative to it. */
  readonly directory: string;
  readonly shell: Shell;
  readonly #options: LocalSiteOptions;
  /** The members that a step has started and no step has stopped. */
  readonly #wanted = new Map<string, Launch>();

  constructor(options: LocalSiteOptions) {
    this.#options = options;
    const linksOf = () => new ProxyLinks(options);
    this.processes = new LocalMembers({ ...options, names, prefix: "faultline-runbook-", linksOf, gracefulMs });
    this.directory = this.processes.directory;
    this.shell = new Shell(this.directory);
  }

  async open(): Promise<Site> {
    const { target, tls } = this.#options;
    this.shell.install(this.#options);
    const endpoints = await this.processes.links.open(names);
    const machines = machinesOf(standardSize, (position) => this.#createMachine(endpoints[position]));
    const user = String(process.getuid?.() ?? 0);
    return {
      machines,
      size: standardSize,
      program: target.name,
      service: target.name,
      user,
      clientTls: tls,
      peerTls: tls,
      keyPrefix: keysFrom,
    };
  }

  #createMachine(endpoints: MemberEndpoints | undefined): Machine {
    assert(endpoints !== undefined, "each machine has a name and ports");
    const { name } = endpoints;
    mkdirSync(join(this.directory, name));
    return {
      ...endpoints,
      host: "127.0.0.1",
      clientListen: endpoints.client,
      dataDir: `${name}/data`,
      configDir: `${name}/config`,
      backupDir: name,
      settingsFile: `${name}/settings`,
      unitFile: `${name}/member.service`,
      manifestFile: `${name}/pod.yaml`,
      logCommand: `cat ${shellWord(this.#options.logFileOf(name))}`,
    };
  }

  /** The members that should run and do not. */
  get failed(): readonly string[] {
    return [...this.#wanted.keys()].filter((name) => this.processes.stateOf(name) === "down");
  }

  /** Starts the failed members again, with the current content of their files. */
  async restartFailed(): Promise<void> {
    for (const [name, launch] of this.#wanted) await this.#start(name, launch);
  }

  async carryOut(action: Exclude<LocalAction, { type: "startLoad" | "stopLoad" }>): Promise<void> {
    switch (action.type) {
      case "start":
        return this.#start(action.member, action.launch);
      case "stop":
      case "kill":
        this.#wanted.delete(action.member);
        await this.processes[action.type](action.member);
        return;
      case "pause":
      case "resume":
        this.processes[action.type](action.member);
        return;
      case "isolate":
        return this.processes.links.cut(
          linksBetween(names, (from, to) => from === action.member || to === action.member),
        );
      case "heal":
        return this.processes.links.heal();
      case "copy":
        return copyFileSync(join(this.directory, action.from), join(this.directory, action.to));
      default:
        return unreachable(action);
    }
  }

  /** Does nothing if the member runs, like `systemctl start`. */
  async #start(name: string, launch: Launch): Promise<void> {
    if (this.processes.stateOf(name) !== "down") return;
    const { line, variables } = commandOfLaunch(launch, this.directory);
    this.#wanted.set(name, launch);
    const env = this.shell.environmentWith(variables);
    await this.processes.launch(name, { command: "/bin/sh", args: ["-c", `exec ${line}`], cwd: this.directory, env });
  }
}
