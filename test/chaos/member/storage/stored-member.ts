/*
 * A sole member on the real log and backend, without a process, a network or a clock around it. After each commit it
 * opens a copy of the backend's file, as a start after a crash at that moment would.
 */
import { deepStrictEqual } from "node:assert";
import { closeSync, copyFileSync, mkdirSync, openSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { locate } from "../../../../chaos/ctl/inspect/source.ts";
import { restore } from "../../../../chaos/ctl/restore.ts";
import { SnapshotFile } from "../../../../chaos/ctl/snapshot-file.ts";
import { defragment } from "../../../../chaos/member/backend/defragment.ts";
import { writeEtcdFile } from "../../../../chaos/member/backend/etcd-backend.ts";
import { type LmdbBackend, openBackend } from "../../../../chaos/member/backend.ts";
import {
  bootstrapMembers,
  clusterIdFor,
  readIdentity,
  type StoredIdentity,
} from "../../../../chaos/member/bootstrap/identity.ts";
import { LogDisk, readSegments, rewriteDoubtful } from "../../../../chaos/member/disk.ts";
import { type MemberFlags, readFlags } from "../../../../chaos/member/flags/flags.ts";
import { nativeChecksum as crc32c } from "../../../../chaos/member/native-checksum.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import {
  type Answer,
  type BackendReader,
  buckets,
  emptyBytes,
  type Input,
  type Member,
  type MemberConfig,
  type Output,
  type Reply,
  type Request,
  requestIdOf,
  startMember,
} from "../../../../core/index.ts";

/** How often the situations that the model aims at have occurred. */
export interface Situations {
  commits: number;
  /** Commits after which the file ends before its last page. */
  shortFiles: number;
  removedSegments: number;
  /** Starts that had to apply entries of the log again. */
  replays: number;
}

export interface StorageSetup {
  readonly home: string;
  readonly config: MemberConfig;
  readonly situations: Situations;
}

const everything = { from: emptyBytes, to: undefined };
/** A sole member needs a few ticks for its election. */
const ticksMax = 1_000;

export class StoredMember {
  readonly #setup: StorageSetup;
  #flags: MemberFlags;
  #identity: Pick<StoredIdentity, "memberId" | "clusterId" | "members">;
  #running: { readonly member: Member; readonly backend: LmdbBackend; readonly disk: LogDisk } | undefined;
  #inputs: Input[] = [];
  #reply: Reply | undefined;
  #failure: Error | undefined;
  #nowMs = 0;
  /** Numbers incarnations, requests and directories. */
  #count = 0;

