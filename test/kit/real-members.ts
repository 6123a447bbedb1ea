/*
 * A thin layer over chaos/cluster for tests of the member itself: they choose every flag, send any signal, and look at
 * members that never become ready. Other tests use `startCluster` of chaos/cluster/start-cluster.ts.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../chaos/cluster/link/free-ports.ts";
import type { Command } from "../../chaos/cluster/link/links.ts";
import { memberFlags } from "../../chaos/cluster/member-flags.ts";
import { ownProgram } from "../../chaos/cluster/own-program.ts";
import { Supervisor } from "../../chaos/cluster/process/supervisor.ts";
import { etcdAt } from "../../chaos/cluster/stock-etcd.ts";
import { waitMsMax, waitUntil } from "./wait-until.ts";

const root = join(import.meta.dirname, "../..");

export interface Ended {
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * The program of a member: `faultline etcd`, the etcd binary at a path, or a shell script that executes `faultline
 * etcd`.
 */
export type Program = "ours" | { readonly etcd: string } | { readonly shell: string };

function commandOf(program: Program, flags: readonly string[]): Command {
  if (program === "ours") return ownProgram.command(flags);
  if ("etcd" in program) return etcdAt(program.etcd).command(flags);
  return { command: "/bin/sh", args: ["-c", program.shell, "sh", ...flags] };
}

/** One process of `faultline etcd`, or of a stock etcd. */
export class RealMember {
  readonly name: string;
  readonly args: readonly string[];
  readonly logFile: string;
  readonly #environment: { readonly [name: string]: string };
  readonly #program: Program;
  readonly #supervisor = new Supervisor();
  #ended: Promise<Ended> | undefined;

  constructor(options: {
    readonly name: string;
    readonly args: readonly string[];
    readonly logFile: string;
    readonly environment?: { readonly [name: string]: string };
    /** Default: "ours". */
    readonly program?: Program;
  }) {
    this.#program = options.program ?? "ours";
    this.name = options.name;
    this.args = options.args;
    this.logFile = options.logFile;
    this.#environment = options.environment ?? {};
    writeFileSync(this.logFile, "");
  }

  get pid(): number | undefined {
    return this.#supervisor.pidOf(this.name);
  }

  start(): void {
    const { name, logFile } = this;
    const env = { PATH: process.env["PATH"], ...this.#environment };
    this.#ended = this.#supervisor
      .start({ name, ...commandOf(this.#program, this.args), env, logFile, cwd: root })
      .then(() => this.#supervisor.ended(name))
      .then(({ exitCode, signal }) => ({ exitCode, signal }));
  }

  /** The output of the process and of its previous incarnations. */
  get log(): string {
    return readFileSync(this.logFile, "utf8");
  }

  /**
   * Matches the way in which another member refers to this one, which must have started. That member has only the id
   * until it applies the entry with the name, and a kill can make it forget that this entry is committed.
   */
  get mention(): string {
    const id = /"local-member-id":"(\w+)"/.exec(this.log)?.[1];
    if (id === undefined) throw new Error(`${this.name} has not logged its id:\n${this.log}`);
    return `(?:${this.name} \\(${id}\\)|${id})`;
  }

  /** Waits until the log contains the text at least `times` times. */
  async logged(text: string | RegExp, times = 1): Promise<void> {
    await waitUntil(
      () => this.log.split(text).length > times,
      () => `"${text}" in the log:\n${this.log}`,
    );
  }

  async ended(): Promise<Ended> {
    const ended = this.#ended;
    if (ended === undefined) throw new Error("not started");
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`${this.name} did not end:\n${this.log}`)), waitMsMax);
    });
    return Promise.race([ended, late]).finally(() => clearTimeout(timer));
  }

  async end(signal: NodeJS.Signals): Promise<Ended> {
    this.signal(signal);
    return this.ended();
  }

  signal(signal: NodeJS.Signals): void {
    this.#supervisor.signal(this.name, signal);
  }

  async close(): Promise<void> {
    await this.#supervisor.kill(this.name);
  }
}

/** For a test that needs no second election. A member that stalls on a busy machine then causes none. */
export const withoutElections = "--election-timeout=20000";

