/*
 * The safety rules of Raft (Raft paper, figure 3; thesis, chapter 4), as far as the states of the nodes show them. A rule
 * objects only if no correct server can have these states, so it assumes the best about all that it has not seen.
 * ../../checks/invariants.ts has their names.
 */

import { exactIdentityOf } from "../../../history/logs/identity.ts";
import { listText } from "../../../history/operation-text.ts";
import type { RaftRule } from "../../checks/invariants.ts";
import { type Cluster, type Committed, isVoter } from "./cluster.ts";
import type { Entry } from "./followed-log.ts";
import type { Topic } from "./journal.ts";
import type { Member } from "./member.ts";
import type { Shown } from "./shown.ts";

/** A broken rule. */
export interface Breach extends Topic {
  readonly rule: RaftRule;
  readonly text: string;
}

const entryText = ({ index, term }: Entry): string => `entry ${index} of term ${term}`;
const committedText = (entry: Committed): string =>
  `${entryText(entry)}, which ${entry.by} committed in term ${entry.inTerm}`;
const onlyText = (names: readonly string[]): string => (names.length === 0 ? "no voter" : `only ${listText(names)}`);

/** A node keeps its term, and its vote in that term. */
export function brokenPromise(cluster: Cluster, member: Member, now: Shown): Breach | undefined {
  const { name, hasRestarted, promise } = member;
  const { term, vote } = promise;
  if (now.term > term || (now.term === term && (vote === undefined || now.vote === vote))) return undefined;
  const topic = { nodes: [name], election: term, isOfVoter: true } as const;
  const when = hasRestarted ? "after its restart" : "now";
  if (now.term < term || vote === undefined) {
    const text = `${name} was in term ${term}, but ${when} it is in term ${now.term}`;
    return { rule: hasRestarted ? "term-not-durable" : "term-fell", text, ...topic };
  }
  const leader = cluster.leaders.get(term);
  // A candidate that has given up needs its own vote no more. Some servers record the elected leader as their vote.
  const chosen = now.vote === undefined ? undefined : cluster.owners.get(now.vote);
  const isForLeader =
    chosen === undefined
      ? now.vote !== undefined && cluster.mayHaveSilentLeader(term)
      : leader === chosen || (leader === undefined && chosen.isAhead);
  if (vote === now.id ? leader !== member : isForLeader) return undefined;
  const first =
    vote === now.id
      ? `was elected in term ${term} with its own vote`
      : `voted for ${cluster.nameOf(vote)} in term ${term}`;
  const second =
    now.vote === undefined
      ? "has no vote in that term, and can vote again"
      : `votes for ${cluster.nameOf(now.vote)} in that term`;
  return {
    rule: hasRestarted ? "vote-not-durable" : "voted-twice",
    text: `${name} ${first}, but ${when} it ${second}`,
    ...topic,
  };
}

/**
 * A node keeps a committed entry that it has stored. One that has not reached the term of the commit is exempt: in figure 8
 * of the paper, a late message of the deposed S5 can still replace the entry at a node that the majority did not include.
 *
 * @param before the term of the node and the end of its durable log, before it removed the entries
 */
export function droppedEntry(
  cluster: Cluster,
  { name, hasRestarted, log }: Member,
  removed: readonly Entry[],
  before: { readonly term: number; readonly storedIndex: number },
): Breach | undefined {
  for (const { index, term } of removed) {
    const entry = cluster.committed.get(index);
    if (entry === undefined || index > before.storedIndex || entry.inTerm > before.term) continue;
    if ((term ?? entry.term) !== entry.term || log.holds(index, entry.term)) continue;
    const topic = { nodes: [name, entry.by], indexes: [index], terms: [entry.inTerm, log.termAt(index)] };
    return hasRestarted
      ? {
          rule: "committed-entry-lost",
          text: `after its restart, ${name} no longer has ${committedText(entry)}`,
          ...topic,
        }
      : { rule: "committed-entry-removed", text: `${name} removes ${committedText(entry)}`, ...topic };
  }
  return undefined;
}

