/*
 * Starts clusters for benchmarks, ours from dist (run `npx tsc -b` first) or a stock etcd, with the same flags; reads
 * their CPU time and memory; and calls them with little client overhead.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { freePorts } from "../../chaos/cluster/link/free-ports.ts";
import { type Answer, bytesOfText, type Header, noLease, type PutRequest, type Request } from "../../core/index.ts";
import { unaryCalls } from "../../core/wire/calls.ts";

export const root = join(import.meta.dirname, "../..");

/** A program to measure: its name in the output, and the command that starts a member. */
export interface Target {
  readonly name: string;
  readonly command: readonly string[];
}
export const ours: Target = { name: "ours", command: [process.execPath, join(root, "dist/faultline.js"), "etcd"] };
export const stock: Target = { name: "etcd", command: [process.env["FAULTLINE_ETCD"] || "etcd"] };

/** Another build of Faultline, or this one on another Node. */
export const otherBuild = (other: { readonly dist?: string; readonly node?: string }): Target => ({
  name: "other",
  command: [other.node ?? process.execPath, other.dist ?? join(root, "dist/faultline.js"), "etcd"],
});

/** For example "etcd 3.7.4". */
export function stockRelease(): string {
  const [binary = ""] = stock.command;
  return `etcd ${/Version: (\S+)/.exec(execFileSync(binary, ["--version"], { encoding: "utf8" }))?.[1] ?? "of an unknown version"}`;
}

/** A tool of the stock etcd: the one beside its program, or else that in `PATH`. */
export function stockTool(name: string): string {
  const beside = join(dirname(stock.command[0] ?? ""), name);
  return existsSync(beside) ? beside : name;
}

export interface Server {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDirectory: string;
  /** Its name, directory and peers, which a restore needs too. */
  readonly identityFlags: readonly string[];
  readonly pid: number;
  /** Starts the process, or starts it again after it ended. */
  start(): void;
  kill(signal: NodeJS.Signals): Promise<void>;
}

export interface Cluster {
  readonly target: Target;
  readonly servers: readonly Server[];
  /** Ends all processes and removes their files. */
  close(): Promise<void>;
}

/** Takes the arguments of {@link plannedCluster}. */
export const startCluster = async (...plan: Parameters<typeof plannedCluster>): Promise<Cluster> =>
  started(await plannedCluster(...plan));

/**
 * Returns a cluster whose members have not started yet.
 *
 * @param flags for every member, in addition to names, directories and addresses
 * @param proxyOf opens a proxy in front of a peer port, and returns its port. Other members then use that port.
 */
