/*
 * Raft with pre-vote, learners, joint consensus and snapshots. A leader sends entries while it writes them, and can commit
 * them without its own copy (Raft thesis, §10.2.1). It changes the voters at random, so that changes meet every fault.
 */

import { isJoint, isVoter, quorumValue, randomChange } from "./configuration.ts";
import type { Disk, Saved } from "./disk.ts";
import { type Entry, Log, type Snapshot } from "./log.ts";
import { type Command, Machine, type Reply } from "./machine.ts";

interface Ask {
  readonly type: "ask";
  readonly isPreVote: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}
interface Append {
  readonly type: "append";
  readonly prevIndex: number;
  readonly prevTerm: number | undefined;
  readonly entries: readonly Entry[];
  readonly commit: number;
}
type Body =
  | Ask
  | Append
  | { readonly type: "snapshot"; readonly snapshot: Snapshot }
  | { readonly type: "granted"; readonly isPreVote: boolean }
  | { readonly type: "appended" | "rejected"; readonly index: number }
  | { readonly type: "newerTerm" };
/** A pre-vote has the current term of its sender, like each other message. */
export type Message = Body & { readonly from: number; readonly term: number };

const heartbeatMs = 100;
const electionMs = 200;
const batchMax = 8;
const entriesPerSnapshot = 20;
const chanceOfChange = { atElection: 0.5, atCommand: 0.03 };

export class Raft implements Saved<Snapshot, Entry> {
  term: number;
  vote: Saved<Snapshot, Entry>["vote"];
  role: "follower" | "preCandidate" | "candidate" | "leader" = "follower";
  commit: number;
  readonly log: Log;
  readonly machine = new Machine();
  readonly #id: number;
  readonly #ids: readonly number[];
  readonly #disk: Disk<Snapshot, Entry>;
  readonly #transmit: (to: number, message: Message) => void;
  readonly #votes = new Set<number>();
  #progress = new Map<number, { nextIndex: number; matchIndex: number }>();
  #wantsChange = false;
  #leaderSeenMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  #afterNextWrite: (() => void)[] = [];
  #isWriting = false;

  constructor(id: number, ids: number[], disk: Disk<Snapshot, Entry>, send: (to: number, message: Message) => void) {
    const { term, vote, snapshot, entries } = disk.saved;
    this.#id = id;
    this.#ids = ids;
    this.#disk = disk;
    this.#transmit = send;
    this.term = term;
    this.vote = vote;
    this.commit = snapshot.index;
    this.log = new Log(snapshot, entries);
    this.machine.restore(snapshot.index, snapshot.pairs);
    this.#resetTimer();
  }

  get snapshot(): Snapshot {
    return this.log.snapshot;
  }

  get entries(): readonly Entry[] {
    return this.log.entries;
  }

  submit(command: Command, reply: Reply): void {
    this.machine.wait({ index: this.log.lastIndex + 1, term: this.term }, reply);
    this.#wantsChange ||= Math.random() < chanceOfChange.atCommand;
    this.#propose({ command });
  }

  receive(message: Message): void {
    const { from, term } = message;
    if (term > this.term) {
      this.term = term;
      this.vote = null;
      this.#becomeFollower();
    }
    if (term < this.term) this.#sendDurably(from, { type: "newerTerm" });
    else if (message.type === "ask") this.#handleAsk(from, message);
    else if (message.type === "granted") this.#countVote(from, message.isPreVote);
    else if (message.type === "append") this.#handleAppend(from, message);
    else if (message.type === "snapshot") this.#handleSnapshot(from, message.snapshot);
    else if (message.type !== "newerTerm") this.#handleProgress(from, message.index, message.type === "appended");
  }

