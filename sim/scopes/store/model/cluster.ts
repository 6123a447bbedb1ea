/*
 * The member list and the cluster version as a sequential specification.
 * Source: etcd v3 API, Cluster and Downgrade; Raft thesis §4.3.
 */
import { type RefusalName, unreachable } from "../../../../core/index.ts";
import type { MemberListChange, VersionChange } from "../operations.ts";
import { withEntry } from "./users.ts";

export interface ListedMember {
  readonly id: number;
  readonly host: number;
  readonly name: string;
  readonly isLearner: boolean;
  readonly wasDemoted: boolean;
}

/** Versions are the minor numbers of releases. */
export interface ClusterState {
  /** In id order. */
  readonly members: readonly ListedMember[];
  readonly removed: readonly number[];
  /** During a joint configuration: the previous voters, and the members that its end removes. */
  readonly outgoing: readonly number[];
  readonly leaving: readonly number[];
  readonly memberVersions: ReadonlyMap<number, number>;
  readonly version: number | undefined;
  readonly downgradeTo: number | undefined;
}

export const learnersMax = 2;

const newMember = (id: number, isLearner = false): ListedMember => ({
  id,
  host: id,
  name: "",
  isLearner,
  wasDemoted: false,
});

/** A new cluster whose voters have the ids 1, 2 and so on. */
export const clusterOf = (voters: number): ClusterState => ({
  members: Array.from({ length: voters }, (_, position) => newMember(position + 1)),
  removed: [],
  outgoing: [],
  leaving: [],
  memberVersions: new Map(),
  version: undefined,
  downgradeTo: undefined,
});

export const initialCluster = clusterOf(2);

type Changes = Extract<MemberListChange, { op: "changeMembers" }>["changes"];

export function applyClusterChange(
  state: ClusterState,
  command: MemberListChange | VersionChange,
): ClusterState | RefusalName {
  switch (command.op) {
    case "changeMembers":
      return changeMembers(state, command.changes, command.learnersMax ?? learnersMax);
    case "leaveJoint":
      return leaveJoint(state);
    case "moveMember":
      if (memberOf(state, command.id) === undefined) return "memberNotFound";
      if (state.members.some(({ id, host }) => id !== command.id && host === command.host)) return "peerUrlExists";
      return withFields(state, command.id, { host: command.host });
    case "publishMember":
      return withFields(state, command.id, { name: command.name });
    case "memberVersion":
      if (memberOf(state, command.id) === undefined) return state;
      return { ...state, memberVersions: withEntry(state.memberVersions, command.id, command.minor) };
    case "clusterVersion":
      return { ...state, version: command.minor };
    case "downgrade":
      if (state.version === undefined) return "clusterVersionUnavailable";
      if (state.downgradeTo !== undefined) return "downgradeInProcess";
      return command.minor === state.version - 1 ? { ...state, downgradeTo: command.minor } : "invalidDowngradeTarget";
    case "endDowngrade":
      return { ...state, downgradeTo: undefined };
    default:
      return unreachable(command);
  }
}

function changeMembers(state: ClusterState, changes: Changes, limit: number): ClusterState | RefusalName {
  const refusal = refusalOfChanges(state, changes);
  if (refusal !== undefined) return refusal;
  let next: ClusterState = { ...state, outgoing: incoming(state).voters };
  for (const { change, id } of changes) {
    if (change === "remove") next = { ...next, leaving: [...next.leaving, id] };
    else if (change === "promote") next = withFields(next, id, { isLearner: false });
    else if (change === "demote") next = withFields(next, id, { isLearner: true, wasDemoted: true });
    else next = { ...next, members: [...next.members, newMember(id, change !== "add")].sort((a, b) => a.id - b.id) };
  }
  const { voters, learners } = incoming(next);
  if (voters.length === 0) return "notEnoughStarted";
  if (learners.length > limit) return "tooManyLearners";
  const isSimple = changes.length === 1 && changes[0]?.change !== "demote";
  return isSimple || voters.join() === next.outgoing.join() ? leaveJoint(next) : next;
}

function refusalOfChanges(state: ClusterState, changes: Changes): RefusalName | undefined {
  if (state.outgoing.length > 0) return "changeUnderWay";
  if (new Set(changes.map(({ id }) => id)).size < changes.length) return "memberNamedTwice";
  const named = (...kinds: Changes[number]["change"][]) => changes.filter(({ change }) => kinds.includes(change));
  for (const { id } of named("add", "addLearner")) {
    if (state.removed.includes(id)) return "memberNotFound";
    if (memberOf(state, id) !== undefined) return "memberExists";
    if (state.members.some(({ host }) => host === id)) return "peerUrlExists";
  }
  if (named("remove", "promote", "demote").some(({ id }) => memberOf(state, id) === undefined)) return "memberNotFound";
  if (named("promote").some(({ id }) => memberOf(state, id)?.isLearner === false)) return "memberNotLearner";
  return named("demote").some(({ id }) => memberOf(state, id)?.isLearner) ? "memberNotVoter" : undefined;
}

/** The ids of the members that stay. */
export function incoming(state: ClusterState): { readonly voters: number[]; readonly learners: number[] } {
  const idsOf = (isLearner: boolean): number[] =>
    state.members
      .filter((each) => each.isLearner === isLearner && !state.leaving.includes(each.id))
      .map(({ id }) => id);
  return { voters: idsOf(false), learners: idsOf(true) };
}

/** The version that the leader must propose next; undefined when the version must not change. */
export function nextVersion({ members, memberVersions, version, downgradeTo }: ClusterState): number | undefined {
  const running = members.flatMap(({ id }) => memberVersions.get(id) ?? []);
  if (running.length < members.length) return undefined;
  if (downgradeTo !== undefined)
    return version === downgradeTo + 1 && Math.max(...running) <= version ? downgradeTo : undefined;
  return Math.min(...running) > (version ?? -1) ? Math.min(...running) : undefined;
}

export const isDowngradeOver = ({ members, memberVersions, downgradeTo }: ClusterState): boolean =>
  downgradeTo !== undefined && members.every(({ id }) => memberVersions.get(id) === downgradeTo);

const memberOf = ({ members }: ClusterState, id: number) => members.find((member) => member.id === id);

const withFields = (state: ClusterState, id: number, fields: Partial<ListedMember>): ClusterState => ({
  ...state,
  members: state.members.map((member) => (member.id === id ? { ...member, ...fields } : member)),
});

const leaveJoint = (state: ClusterState): ClusterState => ({
  ...state,
  members: state.members.filter(({ id }) => !state.leaving.includes(id)),
  removed: [...state.removed, ...state.leaving],
  outgoing: [],
  leaving: [],
});