export async function plannedCluster(
  target: Target,
  members: number,
  flags: readonly string[] = [],
  proxyOf: (peerPort: number) => Promise<number> = async (peerPort) => peerPort,
): Promise<Cluster> {
  const directory = mkdtempSync(join(tmpdir(), `faultline-bench-${target.name}-`));
  const ports = await freePorts(2 * members);
  const names = Array.from({ length: members }, (_none, number) => `m${number + 1}`);
  const peerUrls = names.map((_name, number) => `http://127.0.0.1:${ports[2 * number + 1]}`);
  const advertised = await Promise.all(
    names.map(async (_name, number) => `http://127.0.0.1:${await proxyOf(ports[2 * number + 1] ?? 0)}`),
  );
  const initial = names.map((name, number) => `${name}=${advertised[number]}`).join(",");
  const servers = names.map((name, number) => {
    const client = `http://127.0.0.1:${ports[2 * number]}`;
    const dataDirectory = join(directory, name);
    const identityFlags = [
      ...["--name", name, "--data-dir", dataDirectory, "--initial-cluster", initial],
      ...["--initial-advertise-peer-urls", advertised[number] ?? ""],
    ];
    const all = [
      ...identityFlags,
      ...["--listen-client-urls", client, "--advertise-client-urls", client],
      ...["--listen-peer-urls", peerUrls[number] ?? "", "--log-level", "error"],
      ...flags,
    ];
    return new Member(target, {
      name,
      clientPort: ports[2 * number] ?? 0,
      peerPort: ports[2 * number + 1] ?? 0,
      dataDirectory,
      identityFlags,
      args: all,
    });
  });
  return {
    target,
    servers,
    async close() {
      await Promise.all(servers.map((server) => server.kill("SIGKILL")));
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

/** Starts all members, and waits until they are healthy. Closes the cluster if that fails. */
export async function started(cluster: Cluster): Promise<Cluster> {
  try {
    for (const server of cluster.servers) server.start();
    for (const server of cluster.servers) await healthy(server);
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

class Member implements Server {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDirectory: string;
  readonly identityFlags: readonly string[];
  readonly #target: Target;
  readonly #args: readonly string[];
  #child: ChildProcess | undefined;

  constructor(target: Target, options: Omit<Server, "pid" | "start" | "kill"> & { readonly args: readonly string[] }) {
    this.#target = target;
    this.name = options.name;
    this.clientPort = options.clientPort;
    this.peerPort = options.peerPort;
    this.dataDirectory = options.dataDirectory;
    this.identityFlags = options.identityFlags;
    this.#args = options.args;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  start(): void {
    const [program = "", ...first] = this.#target.command;
    this.#child = spawn(program, [...first, ...this.#args], { cwd: root, stdio: "ignore" });
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await gone;
  }
}

/** Waits until the member reports that it is healthy, which needs a read confirmed by a quorum. */
export async function healthy(server: Server): Promise<void> {
  const deadlineMs = performance.now() + 60_000;
  for (;;) {
    try {
      if ((await fetch(`http://127.0.0.1:${server.clientPort}/health`)).ok) return;
    } catch (error) {
      if (performance.now() > deadlineMs) throw new Error(`${server.name} does not become healthy`, { cause: error });
    }
    await pause(20);
  }
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Waits for a condition. It throws after five minutes, so that a broken cluster does not hang a benchmark. */
export async function until(what: string, isMet: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + 300_000;
  while (!(await isMet())) {
    if (performance.now() > deadlineMs) throw new Error(`waited five minutes in vain until ${what}`);
    await pause(20);
  }
}

/** User and system time since the start. Linux counts in hundredths of a second. */
export function cpuMs({ pid }: Pick<Server, "pid">): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

export const cpuOfCluster = ({ servers }: Cluster): number => servers.reduce((sum, server) => sum + cpuMs(server), 0);

export const residentMb = ({ pid }: Pick<Server, "pid">): number => memoryMb(pid, "VmRSS");

/** The resident size without the pages of files, which the system can take back. */
export const anonymousMb = ({ pid }: Pick<Server, "pid">): number => memoryMb(pid, "RssAnon");

function memoryMb(pid: number, field: string): number {
  const line = new RegExp(`${field}:\\s+(\\d+) kB`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  return Math.round(Number(line ?? 0) / 1_000);
}

// ---- calls -----------------------------------------------------------------------------------------------------

export interface Answered {
  readonly header: Header;
  readonly answer: Answer;
}

/** A minimal gRPC client of one member on node:http2. */
export class BenchClient {
  readonly #session: ClientHttp2Session;

  constructor(port: number) {
    this.#session = connect(`http://127.0.0.1:${port}`);
    // Each call reports the error itself.
    this.#session.on("error", () => {});
  }

  /** Resolves with the answer. Throws when the server refuses the call or the connection ends. */
  async ask(request: Request, timeoutMs = 10_000): Promise<Answered> {
    const call = unaryCalls[request.type];
    return call.decodeAnswer(await this.call(call.path, call.encodeRequest(request), timeoutMs));
  }

  /** The same with encoded messages. */
  call(path: string, request: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const stream = this.open(path);
    stream.setTimeout(timeoutMs, () => stream.close());
    stream.end(framed(request));
    return answerOf(stream);
  }

  /** Opens a stream. The caller writes framed messages and reads the replies. */
  open(path: string): ClientHttp2Stream {
    return this.#session.request({
      ...{ ":method": "POST", ":path": path, te: "trailers", "content-type": "application/grpc" },
    });
  }

  close(): void {
    this.#session.destroy();
  }
}

/** Repeats the request until a server that has just been started answers it. */
export async function firstAnswer(port: number, request: Request): Promise<Answered> {
  for (;;) {
    const client = new BenchClient(port);
    try {
      return await client.ask(request);
    } catch {
      await pause(5);
    } finally {
      client.close();
    }
  }
}

function answerOf(stream: ClientHttp2Stream): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    let refusal: string | undefined;
    const note = (headers: { readonly [name: string]: unknown }): void => {
      const status = headers["grpc-status"];
      if (status !== undefined && status !== "0") refusal = `${status} ${headers["grpc-message"]}`;
    };
    stream.on("response", note);
    stream.on("trailers", note);
    stream.on("data", (piece: Buffer) => pieces.push(piece));
    stream.on("error", reject);
    stream.on("close", () => {
      const bytes = Buffer.concat(pieces);
      if (refusal === undefined && bytes.length >= 5) resolve(new Uint8Array(bytes.subarray(5)));
      else reject(new Error(refusal ?? "the call ended without an answer"));
    });
  });
}

export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.alloc(5 + message.length);
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, 5);
  return bytes;
}

