// A linearizable key-value store, replicated with Viewstamped Replication (Liskov and Cowling, "Viewstamped
// Replication Revisited", 2012) on three or five replicas. The primary of view v is replica v mod size.
//
// Unlike in the paper, the view and the log are kept on disk, so there is no recovery protocol, and reads bypass the
// log: the primary answers them once a quorum has confirmed its view. Op numbers start at 1. All I/O goes through Env.

export type Bug = `b${1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12}`;

export type Write =
  { kind: "put"; key: string; value: string } | { kind: "cas"; key: string; expected: string | null; value: string };
export type Operation = { kind: "get"; key: string } | Write;

/** For a get, the value (null if there is none); for a put, true; for a cas, whether it swapped. */
export type Result = string | null | boolean;

/** A client has one request open at a time, numbers its requests upwards from 1, and may repeat them anywhere. */
export type Request = { client: string; seq: number; operation: Operation };

/** A refusal is about one copy of a request only: another copy may have run, or may still run. */
export type Reply = { status: "ok"; seq: number; result: Result } | { status: "refused"; seq: number; primary: number };

export type Entry = { client: string; seq: number; operation: Write };

type Body =
  | { type: "prepare"; op: number; entry: Entry; commit: number }
  | { type: "prepareOk"; op: number; probe: number }
  | { type: "commit"; op: number; commit: number; probe: number }
  | { type: "startViewChange" }
  | { type: "doViewChange"; normalView: number; log: Entry[]; commit: number }
  | { type: "startView"; log: Entry[]; commit: number }
  | { type: "getState"; after: number }
  | { type: "newState"; after: number; entries: Entry[]; commit: number };
export type Message = Body & { from: number; view: number };
type MessageOf<T extends Body["type"]> = Extract<Message, { type: T }>;

export type DiskRecord =
  | { kind: "view"; view: number }
  | { kind: "entry"; entry: Entry; commit: number }
  | { kind: "install"; normalView: number; keep: number; entries: Entry[] };

/** No method may call back into the replica before it returns. Timers and pending syncs die with a crash. */
export interface Env {
  send(to: number, message: Message): void;
  reply(client: string, reply: Reply): void;
  setTimer(delayMs: number, callback: () => void): void;
  /** Monotonic milliseconds. The clocks of different replicas need not agree. */
  now(): number;
  /** Uniform in [0, 1). */
  random(): number;
  /** A record is atomic. A crash keeps the synced records and some prefix of the others, which is durable from then. */
  append(record: DiskRecord): void;
  /** Calls back once every record appended before this call is durable. */
  sync(done: () => void): void;
}

export type Options = { id: number; size: number; env: Env; records?: readonly DiskRecord[]; bug?: Bug | undefined };

/** "starting" is a new primary that waits for its disk; "catchingUp" is a backup that missed the start of its view. */
export type Status = "normal" | "viewChange" | "starting" | "catchingUp";
export type Inspection = { view: number; status: Status; commit: number; log: readonly Entry[] };

type PendingRead = { seq: number; key: string; probe: number; confirmedBy: Set<number> };

const TICK_MS = 50;
const TIMEOUT_MS = 300;
const TIMEOUT_JITTER_MS = 100;
const TRANSFER_RETRY_MS = 100;

/** Returns an item that must exist. A missing one is a TypeError, as any use of it would be. */
export function itemAt<T>(items: readonly T[], index: number): T {
  const item = items[index];
  if (item === undefined) throw new TypeError(`no item at index ${index}`);
  return item;
}

export class Replica {
  readonly #id: number;
  readonly #size: number;
  readonly #quorum: number;
  readonly #env: Env;
  readonly #bug: Bug | undefined;

  // Durable state. normalView is the latest view whose log this replica has installed.
  #view = 0;
  #normalView = 0;
  #log: Entry[] = [];

  #status: Status = "viewChange";
  #recordsWritten = 0;
  #recordsSynced = 0;
  #deadline = 0;
  #nextTransferAt = -Infinity;

  // The result of running the first `commit` entries of the log.
  #commit = 0;
  readonly #store = new Map<string, string>();
  readonly #clientTable = new Map<string, { seq: number; result: Result }>();

  // Used during a view change.
  readonly #viewChangeVotes = new Set<number>();
  readonly #candidates = new Map<number, MessageOf<"doViewChange">>();

  // Used by the primary.
  readonly #acked: number[];
  #probe = 0;
  readonly #loggedSeq = new Map<string, number>();
  readonly #reads = new Map<string, PendingRead>();

