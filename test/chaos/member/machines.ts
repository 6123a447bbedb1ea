import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { disguiseAsOriginal } from "../../../chaos/member/bootstrap/original-mark.ts";
import { removeWitness } from "../../../chaos/member/bootstrap/witness.ts";
import { type MemberId, type Request, utf8Encode } from "../../../core/index.ts";
import { RealMember } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { replyOf } from "./reply.ts";

const shortLog = ["--snapshot-count", "50", "--snapshot-catchup-entries", "5"];
export const serves = "serving client traffic insecurely";

/** The addresses and the directory of one member, across its processes. */
export class Machine {
  readonly name: string;
  readonly data: string;
  readonly peerUrl: string;
  readonly #clientUrl: string;
  readonly #ports: readonly number[];
  #starts = 0;
  process: RealMember | undefined;
  /** The flags of its first start. */
  cluster: readonly string[] = [];
  /** A shell script that runs a member; undefined: this version. */
  shell: string | undefined;

  constructor(name: string, folder: string, ports: readonly number[]) {
    this.name = name;
    this.data = join(folder, name);
    this.#ports = ports;
    this.#clientUrl = `http://127.0.0.1:${ports[0]}`;
    this.peerUrl = `http://127.0.0.1:${ports[1]}`;
  }

  get entry(): string {
    return `${this.name}=${this.peerUrl}`;
  }

  /** @param isBlocked no peer reaches it until {@link openPeerPort} */
  start({ isBlocked = false, flags = [] as readonly string[] } = {}): RealMember {
    const listened = isBlocked ? `http://127.0.0.1:${this.#ports[2]}` : this.peerUrl;
    const member = new RealMember({
      name: this.name,
      logFile: `${this.data}.${++this.#starts}.log`,
      ...(this.shell !== undefined && { program: { shell: this.shell } }),
      args: [
        ...["--name", this.name, "--data-dir", this.data, ...shortLog, ...this.cluster, ...flags],
        ...["--listen-client-urls", this.#clientUrl, "--advertise-client-urls", this.#clientUrl],
        ...["--listen-peer-urls", listened, "--initial-advertise-peer-urls", this.peerUrl],
      ],
    });
    onTestFinished(() => member.close());
    member.start();
    this.process = member;
    return member;
  }

  openPeerPort(): void {
    const server = createServer((peer) => {
      const member = connect(this.#ports[2] ?? 0, "127.0.0.1");
      peer.on("error", () => member.destroy()).pipe(member);
      member.on("error", () => peer.destroy()).pipe(peer);
    }).listen(this.#ports[1], "127.0.0.1");
    onTestFinished(() => void server.close());
  }

  async kill(): Promise<void> {
    await this.process?.end("SIGKILL");
  }

  async ask(request: Request) {
    return (await this.#call(request)).answer;
  }

  async term(): Promise<number> {
    return (await this.#call({ ...plainRange, key: utf8Encode("any") })).header.raftTerm;
  }

  async #call(request: Request) {
    const client = new EtcdClient({ endpoint: this.#clientUrl.slice("http://".length) });
    return await replyOf(client, request).finally(() => client.close());
  }

  async id(): Promise<MemberId> {
    return (await this.#call({ type: "status" })).header.memberId;
  }

  async leads(): Promise<boolean> {
    const { header, answer } = await this.#call({ type: "status" });
    return answer.type === "status" && answer.leaderId === header.memberId;
  }

  async put(prefix: string, count: number): Promise<void> {
    for (let number = 0; number < count; number++) await this.ask(putOf(`${prefix}/${number}`, "value"));
  }

  async count(prefix: string): Promise<number> {
    const answer = await this.ask({ ...plainRange, key: utf8Encode(`${prefix}/`), rangeEnd: utf8Encode(`${prefix}0`) });
    return answer.type === "range" ? answer.keyValues.length : -1;
  }

  copy(): void {
    cpSync(this.data, `${this.data}.copy`, { recursive: true });
  }

  async copyWhilePaused(): Promise<void> {
    await waitUntil(
      () => existsSync(join(this.data, "member", "original.json")),
      () => "the mark of an original",
    );
    this.process?.signal("SIGSTOP");
    this.copy();
    this.process?.signal("SIGCONT");
  }

  restore(): void {
    rmSync(this.data, { recursive: true });
    cpSync(`${this.data}.copy`, this.data, { recursive: true });
  }

  /** As `mv` between two file systems. */
  move(): void {
    renameSync(this.data, `${this.data}.moved`);
    cpSync(`${this.data}.moved`, this.data, { recursive: true });
    rmSync(`${this.data}.moved`, { recursive: true });
  }

  /** The next start finds another boot of the machine. */
  async reboot(): Promise<void> {
    const path = join(this.data, "member", "original.json");
    await waitUntil(
      () => existsSync(path) && readFileSync(path, "utf8").includes('"boot"'),
      () => "the mark of an original",
    );
    await this.kill();
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), boot: "another" }));
    this.#removeWitness();
  }

  #removeWitness(): void {
    const { directoryId } = JSON.parse(readFileSync(join(this.data, "member", "identity.json"), "utf8"));
    removeWitness(directoryId);
  }

  /** Restores the copy as a rollback of the whole volume does, which keeps the identities of all files. */
  async rollBack({ isRebooted }: { readonly isRebooted: boolean }): Promise<void> {
    this.restore();
    await disguiseAsOriginal(join(this.data, "member", "wal"));
    if (isRebooted) this.#removeWitness();
  }
}

export async function machines(): Promise<readonly [Machine, Machine, Machine, Machine]> {
  const [folder, ports] = [temporaryFolder(), await freePorts(12)];
  const machine = (slot: number) => new Machine(`n${slot + 1}`, folder, ports.slice(3 * slot, 3 * slot + 3));
  return [machine(0), machine(1), machine(2), machine(3)];
}

export const flagsOf = (members: readonly Machine[], state: "new" | "existing"): readonly string[] => [
  ...["--initial-cluster", members.map(({ entry }) => entry).join(), "--initial-cluster-state", state],
  "--strict-reconfig-check=false",
];

function contentOf(directory: string): { readonly [name: string]: string } {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = names.filter((name) => statSync(join(directory, name)).isFile() && !/lock|reserve/.test(name));
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(directory, name)).toString("base64")]));
}

