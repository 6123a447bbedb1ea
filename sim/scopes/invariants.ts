/*
 * Checks the internal state of all members after every step. The cheap rules check only what the step changed. The
 * expensive rules compare whole logs and key spaces, and run once in many events.
 * Source: Raft paper figure 3 (election safety, log matching, leader completeness, state-machine safety).
 */

import { describeConfiguration, type Entry, equalBytes, indexOf, type RaftView } from "../../core/index.ts";
import type { BrokenRule } from "../../scenarios/check/verdict.ts";

/** The state of a member that is checked. */
export interface Watched {
  readonly raft: RaftView;
  readonly appliedIndex: number;
  readonly currentRevision: number;
  /** True while the member cannot hash its keys. */
  readonly isLoading?: boolean;
  hashKv(revision: number): ({ readonly ok: true } & Hashed) | { readonly ok: false };
  /** Hash of users, roles and whether authentication is enabled. */
  authHash(): number;
  /** The hash of the current revision. It reads only what is new since the last call. */
  runningHash(): Hashed;
}

/** The last observed state of a member's current process. */
interface Seen {
  term: number;
  votedFor: bigint | undefined;
  isLeader: boolean;
  commitIndex: number;
  appliedIndex: number;
}

export class Invariants {
  readonly #names: readonly string[];
  /** Undefined while the member is down. */
  readonly #seen: (Seen | undefined)[];
  /** Term → position of its leader. */
  readonly #leaders: number[] = [];
  /** By index: the committed entry, as held by the first member that committed it. */
  readonly #committed: (Entry | undefined)[] = [undefined];
  /** By index: the term of the first member that knew the entry to be committed. */
  readonly #committedIn: number[] = [0];
  /** By index: the revision after the entry was applied; undefined where no step has ended. */
  readonly #revisions: (number | undefined)[] = [];
  #broken: BrokenRule | undefined;
  /** Slots whose stored data was changed by a fault. */
  readonly #changed = new Set<number>();
  #checked = 0;

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#seen = names.map(() => undefined);
  }

  /** The first broken rule. */
  get broken(): BrokenRule | undefined {
    return this.#broken;
  }
  /** Number of states and entries that were checked. */
  get checked(): number {
    return this.#checked;
  }
  /** Highest index known to be committed. */
  get committedIndex(): number {
    return this.#committed.length - 1;
  }

  /** The member's process ended. State that was not durable may be missing in the next process. */
  ended(slot: number): void {
    this.#seen[slot] = undefined;
  }

  /** A member founds a new cluster alone. It may then lead a term that had another leader in the old one. */
  forgetLeaders(): void {
    this.#leaders.length = 0;
  }

  afterStep(slot: number, member: Watched): void {
    const { raft } = member;
    const seen = this.#seen[slot];
    if (seen === undefined) {
      const { term, votedFor } = raft;
      this.#seen[slot] = { term, votedFor, isLeader: false, commitIndex: 0, appliedIndex: 0 };
      this.afterStep(slot, member);
      return;
    }
    const { term } = raft;
    if (term !== seen.term || raft.votedFor !== seen.votedFor) this.#checkVote(slot, raft, seen);
    const isLeader = raft.role === "leader";
    if (isLeader !== seen.isLeader || (isLeader && this.#leaders[term] !== slot)) {
      seen.isLeader = isLeader;
      if (isLeader) this.#checkLeader(slot, raft);
    }
    const { commitIndex } = raft;
    if (commitIndex !== seen.commitIndex) {
      if (commitIndex < seen.commitIndex) this.#break("commit-fell", slot, seen.commitIndex, commitIndex);
      this.#checkCommitted(slot, raft, seen.commitIndex);
      seen.commitIndex = commitIndex;
    }
    const { appliedIndex } = member;
    if (appliedIndex !== seen.appliedIndex) {
      if (appliedIndex < seen.appliedIndex) this.#break("applied-fell", slot, seen.appliedIndex, appliedIndex);
      // While a snapshot is being installed, the key space is ahead of the log, up to the entries that others have
      // committed.
      if (appliedIndex > commitIndex) {
        if (appliedIndex > this.committedIndex) this.#break("applied-beyond-commit", slot, appliedIndex, commitIndex);
      } else if (appliedIndex > raft.stableIndex) {
        this.#break("applied-beyond-disk", slot, appliedIndex, raft.stableIndex);
      }
      // A leader may be removed or become a learner, but only until it has applied that change.
      if (isLeader && !hasVote(raft)) this.#break("leads-without-vote", slot, term, appliedIndex);
      seen.appliedIndex = appliedIndex;
      const revision = this.#revisions[appliedIndex];
      if (revision === undefined) this.#revisions[appliedIndex] = member.currentRevision;
      else if (revision !== member.currentRevision) {
        this.#break("revision-differs", slot, member.currentRevision, revision, `after index ${appliedIndex}`);
      }
      this.#checked += 1;
    }
  }

  /**
   * Checks the expensive rules over all running members, in id order; stopped members are undefined.
   *
   * @param how.whole hash everything that is stored, not only what is new since the last sweep
   */
  sweep(members: readonly (Watched | undefined)[], how: { readonly whole: boolean }): void {
    const logs = members.map((member) => (member === undefined ? emptyLog : logOf(member.raft)));
    const hashes: (Hashed | undefined)[] = [];
    const hashOf = (slot: number, member: Watched): Hashed | undefined =>
      this.#changed.has(slot) ? undefined : (hashes[slot] ?? hashedOf(member, how.whole));
    for (let slot = 0; slot < members.length; slot++) {
      const member = members[slot];
      if (member === undefined) continue;
      if (member.raft.role === "leader") this.#checkLeader(slot, member.raft);
      for (let other = 0; other < slot; other++) {
        const peer = members[other];
        if (peer === undefined) continue;
        this.#checkLogs(slot, logs[slot] ?? emptyLog, other, logs[other] ?? emptyLog);
        if (member.appliedIndex !== peer.appliedIndex || member.appliedIndex === 0) continue;
        if (isSettled(member) && isSettled(peer)) {
          this.#checkConfigurations(slot, member.raft, other, peer.raft);
          this.#checkUsers(slot, member, other, peer);
        }
        hashes[slot] = hashOf(slot, member);
        hashes[other] = hashOf(other, peer);
        this.#checkHashes(slot, hashes[slot], other, hashes[other]);
      }
    }
  }

  /** A fault changed the member's stored data, so its hash is not compared any more. */
  dataChanged(slot: number): void {
    this.#changed.add(slot);
  }

  #checkVote(slot: number, raft: RaftView, seen: Seen): void {
    if (raft.term < seen.term) this.#break("term-fell", slot, seen.term, raft.term);
    if (raft.term === seen.term && seen.votedFor !== undefined && raft.votedFor !== seen.votedFor) {
      this.#break("voted-twice", slot, Number(seen.votedFor), Number(raft.votedFor ?? 0), `in term ${raft.term}`);
    }
    seen.term = raft.term;
    seen.votedFor = raft.votedFor;
    this.#checked += 1;
  }

  #checkLeader(slot: number, raft: RaftView): void {
    const before = this.#leaders[raft.term];
    if (before !== undefined && before !== slot) {
      this.#break("two-leaders", slot, before, slot, `${this.#names[before]} also leads term ${raft.term}`);
    }
    this.#leaders[raft.term] = slot;
    this.#checked += 1;
    // A deposed leader may not know yet that it is deposed, so it may lack entries that were committed in later terms.
    // That includes older entries which only a later leader committed.
    let index = this.#committed.length - 1;
    const isDue = (): boolean =>
      this.#committed[index] !== undefined && (this.#committedIn[index] as number) <= raft.term;
    while (index > 0 && !isDue()) index -= 1;
    if (index === 0) return;
    const expected = (this.#committed[index] as Entry).term;
    const found = raft.termAt(indexOf(index));
    // A compacted prefix was committed, and its terms are no longer known.
    if (found === undefined && index < raft.firstIndex) return;
    if (found !== expected) {
      this.#break("leader-incomplete", slot, expected, found ?? 0, `at the committed index ${index}`);
    }
  }

  #checkCommitted(slot: number, raft: RaftView, after: number): void {
    if (raft.commitIndex > raft.lastIndex) {
      this.#break("commit-beyond-log", slot, raft.commitIndex, raft.lastIndex);
      return;
    }
    const committed = this.#committed;
    for (let index = Math.max(after + 1, raft.firstIndex); index <= raft.commitIndex; index++) {
      const entry = raft.entryAt(indexOf(index));
      if (entry === undefined) continue;
      this.#checked += 1;
      const known = committed[index];
      if (known === undefined) {
        while (committed.length < index) committed.push(undefined);
        committed[index] = entry;
        this.#committedIn[index] = raft.term;
      } else if (!isSameEntry(known, entry)) {
        this.#break("committed-differs", slot, known.term, entry.term, `the entries at index ${index} differ`);
        return;
      }
    }
  }

  #checkLogs(slot: number, a: Log, other: number, b: Log): void {
    const first = Math.max(a.firstIndex, b.firstIndex);
    let index = Math.min(a.lastIndex, b.lastIndex);
    while (index >= first && entryOf(a, index)?.term !== entryOf(b, index)?.term) index -= 1;
    for (; index >= first; index--) {
      const left = entryOf(a, index);
      const right = entryOf(b, index);
      this.#checked += 1;
      if (left === undefined || right === undefined || isSameEntry(left, right)) continue;
      this.#break("logs-differ", slot, left.term, right.term, `entry ${index} against ${this.#names[other]}`);
      return;
    }
  }

  /**
   * A configuration takes effect when its entry is applied, so members that applied the same entries have the same
   * configuration.
   */
  #checkConfigurations(slot: number, a: RaftView, other: number, b: RaftView): void {
    this.#checked += 1;
    const here = describeConfiguration(a.configuration);
    const there = describeConfiguration(b.configuration);
    if (here !== there) {
      this.#break(
        "configurations-differ",
        slot,
        a.commitIndex,
        b.commitIndex,
        `${here} here, ${there} at ${this.#names[other]}`,
      );
    }
  }

  /** Compares users, roles and whether authentication is enabled. */
  #checkUsers(slot: number, a: Watched, other: number, b: Watched): void {
    this.#checked += 1;
    const here = a.authHash();
    const there = b.authHash();
    if (here !== there) this.#break("users-differ", slot, here, there, `than ${this.#names[other]}`);
  }

  #checkHashes(slot: number, member: Hashed | undefined, other: number, peer: Hashed | undefined): void {
    if (member === undefined || peer === undefined || member.compactRevision !== peer.compactRevision) return;
    this.#checked += 1;
    if (member.hash === peer.hash && member.hashRevision === peer.hashRevision) return;
    const where = `at revision ${member.hashRevision}, against ${this.#names[other]} at ${peer.hashRevision}`;
    this.#break("hashes-differ", slot, member.hash, peer.hash, where);
  }

  #break(rule: keyof typeof ruleTexts, slot: number, expected: number, found: number, more = ""): void {
    const member = this.#names[slot] ?? "";
    this.#broken ??= { rule, member, text: `${member} ${ruleTexts[rule](expected, found)} ${more}`.trimEnd() };
  }
}