  constructor(setup: StorageSetup) {
    this.#setup = setup;
    this.#flags = this.#flagsOfNewDirectory();
    const members = bootstrapMembers([{ name: "default", peerUrls: this.#flags.advertisePeerUrls }], "model");
    const ids = members.map(({ memberId }) => memberId);
    this.#identity = { memberId: present(ids[0]), clusterId: clusterIdFor(ids), members };
  }

  async start(): Promise<void> {
    const { dataDirectory } = this.#flags;
    const directory = join(dataDirectory, "member", "wal");
    const { backend } = openBackend(join(dataDirectory, "member", "snap"));
    const { memberId, clusterId, members } = this.#identity;
    const started = startMember({
      identity: { name: "default", memberId, clusterId, clientUrls: [] },
      config: this.#setup.config,
      segments: readSegments(directory),
      backend,
      members,
      random: seededRandom("model"),
      incarnation: ++this.#count,
      nowMs: this.#nowMs,
    });
    if (!started.ok) throw new Error(`the member does not start: ${started.reason}`);
    rewriteDoubtful(directory, started.doubtful);
    backend.removeStale();
    const disk = new LogDisk({
      directory,
      fsync: true,
      onDone: (writeId) => this.#inputs.push({ type: "writeDone", nowMs: this.#nowMs, writeId }),
      onFailure: (error) => {
        this.#failure = error;
      },
    });
    this.#running = { member: started.member, backend, disk };
    await this.#carryOut(started.outputs);
  }

  /** Loses the writes that the backend has not committed. */
  async kill(): Promise<void> {
    if (this.#running === undefined) return;
    const { backend, disk } = this.#running;
    this.#running = undefined;
    await disk.close();
    backend.close();
    this.#inputs = [];
  }

  async restart({ commits }: { readonly commits: boolean }): Promise<void> {
    const { backend } = present(this.#running);
    if (backend.pendingWrites > 0 && commits) {
      backend.commit();
      this.#countCommit();
    } else if (backend.pendingWrites > 0) this.#setup.situations.replays++;
    await this.kill();
    await this.start();
  }

  /** @throws if the member refuses the request */
  async ask(request: Request): Promise<Answer> {
    const requestId = requestIdOf(++this.#count);
    this.#inputs.push({ type: "clientRequest", nowMs: this.#nowMs, requestId, request, requireLeader: false });
    for (let tick = 0; tick < ticksMax; tick++) {
      await this.#carryOut([]);
      const reply = this.#reply;
      this.#reply = undefined;
      if (reply?.ok === true) return reply.answer;
      if (reply !== undefined) throw new Error(`${request.type} was refused: ${reply.refusal}`);
      this.#nowMs += this.#setup.config.tickMs;
      this.#inputs.push({ type: "tick", nowMs: this.#nowMs });
    }
    throw new Error(`${request.type} got no answer`);
  }

  commit(): void {
    const { backend } = present(this.#running);
    if (backend.pendingWrites === 0) return;
    backend.commit();
    this.#reopenCopy();
  }

  /** @param meanwhile runs while the copy is made */
  async defragment(meanwhile: () => Promise<void>): Promise<void> {
    this.commit();
    const { backend } = present(this.#running);
    const rewrite = backend.beginRewrite();
    await meanwhile();
    await defragment({ beginRewrite: () => rewrite });
    this.#reopenCopy();
  }

  /** Replaces the backend by its own content, in the way in which a follower installs a snapshot. */
  installSnapshot(): void {
    const { backend } = present(this.#running);
    const [view, install] = [backend.openView(), backend.beginInstall()];
    for (const bucket of buckets) {
      view.scanLent(bucket, everything, (key, value) => {
        install.put(bucket, key, value);
        return true;
      });
    }
    install.finish();
    view.close();
    this.#reopenCopy();
  }

  /** Saves a snapshot file, restores it into a new data directory, and continues there. */
  async restoreSnapshot(): Promise<void> {
    const path = join(this.#setup.home, "snapshot.db");
    const [view, handle] = [present(this.#running).backend.openView(), openSync(path, "w")];
    const write = (pages: Uint8Array, position: number): void =>
      void writeSync(handle, pages, 0, pages.length, position);
    await writeEtcdFile(view, { write }, { voters: [this.#identity.memberId], outgoing: [], learners: [] });
    closeSync(handle);
    view.close();
    await this.kill();
    this.#flags = this.#flagsOfNewDirectory();
    const file = new SnapshotFile(path);
    try {
      file.checkIntegrity();
      await restore(file.database, { flags: this.#flags, bumpRevisions: undefined });
    } finally {
      file.close();
    }
    const identity = present(readIdentity(join(this.#flags.dataDirectory, "member")));
    if ("problem" in identity) throw new Error(identity.problem);
    this.#identity = identity;
    await this.start();
  }

  /** Carries out the outputs, and steps the member until it has nothing left to do. */
  async #carryOut(first: readonly Output[]): Promise<void> {
    const { member, disk } = present(this.#running);
    for (let outputs = first; ; outputs = member.stepAll(this.#inputs.splice(0))) {
      for (const output of outputs) this.#handle(output);
      await disk.settle();
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#inputs.length === 0 && !member.hasPostponed) return;
    }
  }

  #handle(output: Output): void {
    if (output.type === "writeLog") {
      this.#setup.situations.removedSegments += output.operations.filter(({ type }) => type === "remove").length;
      present(this.#running).disk.write(output.writeId, output.operations, output.sync);
    } else if (output.type === "syncBackend") {
      this.commit();
      this.#inputs.push({ type: "backendSynced", nowMs: this.#nowMs, writeId: output.writeId });
    } else if (output.type === "reply") this.#reply = output.reply;
    else if (output.type !== "event") throw new Error(`the member has the output ${output.type}`);
  }

  /** Reopening the file itself would reset the list of free pages that LMDB keeps in memory between commits. */
  #reopenCopy(): void {
    const { backend } = present(this.#running);
    const image = join(this.#setup.home, `${++this.#count}`);
    this.#countCommit();
    mkdirSync(join(image, "db-1"), { recursive: true });
    copyFileSync(this.#backendFile(), join(image, "db-1", "data.mdb"));
    const copy = openBackend(image).backend;
    try {
      deepStrictEqual(sumsOf(copy), sumsOf(backend));
    } finally {
      copy.close();
      rmSync(image, { recursive: true });
    }
  }

  #countCommit(): void {
    const { situations } = this.#setup;
    situations.commits++;
    if (statSync(this.#backendFile()).size < present(this.#running).backend.size().allocatedBytes)
      situations.shortFiles++;
  }

  #backendFile(): string {
    return join(locate(this.#flags.dataDirectory).backend, "data.mdb");
  }

  #flagsOfNewDirectory(): MemberFlags {
    const read = readFlags([`--data-dir=${join(this.#setup.home, `data-${++this.#count}`)}`], {}, []);
    if (read.kind !== "start") throw new Error("the flags of the model are refused");
    return { ...read.flags, config: this.#setup.config };
  }
}

function sumsOf(backend: BackendReader): readonly string[] {
  return buckets.map((bucket) => {
    let [entries, sum] = [0, 0];
    backend.scanLent(bucket, everything, (key, value) => {
      entries++;
      sum = crc32c(value, crc32c(key, sum));
      return true;
    });
    return `${bucket}: ${entries} entries, checksum ${sum}`;
  });
}

function present<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error("the model uses a member that does not run");
  return value;
}