export async function expectStop({ process }: Machine): Promise<void> {
  expect(await process?.ended()).toEqual({ exitCode: 2, signal: null });
  expect(process?.log).toContain("stopping: the history of this member differs from its cluster's");
}

export async function expectRefusal(machine: Machine, flags: readonly string[] = []): Promise<string> {
  const before = contentOf(machine.data);
  const member = machine.start({ isBlocked: true, flags });
  expect(await member.ended()).toEqual({ exitCode: 65, signal: null });
  expect(contentOf(machine.data)).toEqual(before);
  return fatalLineOf(member).error;
}

export const fatalLineOf = ({ log }: RealMember): { readonly msg: string; readonly error: string } =>
  JSON.parse(log.split("\n").findLast((line) => line.includes('"fatal"')) ?? "");

/** Follows the message: restores the directory of `diverged` for `reader`, and expects the 20 puts there. */
export async function expectReadable(diverged: Machine, reader: Machine, message?: string): Promise<void> {
  const command = /run "faultline etcdutl ([^"]+)"/.exec(message ?? (await expectRefusal(diverged)))?.[1] ?? "";
  const words = command.replace("DATA-DIR", diverged.data).replace("NEW-DIR", reader.data).split(" ");
  expect(await etcdutl(words)).toBe(0);
  await reader.start().logged(serves);
  expect(await reader.count("alone")).toBe(20);
}