export interface RealCluster {
  readonly members: readonly RealMember[];
  readonly clientPorts: readonly number[];
  readonly peerPorts: readonly number[];
  /** Client addresses, as etcdctl expects them. */
  readonly endpoints: string;
  readonly directory: string;
  /** Waits until every member serves clients. `times` is the number of starts so far. */
  ready(times?: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * Starts a cluster on free ports. Call `ready` before sending requests.
 *
 * @param extraArgs additional flags for every member, or a function of the member's position from 0
 */
export async function startCluster(
  size: number,
  extraArgs: readonly string[] | ((position: number) => readonly string[]) = [],
  program: Program = "ours",
  schemes: { readonly client: "http" | "https"; readonly peer: "http" | "https" } = { client: "http", peer: "http" },
): Promise<RealCluster> {
  const files = new Supervisor();
  const directory = files.temporaryDirectory("faultline-cluster-");
  const ports = await freePorts(2 * size);
  const clientPorts = ports.slice(0, size);
  const peerPorts = ports.slice(size);
  const addresses = clientPorts.map((clientPort, position) => {
    const name = `m${position + 1}`;
    const peerUrl = `${schemes.peer}://127.0.0.1:${peerPorts[position]}`;
    const clientUrl = `${schemes.client}://127.0.0.1:${clientPort}`;
    return { name, dataDir: join(directory, name), clientUrl, peerUrl, peerListenUrl: peerUrl };
  });
  const members = addresses.map((own, position) => {
    const { name } = own;
    const flags = memberFlags(own, { members: addresses, state: "new", token: "compat" });
    return new RealMember({
      name,
      logFile: join(directory, `${name}.log`),
      args: [
        // Each value is a word of its own, so that a test can replace it.
        ...flags.flatMap((flag) => flag.split(/=(.*)/, 2)),
        ...(typeof extraArgs === "function" ? extraArgs(position) : extraArgs),
      ],
      program,
    });
  });
  for (const member of members) member.start();
  return {
    members,
    clientPorts,
    peerPorts,
    endpoints: clientPorts.map((port) => `${schemes.client === "https" ? "https://" : ""}127.0.0.1:${port}`).join(","),
    directory,
    async ready(times = 1) {
      const text =
        program !== "ours" && "etcd" in program
          ? "serving insecure client requests on"
          : `serving client traffic ${schemes.client === "https" ? "securely" : "insecurely"}`;
      await Promise.all(members.map((member) => member.logged(text, times)));
    },
    async close() {
      await Promise.all(members.map((member) => member.close()));
      await files.close();
    },
  };
}

// ---- etcdctl -------------------------------------------------------------------------------------------------

/** Returns why tests with the stock etcdctl must be skipped, or undefined. Throws in CI, where it must be installed. */
export function whyNoEtcdctl(): string | undefined {
  const found = spawnSync("etcdctl", ["version"], { env: { PATH: process.env["PATH"], ETCDCTL_API: "3" } });
  if (found.error === undefined && found.status === 0) return undefined;
  if (process.env["CI"] === "true") throw new Error("etcdctl is missing: install the Debian package etcd-client");
  return "etcdctl is not installed (Debian package etcd-client)";
}

export interface CtlResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

/** Runs the stock etcdctl until it ends. */
export async function etcdctl(
  endpoints: string,
  args: readonly string[],
  options: { readonly input?: string; readonly environment?: { readonly [name: string]: string } } = {},
): Promise<CtlResult> {
  const hasTimeout = args.some((arg) => arg.startsWith("--command-timeout"));
  const withTimeout = hasTimeout ? args : ["--dial-timeout=120s", "--command-timeout=120s", ...args];
  const child = spawnEtcdctl(endpoints, withTimeout, options.environment);
  let stdout = "";
  let stderr = "";
  child.stdout?.on("data", (piece: Buffer) => {
    stdout += piece;
  });
  child.stderr?.on("data", (piece: Buffer) => {
    stderr += piece;
  });
  // A command that reads no input may end before the input is written.
  child.stdin?.on("error", () => {});
  child.stdin?.end(options.input ?? "");
  const exitCode = await new Promise<number>((resolve) => child.once("close", (code) => resolve(code ?? -1)));
  return { stdout, stderr, exitCode };
}

export function spawnEtcdctl(
  endpoints: string,
  args: readonly string[],
  environment: { readonly [name: string]: string } = {},
): ChildProcess {
  return spawn("etcdctl", ["--endpoints", endpoints, ...args], {
    env: { PATH: process.env["PATH"], ETCDCTL_API: "3", ...environment },
    stdio: ["pipe", "pipe", "pipe"],
  });
}