/** A term has one leader. */
export function secondLeader(cluster: Cluster, { name }: Member, { term }: Shown): Breach | undefined {
  const first = cluster.leaders.get(term)?.name;
  if (first === undefined || first === name) return undefined;
  const text = `${first} and ${name} are both leaders of term ${term}`;
  return { rule: "two-leaders", text, nodes: [first, name], election: term };
}

/** A majority has stored its vote for a new leader. That leader may have changed its configuration at once. */
export function missingVotes(cluster: Cluster, { name, former }: Member, now: Shown): Breach | undefined {
  const { id, term, configuration } = now;
  const hasVoted = (voter: Member | undefined): boolean => voter?.mayHaveVotedFor(id, term) ?? true;
  if (cluster.isMajority(configuration, hasVoted)) return undefined;
  if (former?.term === term && cluster.isMajority(former.configuration, hasVoted)) return undefined;
  const voters = onlyText(cluster.votersWith(configuration, hasVoted));
  const text = `${name} is the leader of term ${term}, but ${voters} can have stored a vote for it, which is no majority`;
  return { rule: "elected-without-quorum", text, nodes: [name], election: term };
}

/** A new leader has the entries that were committed in earlier terms. Late votes can elect it after those of later terms. */
export function incompleteLeader(cluster: Cluster, { name, log }: Member, { term }: Shown): Breach | undefined {
  const entry = [...cluster.committed.values()].find((it) => it.inTerm < term && !log.holds(it.index, it.term));
  if (entry === undefined) return undefined;
  const text = `${name} is the leader of term ${term}, but lacks ${committedText(entry)}`;
  return { rule: "leader-incomplete", text, nodes: [name, entry.by], election: term, indexes: [entry.index] };
}

/** All nodes commit the same entry at an index. */
export function differentCommit(cluster: Cluster, { name }: Member, own: Entry): Breach | undefined {
  const entry = cluster.committed.get(own.index);
  if (entry === undefined || entry.term === own.term) return undefined;
  const text = `${name} commits ${entryText(own)}, but ${entry.by} committed ${entryText(entry)}`;
  const topic = { nodes: [name, entry.by], indexes: [own.index], terms: [own.term, entry.term] };
  return { rule: "committed-differs", text, ...topic };
}

/** The terms never fall within one log. Only the pairs with a new entry are compared. */
export function fallingTerms({ name, log }: Member, added: readonly Entry[]): Breach | undefined {
  const entryAt = (index: number): Entry => ({ index, term: log.termAt(index) });
  for (const entry of added) {
    const breach =
      fallingPair(name, entryAt(entry.index - 1), entry) ?? fallingPair(name, entry, entryAt(entry.index + 1));
    if (breach !== undefined) return breach;
  }
  return undefined;
}

/**
 * The entries after a snapshot continue it (Raft paper, figure 13). A node that keeps conflicting entries shows the same
 * end of its log as before, so only its new commit index reveals the snapshot.
 *
 * @param from its commit index before this state
 */
export function conflictingSuffix(
  cluster: Cluster,
  { name, commit }: Member,
  now: Shown,
  from: number,
): Breach | undefined {
  if (commit >= now.lastIndex) return undefined;
  const next = { index: commit + 1, term: now.termAt(commit + 1) };
  for (let index = commit; index > from; index--) {
    const term = now.termAt(index) ?? cluster.committed.get(index)?.term;
    if (term !== undefined) return fallingPair(name, { index, term }, next);
  }
  return undefined;
}

function fallingPair(name: string, first: Entry, next: Entry): Breach | undefined {
  if (first.term === undefined || next.term === undefined || first.term <= next.term) return undefined;
  const text = `${name} has ${entryText(first)} in its log or its snapshot, and after it ${entryText(next)}`;
  const topic = { nodes: [name], indexes: [first.index, next.index], terms: [first.term, next.term] };
  return { rule: "log-term-fell", text, ...topic };
}

