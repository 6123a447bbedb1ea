/*
 * The promise `raft`: takes each state of each node, brings the picture of the cluster up to date, and applies the rules
 * that the change concerns. It ends at the first broken rule, because later ones may only follow from it.
 */

import type { Violation } from "../../../check/verdict.ts";
import type { Untested } from "../../../verdict/untested.ts";
import { type Conclusion, conclusionOf, notTested } from "../../checks/conclusion.ts";
import { coverageOf } from "../coverage.ts";
import { Mistake } from "../mistake.ts";
import { Cluster, isVoter } from "./cluster.ts";
import { Journal } from "./journal.ts";
import type { Member } from "./member.ts";
import { remedyOf } from "./remedies.ts";
import {
  type Breach,
  brokenPromise,
  conflictingSuffix,
  differentCommit,
  differentState,
  droppedEntry,
  electableWithoutEntry,
  fallingTerms,
  incompleteLeader,
  missingCopies,
  missingVotes,
  secondLeader,
} from "./rules.ts";
import { type Shown, shownOf } from "./shown.ts";

/** What the rules need of their run. */
export interface WatchedRun {
  readonly names: readonly string[];
  readonly nowMs: () => number;
  /** Whether the store file excludes that rule. */
  readonly excepts: (rule: string) => boolean;
}

/** A run can lack the evidence for these, and another run can have it. */
const parts = ["state-differs", "raft's elections", "raft's log"];

/** One for each run. */
export class RaftWatch {
  readonly #run: WatchedRun;
  readonly #cluster: Cluster;
  readonly #journal: Journal;
  readonly #damaged = new Set<string>();
  #breach: Breach | undefined;
  #violation: Violation | undefined;
  #comparedHashes = 0;
  #hasShownVote = false;
  #hasExcusedLoss = false;

  constructor(run: WatchedRun) {
    this.#run = run;
    this.#cluster = new Cluster(run.names);
    this.#journal = new Journal(run.nowMs, this.#cluster.nameOf);
  }

  /** A damaged node may show anything, as long as it gives no wrong answer. So the rules ignore it from then on. */
  started(name: string, isDamaged: boolean): void {
    if (isDamaged) this.#damaged.add(name);
    const member = this.#cluster.members.get(name);
    if (member === undefined) return;
    member.isAhead = true;
    member.hasRestarted = member.shown !== undefined;
    member.hasLostState ||= isDamaged;
  }