/** False while a snapshot is being installed: the key space contains it, but Raft does not know it yet. */
const isSettled = ({ appliedIndex, raft }: Watched): boolean => appliedIndex <= raft.commitIndex;

const hasVote = ({ id, configuration }: RaftView): boolean =>
  configuration.voters.includes(id) || configuration.outgoing.includes(id);

/** The entries of a member, read once for all comparisons. A restarted member decodes an entry at each access. */
interface Log {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly entries: readonly (Entry | undefined)[];
}
const emptyLog: Log = { firstIndex: 1, lastIndex: 0, entries: [] };

function logOf(raft: RaftView): Log {
  const { firstIndex, lastIndex } = raft;
  const entries: (Entry | undefined)[] = [];
  for (let index: number = firstIndex; index <= lastIndex; index++) entries.push(raft.entryAt(indexOf(index)));
  return { firstIndex, lastIndex, entries };
}

const entryOf = (log: Log, index: number): Entry | undefined => log.entries[index - log.firstIndex];

interface Hashed {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}

function hashedOf(member: Watched, whole: boolean): Hashed | undefined {
  if (member.isLoading === true) return undefined;
  if (!whole) return member.runningHash();
  const hashed = member.hashKv(0);
  return hashed.ok ? hashed : undefined;
}