/**
 * A majority has stored a committed entry. A follower does not show the configuration with which its leader has counted.
 * Neither does a leader that changes its voters in the same callback, because it can be the sole voter in between.
 * The configuration of a leader that shows no state is unknown.
 */
export function missingCopies(cluster: Cluster, member: Member, now: Shown, entry: Committed): Breach | undefined {
  const hasStored = (voter: Member | undefined): boolean => voter?.mayHaveStored(entry.index, entry.term) ?? true;
  const isJustified = ({ shown, former }: Member): boolean =>
    entry.index <= (former?.commit ?? 0) || (shown !== undefined && cluster.isMajority(shown.configuration, hasStored));
  if (now.isLeader ? isJustified(member) : [...cluster.members.values()].some(isJustified)) return undefined;
  if (now.configuration !== undefined && cluster.mayHaveSilentLeader(now.term)) return undefined;
  const holders = onlyText(cluster.votersWith(now.configuration, hasStored));
  const text = `${member.name} commits ${entryText(entry)}, but ${holders} can have it on disk, which is no majority`;
  return { rule: "commit-without-quorum", text, nodes: [member.name], indexes: [entry.index], terms: [entry.inTerm] };
}

/**
 * No node that lacks a committed entry can win an election. The rule fails as soon as a loss is possible, so a run need not
 * have the faults that complete it. It ignores a node with an outdated configuration: if changes take effect when they
 * are applied, as in etcd, such a node does not campaign until it has applied them.
 */
export function electableWithoutEntry(cluster: Cluster): Breach | undefined {
  const entry = cluster.lastCommitted;
  if (entry === undefined) return undefined;
  for (const candidate of cluster.members.values()) {
    const { name, log, shown } = candidate;
    if (candidate.isUnknown || shown === undefined || log.holds(entry.index, entry.term)) continue;
    const { configuration } = shown;
    if (configuration?.key !== cluster.newest?.configuration?.key || !isVoter(candidate, configuration)) continue;
    // A leader that shows no state may have changed the voters.
    if (configuration !== undefined && (cluster.newest?.term ?? 0) < entry.inTerm && cluster.silent.length > 0)
      continue;
    const lastTerm = cluster.lastTermOf(candidate) ?? 0;
    const wouldVote = (voter: Member | undefined): boolean => {
      if (voter === undefined || voter.isUnknown) return false;
      const own = cluster.lastTermOf(voter) ?? Infinity;
      return voter === candidate || own < lastTerm || (own === lastTerm && voter.log.lastIndex <= log.lastIndex);
    };
    if (!cluster.isMajority(configuration, wouldVote)) continue;
    const voters = listText(cluster.votersWith(configuration, wouldVote));
    const end = log.lastIndex === 0 ? "is empty" : `ends with ${entryText({ index: log.lastIndex, term: lastTerm })}`;
    return {
      rule: "electable-without-entry",
      text: `${name} lacks ${committedText(entry)}, but can win an election: its log ${end}, so ${voters} would vote for it`,
      nodes: [name, entry.by],
      indexes: lastTerm > entry.term ? [entry.index, log.lastIndex] : [entry.index],
      terms: [entry.term, entry.inTerm, lastTerm],
    };
  }
  return undefined;
}

/** All state machines are equal after the same entry. */
export function differentState(cluster: Cluster, { name }: Member, applied: number, hash: string): Breach | undefined {
  const first = cluster.hashes.get(applied);
  if (first === undefined || first.hash === hash) return undefined;
  const other = first.by === name ? "it had" : `${first.by} had`;
  const text = `after entry ${applied}, ${name} has the hash ${exactIdentityOf(hash)}, but ${other} ${exactIdentityOf(first.hash)}`;
  return { rule: "state-differs", text, nodes: [name, first.by], indexes: [applied], isOfStateMachine: true };
}
