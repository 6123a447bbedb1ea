/*
 * What the nodes of a Raft cluster have shown so far: its members, its leaders and its committed entries.
 */

import { Member } from "./member.ts";
import type { Configuration } from "./shown.ts";

/** A committed entry. */
export interface Committed {
  readonly index: number;
  readonly term: number;
  /** The first node that has committed it, and the term of that node. Each leader of a later term must have the entry. */
  readonly by: string;
  readonly inTerm: number;
}

/** One for each run. */
export class Cluster {
  /** By name: all nodes of the run, also those that have shown no state. */
  readonly members = new Map<string, Member>();
  /** By id. A node that has taken another id leaves its old member here. */
  readonly owners = new Map<string, Member>();
  /** By term. */
  readonly leaders = new Map<number, Member>();
  /** By index. It lacks an entry that each node has compacted in the callback that committed it. */
  readonly committed = new Map<number, Committed>();
  /** By the index of the last applied entry. */
  readonly hashes = new Map<number, { readonly hash: string; readonly by: string }>();
  lastCommitted: Committed | undefined;
  /** The leader of the highest term, and its last configuration as a leader. */
  newest: { readonly term: number; readonly configuration: Configuration | undefined } | undefined;

  constructor(names: readonly string[]) {
    for (const name of names) this.add(name);
  }

  /** The names of the nodes that have shown no state so far. Each may be a voter or a leader, or may not run Raft at all. */
  get silent(): string[] {
    return [...this.members.values()].filter(({ shown }) => shown === undefined).map(({ name }) => name);
  }

  /** Whether a node that shows no state can be the leader of that term. */
  mayHaveSilentLeader(term: number): boolean {
    return !this.leaders.has(term) && this.silent.length > 0;
  }

  /** Replaces the member of that name. */
  add(name: string): Member {
    const member = new Member(name);
    this.members.set(name, member);
    return member;
  }

  readonly nameOf = (id: string): string => this.owners.get(id)?.name ?? `"${id}"`;

  /**
   * Whether the members that agree are a majority. Without a configuration, all members vote. That includes the silent ones:
   * each rule gives them the answer that favours the server, so counting one that is no voter never breaks a rule.
   *
   * @param agrees gets undefined for an id that no node has shown
   */
  isMajority(configuration: Configuration | undefined, agrees: (member: Member | undefined) => boolean): boolean {
    const halves = configuration?.halves.map((half) => half.map((id) => this.owners.get(id))) ?? [
      [...this.members.values()],
    ];
    return halves.every((half) => 2 * half.filter(agrees).length > half.length);
  }

  /** The names of the voters that pass the test. */
  votersWith(configuration: Configuration | undefined, test: (member: Member) => boolean): string[] {
    return [...this.members.values()].filter((it) => isVoter(it, configuration) && test(it)).map(({ name }) => name);
  }

  /** The term of the last entry of that log. Undefined if it is compacted, and no node has shown it. */
  lastTermOf({ log }: Member): number | undefined {
    return log.lastIndex === 0 ? 0 : (log.termAt(log.lastIndex) ?? this.committed.get(log.lastIndex)?.term);
  }
}

/** Without a configuration, all members vote. */
export const isVoter = ({ shown }: Member, configuration: Configuration | undefined): boolean =>
  configuration === undefined || configuration.halves.some((half) => shown !== undefined && half.includes(shown.id));