export const putOf = (key: string, value: Uint8Array): PutRequest => ({
  ...{ type: "put", key: bytesOfText(key), value, lease: noLease },
  ...{ prevKv: false, ignoreValue: false, ignoreLease: false },
});

/** Puts `keys` different keys from 128 concurrent clients. */
export async function fill(port: number, keys: number, valueBytes: number): Promise<void> {
  const client = new BenchClient(port);
  const value = new Uint8Array(valueBytes).fill(0x76);
  let next = 0;
  await Promise.all(
    Array.from({ length: 128 }, async () => {
      for (let number = next++; number < keys; number = next++) {
        await client.ask(putOf(`key/${String(number).padStart(8, "0")}`, value));
      }
    }),
  );
  client.close();
}

/** Puts `keys` different keys in transactions of 100, which takes less time than single puts. */
export async function fillByTransactions(port: number, keys: number, valueBytes: number): Promise<void> {
  const client = new BenchClient(port);
  const value = new Uint8Array(valueBytes).fill(0x76);
  const perTransaction = 100;
  let next = 0;
  await Promise.all(
    Array.from({ length: 16 }, async () => {
      for (let from = next; from < keys; from = next) {
        next += perTransaction;
        const success = Array.from({ length: perTransaction }, (_none, number) => {
          return putOf(`key/${String(from + number).padStart(9, "0")}`, value);
        });
        await client.ask({ type: "txn", compares: [], success, failure: [] }, 60_000);
      }
    }),
  );
  client.close();
}

/** Flags of benchmarks with a long history: the load of {@link fillFast}, and the number of restarts. */
export const historyFlags = {
  revisions: { type: "string", default: "1000000" },
  keys: { type: "string", default: "100000" },
  value: { type: "string", default: "256" },
  restarts: { type: "string", default: "3" },
} as const;

/** Writes `revisions` puts to `keys` keys in turn, with the load generator in a separate process. */
export async function fillFast(
  port: number,
  load: { readonly revisions: string; readonly keys: string; readonly value: string },
): Promise<void> {
  const generator = spawn(
    process.execPath,
    [
      ...[join(import.meta.dirname, "load.ts"), "--port", String(port), "--call", "put"],
      ...["--clients", "256", "--calls", load.revisions, "--keys", load.keys, "--value", load.value],
    ],
    { cwd: root, stdio: ["ignore", "ignore", "inherit"] },
  );
  const code = await new Promise((resolve) => generator.once("close", resolve));
  if (code !== 0) throw new Error(`the load generator ended with ${code}`);
}

type Status = Extract<Answer, { readonly type: "status" }> & { readonly revision: number };

export async function statusOf({ clientPort }: Server, timeoutMs = 2_000): Promise<Status> {
  const client = new BenchClient(clientPort);
  try {
    const { header, answer } = await client.ask({ type: "status" }, timeoutMs);
    if (answer.type !== "status") throw new Error(`expected a status, not ${answer.type}`);
    return { ...answer, revision: header.revision };
  } finally {
    client.close();
  }
}

/** The highest term of the members, which must all run. */
export async function termOf({ servers }: Cluster): Promise<number> {
  const statuses = await Promise.all(servers.map((server) => statusOf(server, 60_000)));
  return Math.max(...statuses.map(({ raftTerm }) => raftTerm));
}

/** Waits until a member leads, and returns it. */
export async function leaderOf({ servers }: Cluster): Promise<Server> {
  for (;;) {
    for (const server of servers) {
      const client = new BenchClient(server.clientPort);
      try {
        const { header, answer } = await client.ask({ type: "status" });
        if (answer.type === "status" && answer.leaderId === header.memberId) return server;
      } catch {
        // A stopped member does not lead.
      } finally {
        client.close();
      }
    }
    await pause(20);
  }
}

// ---- figures ---------------------------------------------------------------------------------------------------

/** Our figure and the reference figure of the same run. */
export interface Compared {
  readonly what: string;
  readonly unit: string;
  readonly ours: number;
  readonly reference: number;
  readonly better: "more" | "less";
}

/** Prints one JSON object on a line. A ratio of 1 or more means that ours is not worse. A division by 0 gives null. */
export function print({ what, unit, ours: own, reference, better }: Compared): void {
  const ratio = Number((better === "more" ? own / reference : reference / own).toFixed(2));
  const shown = (value: number): number => Number(value.toPrecision(value < 100 ? 3 : 6));
  process.stdout.write(`${JSON.stringify({ what, unit, ours: shown(own), etcd: shown(reference), ratio })}\n`);
}

export const median = (numbers: readonly number[]): number =>
  [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? Number.NaN;

/** @param part 0.99 for the 99th percentile */
export const quantile = (numbers: readonly number[], part: number): number => {
  const sorted = [...numbers].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? Number.NaN;
};