/** Each text continues a sentence that begins with the name of the member. */
const ruleTexts = {
  "applied-beyond-commit": (applied, committed) => `applied entry ${applied}, but has committed only ${committed}`,
  "applied-beyond-disk": (applied, durable) => `applied entry ${applied}, but its log is durable only up to ${durable}`,
  "applied-fell": (before, after) => `lowered its applied index from ${before} to ${after}`,
  "commit-beyond-log": (committed, last) => `committed entry ${committed}, but its log ends at ${last}`,
  "commit-fell": (before, after) => `lowered its commit index from ${before} to ${after}`,
  "committed-differs": (there, here) =>
    `committed an entry of term ${here} where another member committed one of term ${there}:`,
  "configurations-differ": (here, there) =>
    `has committed ${here} and its peer ${there}, but their configurations differ:`,
  "users-differ": () => "applied the same entries, but has different users, roles or permissions",
  "hashes-differ": (here, there) => `applied the same entries, but its data has the hash ${here} instead of ${there}:`,
  "leads-without-vote": (term, applied) => `leads term ${term}, but is no voter after it applied entry ${applied}`,
  "leader-incomplete": (committed, here) =>
    `leads, but has ${here === 0 ? "nothing" : `term ${here}`} instead of term ${committed}`,
  "logs-differ": (here, there) => `has term ${here} instead of ${there} below an index at which the logs agree:`,
  "revision-differs": (here, there) => `is at revision ${here}, but another member was at ${there}`,
  "term-fell": (before, after) => `lowered its term from ${before} to ${after}`,
  "two-leaders": () => "is a second leader:",
  "voted-twice": (first, then) => `voted for member ${first} and then for member ${then}`,
} satisfies { readonly [rule: string]: (expected: number, found: number) => string };

export const isSameEntry = (a: Entry, b: Entry): boolean =>
  a === b || (a.term === b.term && a.kind === b.kind && (a.data === b.data || equalBytes(a.data, b.data)));