  /** @param state undefined: the node has run, but shows nothing @throws Mistake */
  note(name: string, state: unknown): void {
    if (this.#violation !== undefined) return;
    const known = this.#cluster.members.get(name) ?? this.#cluster.add(name);
    known.isAhead = true;
    if (state === undefined || this.#damaged.has(name)) return;
    const now = shownOf(state);
    // Many nodes show their initial values until they have read their files.
    if (known.hasRestarted && now.term === 0 && now.lastIndex === 0) return;
    this.#hasShownVote ||= (now.vote ?? now.stored?.vote) !== undefined;
    this.#follow(this.#identified(known, now), now);
    if (this.#breach === undefined) return;
    const { rule, text } = this.#breach;
    if (rule === "elected-without-quorum" && !this.#hasShownVote)
      throw new Mistake(
        `it is the leader of term ${now.term}, but no node has ever shown a vote; give the id of the candidate as vote`,
      );
    const remedy = remedyOf(rule, now);
    this.#violation = {
      ...{ rule, text, calls: [], watches: [], member: name, atMs: this.#run.nowMs() },
      changes: this.#journal.storyOf(this.#breach),
      ...(remedy && { remedy }),
    };
  }

  conclude(): Conclusion {
    const { leaders, committed } = this.#cluster;
    const evidence = `the nodes kept the rules of Raft in ${leaders.size} elections and ${committed.size} committed entries`;
    const violations = this.#violation === undefined ? [] : [this.#violation];
    const lack = "no node has shown that it is the leader, or that an entry is committed";
    const conclusion = conclusionOf({ violations, judged: leaders.size + committed.size, evidence, lack });
    const [{ names }, { silent, owners }] = [this.#run, this.#cluster];
    if (conclusion.type === "violated" || owners.size === 0) return conclusion;
    const hasVoters = [...owners.values()].some(({ shown }) => shown?.configuration !== undefined);
    const effect = hasVoters
      ? "the rules assume the best about it; if it runs Raft, make it show its state"
      : "the rules count it as a voter that agrees with each leader; if it runs Raft, make it show its state, and otherwise add voters to the states of the others";
    const nodes = coverageOf("raft", { names, silent, effect });
    if (conclusion.type !== "holds") return { ...conclusion, gaps: nodes.gaps };
    if (this.#lacksSecondNode)
      return { ...notTested("only one node has shown a state, so no rule across nodes could fail"), gaps: nodes.gaps };
    const gaps = this.#gaps();
    const tested = parts.filter((part) => !gaps.some(({ name }) => name === part));
    return { ...conclusion, gaps: [...nodes.gaps, ...gaps], parts: [...tested, ...nodes.parts] };
  }

  /** One node is enough only if it is the whole group. */
  get #lacksSecondNode(): boolean {
    const { members, silent, owners, newest } = this.#cluster;
    if (silent.length === 0 || members.size - silent.length > 1) return false;
    return newest?.configuration?.halves.flat().some((id) => !owners.has(id)) ?? true;
  }

  #gaps(): Untested[] {
    const { leaders, committed, hashes, owners, newest } = this.#cluster;
    const stranger = newest?.configuration?.halves.flat().find((id) => !owners.has(id));
    const gap = (name: string, reason: string): Untested => ({ kind: "check", name, reason, isLasting: true });
    const withoutHashes =
      hashes.size === 0
        ? "no node shows applied and hash, so the state machines are not compared"
        : "no two nodes have shown a hash for the same entry";
    return [
      this.#comparedHashes === 0 && gap("state-differs", withoutHashes),
      leaders.size === 0 && gap("raft's elections", "no node has shown isLeader in a term that it has stored"),
      committed.size === 0 && gap("raft's log", "no node has shown the term of an entry that is committed and stored"),
      this.#damaged.size > 0 && gap("raft at damaged nodes", "the rules ignore a node once its files are damaged"),
      this.#hasExcusedLoss &&
        gap(
          "raft at removed nodes",
          "a node that was once removed from the voters has lost a term, a vote or an entry; the rules allow that, also after it is added again",
        ),
      stranger !== undefined &&
        gap("raft's majorities", `voters has "${stranger}", which is the id of no node that shows a state`),
    ].filter((entry) => entry !== false);
  }

  /** A node that joins again with another id is a new member. @throws Mistake */
  #identified(known: Member, now: Shown): Member {
    const { owners } = this.#cluster;
    const isNew = known.shown !== undefined && known.shown.id !== now.id;
    if (isNew) known.hasLostState = true;
    const member = isNew ? this.#cluster.add(known.name) : known;
    const owner = owners.get(now.id);
    if (owner !== undefined && owner.name !== member.name)
      throw new Mistake(`its id "${now.id}" is also that of ${owner.name}; give each node its own`);
    if (owner !== member) owners.set(now.id, member);
    for (const vote of [now.vote, now.stored?.vote]) {
      if (vote === undefined || owners.has(vote) || this.#cluster.silent.length > 0) continue;
      const ids = [...owners.keys()].join(", ");
      throw new Mistake(`its vote "${vote}" is none of the ids ${ids}; give the id of the candidate, or null`);
    }
    return member;
  }

  #follow(member: Member, now: Shown): void {
    const [cluster, journal] = [this.#cluster, this.#journal];
    const { name, log, shown: before, hasRestarted } = member;
    const { storedIndex } = log;
    const change = log.follow(now, member.commit, hasRestarted);
    if (hasRestarted) {
      member.commit = 0;
      member.hashedIndex = 0;
      journal.noteRestart(name, now);
    } else {
      journal.noteElection(name, before, now);
      if (change !== undefined) journal.noteLog(name, change);
      if (now.stored !== undefined) journal.noteProgress(name, "has stored", storedIndex, log.storedIndex);
    }
    const breach =
      brokenPromise(cluster, member, now) ??
      (change && droppedEntry(cluster, member, change.removed, { term: before?.term ?? 0, storedIndex }));
    if (breach !== undefined) this.#noteLoss(member, breach);
    member.notePromise(now);
    member.shown = now;
    member.isAhead = false;
    member.hasRestarted = false;
    const hasNewVoters = before?.configuration !== undefined && before.configuration.key !== now.configuration?.key;
    if (hasNewVoters) {
      member.former = { configuration: before.configuration, term: now.term, commit: now.commit };
      journal.noteVoters(name, now);
    }
    // A leader may count its own vote early, if it sends nothing until that vote is durable.
    if (now.isLeader && (now.stored ?? now).term >= now.term) this.#followLeader(member, now);
    const { commit } = member;
    const hasCommitted = this.#followCommit(member, now);
    if (change !== undefined) this.#object(fallingTerms(member, change.added));
    if (member.commit > commit) this.#object(conflictingSuffix(cluster, member, now, commit));
    if (hasCommitted || change !== undefined || hasNewVoters) this.#object(electableWithoutEntry(cluster));
    this.#followHash(member, now, hasRestarted ? 0 : (before?.applied ?? 0));
  }

  /** An operator may empty a node that is no voter any more, and add it again. */
  #noteLoss(member: Member, breach: Breach): void {
    const { members, silent } = this.#cluster;
    // A leader that shows no state may have removed it. Then only the configurations of the others tell.
    member.wasRemoved ||=
      silent.length > 0 &&
      [...members.values()].some(
        ({ shown, former }) =>
          former && isVoter(member, former.configuration) && !isVoter(member, shown?.configuration),
      );
    this.#hasExcusedLoss ||= member.wasRemoved;
    if (member.wasRemoved) member.hasLostState = true;
    else this.#object(breach);
    member.promise = { term: 0, vote: undefined };
  }

  #followLeader(member: Member, now: Shown): void {
    const cluster = this.#cluster;
    const { term, configuration } = now;
    if (cluster.leaders.get(term) !== member) {
      this.#object(secondLeader(cluster, member, now));
      this.#object(missingVotes(cluster, member, now));
      this.#object(incompleteLeader(cluster, member, now));
      cluster.leaders.set(term, member);
    }
    const { newest } = cluster;
    if (
      newest !== undefined &&
      (term < newest.term || (term === newest.term && configuration?.key === newest.configuration?.key))
    )
      return;
    for (const other of cluster.members.values())
      other.wasRemoved ||=
        newest !== undefined && isVoter(other, newest.configuration) && !isVoter(other, configuration);
    cluster.newest = { term, configuration };
  }

  /**
   * Returns whether the cluster has committed a further entry. A commit counts when the node itself has stored the entry,
   * because a leader may count its own copy early, if it tells no client and no follower until that copy is durable.
   */
  #followCommit(member: Member, now: Shown): boolean {
    const cluster = this.#cluster;
    const [from, last] = [member.commit, cluster.lastCommitted];
    // An index beyond the log can be that of a snapshot, which is about to replace other entries.
    const shown = [now.commit, now.applied ?? 0].find((index) => index <= now.lastIndex) ?? 0;
    const to = Math.min(shown, member.log.storedIndex);
    if (to <= from) return false;
    member.commit = to;
    this.#journal.noteProgress(member.name, "commits", from, to);
    for (let index = to; index > from; index--) {
      const term = now.termAt(index);
      if (term === undefined) break;
      this.#object(differentCommit(cluster, member, { index, term }));
      if (cluster.committed.has(index)) continue;
      const entry = { index, term, by: member.name, inTerm: now.term };
      cluster.committed.set(index, entry);
      if (index > (cluster.lastCommitted?.index ?? 0)) cluster.lastCommitted = entry;
    }
    const entry = cluster.lastCommitted;
    if (entry === undefined || entry === last) return false;
    this.#object(missingCopies(cluster, member, now, entry));
    return true;
  }

  #followHash(member: Member, now: Shown, appliedBefore: number): void {
    const { applied } = now;
    if (applied === undefined) return;
    this.#journal.noteProgress(member.name, "applies", appliedBefore, applied);
    if (applied === member.hashedIndex || applied > member.log.storedIndex) return;
    member.hashedIndex = applied;
    const hash = now.hashOf();
    if (hash === undefined) return;
    const { hashes } = this.#cluster;
    this.#object(differentState(this.#cluster, member, applied, hash));
    if (hashes.has(applied)) this.#comparedHashes += 1;
    else hashes.set(applied, { hash, by: member.name });
  }

  #object(breach: Breach | undefined): void {
    if (breach !== undefined && !this.#run.excepts(breach.rule)) this.#breach ??= breach;
  }
}