  constructor({ id, size, env, records = [], bug }: Options) {
    this.#id = id;
    this.#size = size;
    this.#quorum = (size + 1) / 2;
    this.#env = env;
    this.#bug = bug;
    this.#acked = new Array<number>(size).fill(0);

    for (const record of records) this.#replay(record);
    if (this.#view === this.#normalView) this.#status = "normal";
    this.#resetDeadline();
    if (this.#primary === id) {
      // A primary sends entries before they are on its own disk, so it cannot know what it proposed before a crash.
      if (bug === "b7" && this.#status === "normal") this.#lead();
      else this.#startViewChange(this.#view + 1);
    }
    env.setTimer(env.random() * TICK_MS, () => this.#tick());
  }

  /** Whether this replica believes that it is the primary. A deposed primary may not know yet. */
  isPrimary(): boolean {
    return this.#status === "normal" && this.#primary === this.#id;
  }

  /** For monitoring and tests. The log is not a copy. */
  inspect(): Inspection {
    return { view: this.#view, status: this.#status, commit: this.#commit, log: this.#log };
  }

  /** Handles a client's request. The answer, if any, goes to Env.reply. */
  request({ client, seq, operation }: Request): void {
    if (!this.isPrimary()) {
      this.#env.reply(client, { status: "refused", seq, primary: this.#primary });
      return;
    }
    const last = this.#clientTable.get(client);
    if (last !== undefined && seq <= last.seq) {
      if (seq === last.seq) this.#env.reply(client, { status: "ok", seq, result: last.result });
    } else if (operation.kind === "get") {
      this.#startRead(client, seq, operation.key);
    } else if (seq > (this.#loggedSeq.get(client) ?? 0)) {
      this.#propose({ client, seq, operation });
    }
  }

  /** Handles a message from another replica. */
  receive(message: Message): void {
    if (message.view < this.#view) return;
    switch (message.type) {
      case "prepare":
        this.#onPrepare(message);
        break;
      case "prepareOk":
        this.#onPrepareOk(message);
        break;
      case "commit":
        this.#onCommit(message);
        break;
      case "startViewChange":
        this.#onStartViewChange(message);
        break;
      case "doViewChange":
        this.#onDoViewChange(message);
        break;
      case "startView":
        this.#onStartView(message);
        break;
      case "getState":
        this.#onGetState(message);
        break;
      case "newState":
        this.#onNewState(message);
        break;
    }
  }

  // Normal operation: the primary

  #propose(entry: Entry): void {
    this.#loggedSeq.set(entry.client, entry.seq);
    this.#appendEntry(entry);
    const op = this.#log.length;
    this.#broadcast({ type: "prepare", op, entry, commit: this.#commit });
    this.#whenDurable(() => this.#countAck(this.#id, op));
  }

  #onPrepareOk(message: MessageOf<"prepareOk">): void {
    if (message.view !== this.#view || !this.isPrimary()) return;
    for (const read of this.#reads.values()) {
      if (message.probe >= read.probe || this.#bug === "b9") read.confirmedBy.add(message.from);
    }
    this.#countAck(message.from, message.op);
  }

  #countAck(replica: number, op: number): void {
    this.#acked[replica] = Math.max(itemAt(this.#acked, replica), op);
    const highestFirst = this.#acked.toSorted((a, b) => b - a);
    this.#executeUpTo(itemAt(highestFirst, this.#quorum - 1));
    this.#answerReads();
  }

  /** A read waits until a quorum has echoed a probe number that was drawn after the read arrived. */
  #startRead(client: string, seq: number, key: string): void {
    if (seq <= (this.#reads.get(client)?.seq ?? 0)) return;
    this.#reads.set(client, { seq, key, probe: ++this.#probe, confirmedBy: new Set([this.#id]) });
    this.#sendHeartbeat();
  }

  /** Every ack in this view covers the inherited log, so a confirmed read sees the writes of all earlier views. */
  #answerReads(): void {
    for (const [client, read] of this.#reads) {
      if (read.confirmedBy.size < this.#quorum) continue;
      this.#reads.delete(client);
      this.#env.reply(client, { status: "ok", seq: read.seq, result: this.#store.get(read.key) ?? null });
    }
  }

  #sendHeartbeat(): void {
    this.#broadcast({ type: "commit", op: this.#log.length, commit: this.#commit, probe: this.#probe });
  }

  // Normal operation: backups

  #onPrepare(message: MessageOf<"prepare">): void {
    if (!this.#follow(message.view)) return;
    if (message.op > this.#log.length + 1) {
      this.#requestState();
      return;
    }
    if (message.op === this.#log.length + 1) {
      this.#appendEntry(message.entry);
    } else if (this.#bug === "b5") {
      this.#send(message.from, { type: "prepareOk", op: message.op, probe: 0 });
      return;
    }
    this.#executeUpTo(message.commit);
    this.#acknowledge();
  }

  #onCommit(message: MessageOf<"commit">): void {
    if (!this.#follow(message.view)) return;
    if (message.op > this.#log.length) this.#requestState();
    this.#executeUpTo(this.#bug === "b3" ? message.commit : Math.min(message.commit, this.#log.length));
    this.#acknowledge(message.probe);
  }

  /** Notes that the primary of `view` is alive. Returns whether our log is known to be a prefix of its log. */
  #follow(view: number): boolean {
    if (view > this.#view) this.#enterView(view);
    this.#resetDeadline();
    if (this.#status === "normal") return true;
    if (this.#bug === "b10" && this.#log.length > this.#commit) this.#replaceTail(this.#normalView, []);
    this.#status = "catchingUp";
    this.#requestState();
    return false;
  }

  #acknowledge(probe: number = 0): void {
    const op = this.#log.length;
    this.#whenDurable(() => this.#send(this.#primary, { type: "prepareOk", op, probe }));
  }

  // State transfer

  #requestState(): void {
    const now = this.#env.now();
    if (now < this.#nextTransferAt) return;
    this.#nextTransferAt = this.#bug === "b6" ? Infinity : now + TRANSFER_RETRY_MS;
    // Of a log from an earlier view, only the committed part is sure to match the primary's.
    const after = this.#status === "normal" ? this.#log.length : this.#commit;
    this.#send(this.#primary, { type: "getState", after });
  }

  #onGetState({ from, view, after }: MessageOf<"getState">): void {
    if (view !== this.#view || !this.isPrimary()) return;
    this.#send(from, { type: "newState", after, entries: this.#log.slice(after), commit: this.#commit });
  }

  #onNewState({ view, after, entries, commit }: MessageOf<"newState">): void {
    if (view !== this.#view) return;
    // An answer to a request from before a crash may start beyond what we have now.
    if (this.#status === "normal") {
      if (after > this.#log.length) return;
      for (const entry of entries.slice(this.#log.length - after)) this.#appendEntry(entry);
    } else {
      if (after > this.#commit) return;
      this.#replaceTail(view, entries.slice(this.#commit - after));
    }
    this.#resumeAsBackup(commit);
  }

  #resumeAsBackup(commit: number): void {
    this.#status = "normal";
    this.#nextTransferAt = -Infinity;
    this.#resetDeadline();
    this.#executeUpTo(commit);
    this.#acknowledge();
  }

  // View changes

  /** Leaves the current view for good. */
  #enterView(view: number): void {
    this.#view = view;
    this.#status = "viewChange";
    this.#write({ kind: "view", view });
    this.#viewChangeVotes.clear();
    this.#candidates.clear();
    this.#reads.clear();
    this.#nextTransferAt = -Infinity;
    this.#resetDeadline();
  }

  #startViewChange(view: number): void {
    this.#enterView(view);
    this.#broadcast({ type: "startViewChange" });
  }

  #onStartViewChange({ from, view }: MessageOf<"startViewChange">): void {
    if (view > this.#view) this.#startViewChange(view);
    if (this.#status !== "viewChange" || this.#viewChangeVotes.has(from)) return;
    this.#viewChangeVotes.add(from);
    if (this.#viewChangeVotes.size === this.#quorum - 1) this.#sendDoViewChange();
  }

  /** Hands our log to the new primary, which is a promise never to take part in an earlier view again. */
  #sendDoViewChange(): void {
    const send = (): void => {
      if (this.#status !== "viewChange") return;
      const log = [...this.#log];
      const body: Body = { type: "doViewChange", normalView: this.#normalView, log, commit: this.#commit };
      if (this.#primary === this.#id) this.receive({ ...body, from: this.#id, view: this.#view });
      else this.#send(this.#primary, body);
    };
    if (this.#bug === "b11") send();
    else this.#whenDurable(send);
  }

  #onDoViewChange(message: MessageOf<"doViewChange">): void {
    if (message.view > this.#view) this.#startViewChange(message.view);
    if (this.#status !== "viewChange") return;
    this.#candidates.set(message.from, message);
    if (this.#candidates.size < this.#quorum) return;

    // The longest log from the latest view holds every committed entry.
    const candidates = [...this.#candidates.values()];
    const bestFirst = candidates.toSorted(
      (a, b) => (this.#bug === "b2" ? 0 : b.normalView - a.normalView) || b.log.length - a.log.length,
    );
    this.#replaceTail(this.#view, itemAt(bestFirst, 0).log.slice(this.#commit));
    this.#executeUpTo(Math.max(...candidates.map((candidate) => candidate.commit)));
    this.#status = "starting";
    this.#whenDurable(() => {
      this.#lead();
      this.#broadcast({ type: "startView", log: [...this.#log], commit: this.#commit });
    });
  }

  /** Takes office. The whole log must be durable. */
  #lead(): void {
    this.#status = "normal";
    if (this.#bug !== "b4") this.#acked.fill(0);
    this.#acked[this.#id] = this.#log.length;
    this.#loggedSeq.clear();
    if (this.#bug === "b1") return;
    for (const { client, seq } of this.#log.slice(this.#commit)) this.#loggedSeq.set(client, seq);
  }

  #onStartView({ view, log, commit }: MessageOf<"startView">): void {
    if (view > this.#view) this.#enterView(view);
    if (this.#status === "normal" && this.#bug !== "b8") return;
    this.#replaceTail(view, log.slice(this.#commit));
    this.#resumeAsBackup(commit);
  }

  // The state machine

  #executeUpTo(op: number): void {
    while (this.#commit < op) {
      const { client, seq, operation } = itemAt(this.#log, this.#commit++);
      const result = operation.kind === "put" || (this.#store.get(operation.key) ?? null) === operation.expected;
      if (result) this.#store.set(operation.key, operation.value);
      this.#clientTable.set(client, { seq, result });
      if (this.isPrimary()) this.#env.reply(client, { status: "ok", seq, result });
    }
  }

  // The disk

  #appendEntry(entry: Entry): void {
    this.#log.push(entry);
    this.#write({ kind: "entry", entry, commit: this.#commit });
  }

  /** Replaces the uncommitted part of the log with entries from `normalView`. */
  #replaceTail(normalView: number, entries: Entry[]): void {
    const keep = this.#commit;
    this.#normalView = normalView;
    this.#log = this.#log.slice(0, keep).concat(entries);
    if (this.#bug === "b12") {
      this.#write({ kind: "install", normalView, keep, entries: [] });
      for (const entry of entries) this.#write({ kind: "entry", entry, commit: keep });
    } else {
      this.#write({ kind: "install", normalView, keep, entries });
    }
  }

  #replay(record: DiskRecord): void {
    switch (record.kind) {
      case "view":
        this.#view = record.view;
        break;
      case "entry":
        this.#log.push(record.entry);
        this.#executeUpTo(record.commit);
        break;
      case "install":
        this.#normalView = record.normalView;
        this.#log = this.#log.slice(0, record.keep).concat(record.entries);
        this.#executeUpTo(record.keep);
        break;
    }
  }

  #write(record: DiskRecord): void {
    this.#env.append(record);
    this.#recordsWritten++;
  }

  /** Runs `action` once everything written so far is durable, unless the view has changed by then. */
  #whenDurable(action: () => void): void {
    const view = this.#view;
    const written = this.#recordsWritten;
    if (this.#recordsSynced >= written) {
      action();
      return;
    }
    this.#env.sync(() => {
      this.#recordsSynced = Math.max(this.#recordsSynced, written);
      if (this.#view === view) action();
    });
  }

  // Timers and messages

  #tick(): void {
    this.#env.setTimer(TICK_MS, () => this.#tick());
    if (this.isPrimary()) {
      this.#sendHeartbeat();
    } else if (this.#env.now() >= this.#deadline) {
      this.#startViewChange(this.#view + 1);
    } else if (this.#status === "viewChange") {
      this.#broadcast({ type: "startViewChange" });
      if (this.#viewChangeVotes.size >= this.#quorum - 1) this.#sendDoViewChange();
    }
  }

  #resetDeadline(): void {
    this.#deadline = this.#env.now() + TIMEOUT_MS + this.#env.random() * TIMEOUT_JITTER_MS;
  }

  get #primary(): number {
    return this.#view % this.#size;
  }

  #send(to: number, body: Body): void {
    this.#env.send(to, { ...body, from: this.#id, view: this.#view });
  }

  #broadcast(body: Body): void {
    for (let to = 0; to < this.#size; to++) {
      if (to !== this.#id) this.#send(to, body);
    }
  }
}