  #becomeFollower(): void {
    const wasLeader = this.role === "leader";
    this.role = "follower";
    if (wasLeader) this.#resetTimer();
  }

  #resetTimer(): void {
    clearTimeout(this.#timer);
    this.#timer =
      this.role === "leader"
        ? setTimeout(() => this.#broadcast(), heartbeatMs)
        : setTimeout(() => this.#campaign(true), electionMs * (1 + Math.random()));
  }

  /** A node campaigns until its removal is committed, because it may have the only log that can win (§4.2.2). */
  #campaign(isPreVote: boolean): void {
    const { log } = this;
    this.#resetTimer();
    if (!isVoter(log.configuration, this.#id) && !isVoter(log.configurationAt(this.commit), this.#id)) return;
    this.role = isPreVote ? "preCandidate" : "candidate";
    this.#votes.clear();
    if (!isPreVote) {
      this.term += 1;
      this.vote = this.#id;
    }
    for (const id of this.#ids) {
      if (id === this.#id) this.#sendDurably(id, { type: "granted", isPreVote });
      else if (isVoter(log.configuration, id))
        this.#sendDurably(id, { type: "ask", isPreVote, lastIndex: log.lastIndex, lastTerm: log.lastTerm });
    }
  }

  /** A learner answers too, because it may not know yet that it has become a voter. */
  #handleAsk(from: number, { isPreVote, lastIndex, lastTerm }: Ask): void {
    const { log } = this;
    if (lastTerm < log.lastTerm || (lastTerm === log.lastTerm && lastIndex < log.lastIndex)) return;
    const hasLeader = this.role === "leader" || performance.now() - this.#leaderSeenMs < electionMs;
    if (isPreVote ? hasLeader : (this.vote ?? from) !== from) return;
    if (!isPreVote) {
      this.vote = from;
      this.#resetTimer();
    }
    this.#sendDurably(from, { type: "granted", isPreVote });
  }

  #countVote(from: number, isPreVote: boolean): void {
    if (this.role !== (isPreVote ? "preCandidate" : "candidate")) return;
    this.#votes.add(from);
    if (quorumValue(this.log.configuration, (id) => Number(this.#votes.has(id))) === 0) return;
    if (isPreVote) this.#campaign(false);
    else this.#becomeLeader();
  }

  #becomeLeader(): void {
    this.role = "leader";
    this.#progress = new Map(this.#ids.map((id) => [id, { nextIndex: this.log.lastIndex + 1, matchIndex: 0 }]));
    this.#wantsChange = Math.random() < chanceOfChange.atElection;
    this.#propose({});
  }

  #propose(content: Omit<Entry, "term">): void {
    this.log.entries.push({ term: this.term, ...content });
    this.#broadcast();
    this.#sendDurably(this.#id, { type: "appended", index: this.log.lastIndex });
  }

  #broadcast(): void {
    this.#resetTimer();
    for (const [id, progress] of this.#progress) if (id !== this.#id) this.#replicate(id, progress);
  }

  #replicate(to: number, progress: { nextIndex: number }): void {
    const { log, term, commit, snapshot } = this;
    const [from, prevIndex] = [this.#id, progress.nextIndex - 1];
    if (prevIndex < snapshot.index) {
      progress.nextIndex = snapshot.index + 1;
      this.#transmit(to, { type: "snapshot", from, term, snapshot });
      return;
    }
    const entries = log.after(prevIndex, batchMax);
    progress.nextIndex += entries.length;
    this.#transmit(to, { type: "append", from, term, prevIndex, prevTerm: log.termAt(prevIndex), entries, commit });
  }

  #handleProgress(from: number, index: number, isAppended: boolean): void {
    const progress = this.#progress.get(from);
    if (this.role !== "leader" || progress === undefined) return;
    if (isAppended) progress.matchIndex = Math.max(progress.matchIndex, index);
    progress.nextIndex = Math.max(isAppended ? progress.nextIndex : index + 1, progress.matchIndex + 1);
    if (from !== this.#id && (!isAppended || progress.nextIndex <= this.log.lastIndex)) this.#replicate(from, progress);
    const stored = quorumValue(this.log.configuration, (id) => this.#progress.get(id)?.matchIndex ?? 0);
    if (stored <= this.commit || this.log.termAt(stored) !== this.term) return;
    this.#commitTo(stored);
    this.#advanceConfiguration();
  }

  /** Runs after a commit in the leader's own term. */
  #advanceConfiguration(): void {
    const { configuration } = this.log;
    if (configuration !== this.log.configurationAt(this.commit)) return;
    if (isJoint(configuration)) this.#propose({ configuration: { voters: configuration.voters, outgoing: [] } });
    else if (!isVoter(configuration, this.#id)) this.#becomeFollower();
    else if (this.#wantsChange) {
      this.#wantsChange = false;
      this.#propose({ configuration: randomChange(configuration, this.#ids) });
    }
  }

  #followLeader(): void {
    this.role = "follower";
    this.#leaderSeenMs = performance.now();
    this.#resetTimer();
  }

  #handleAppend(from: number, { prevIndex, prevTerm, entries, commit }: Append): void {
    this.#followLeader();
    if (this.log.termAt(prevIndex) !== prevTerm) {
      this.#sendDurably(from, { type: "rejected", index: this.commit });
      return;
    }
    this.log.merge(prevIndex, entries);
    const index = prevIndex + entries.length;
    this.#commitTo(Math.min(commit, index));
    this.#sendDurably(from, { type: "appended", index });
  }

  #handleSnapshot(from: number, snapshot: Snapshot): void {
    this.#followLeader();
    if (snapshot.index > this.commit) {
      this.log.install(snapshot);
      this.machine.restore(snapshot.index, snapshot.pairs);
      this.commit = snapshot.index;
    }
    this.#sendDurably(from, { type: "appended", index: this.commit });
  }

  #commitTo(index: number): void {
    const { log, machine } = this;
    if (index <= this.commit) return;
    for (const { term, command } of log.after(this.commit, index - this.commit)) machine.apply(term, command);
    this.commit = index;
    const term = log.termAt(index);
    if (term === undefined) throw new Error(`the committed entry ${index} is not in the log`);
    if (index >= log.snapshot.index + entriesPerSnapshot)
      log.install({ index, term, configuration: log.configurationAt(index), pairs: machine.pairs });
  }

  /** Sends the message when the present state is durable. A node counts its own votes and entries in the same way. */
  #sendDurably(to: number, body: Body): void {
    const message = { ...body, from: this.#id, term: this.term };
    const send = (): void => (to === this.#id ? this.receive(message) : this.#transmit(to, message));
    this.#afterNextWrite.push(send);
    if (!this.#isWriting) void this.#write();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    while (this.#afterNextWrite.length > 0) {
      const waiting = this.#afterNextWrite;
      this.#afterNextWrite = [];
      await (this.#disk.has(this) ? undefined : this.#disk.write(this));
      for (const send of waiting) send();
    }
    this.#isWriting = false;
  }
}
