/*
 * Follows the committed entries of the cluster with the model of the store scope. Each entry must be a write that a
 * client has sent to the proposing member, or a command that a member may propose itself.
 */
import {
  assert,
  decodeCommand,
  type Entry,
  indexOf,
  type MemberId,
  noLease,
  type RaftView,
  releaseOf,
  textOfBytes,
} from "../../../core/index.ts";
import {
  anonymous,
  type CommandRequest,
  encodeCommand,
  type Identity,
  memberItself,
} from "../../../core/store-only.ts";
import { ObservedState } from "../../../scenarios/run/session/observed-state.ts";
import { isPasswordOf } from "../cluster/machine/passwords.ts";
import { clusterOf } from "../store/model/cluster.ts";
import type { LeaseGrant } from "../store/model/lease-grant.ts";
import {
  applyCommand,
  type CommandEffect,
  initialState,
  isDataCommand,
  type ModelState,
} from "../store/model/state.ts";
import type { Command } from "../store/operations.ts";
import { idOfMember } from "../store/requests.ts";
import { storeOperationText } from "../store/story.ts";
import type { Write } from "./requests.ts";
import { fail } from "./rules/failure.ts";

export interface Followed {
  readonly index: number;
  readonly command: Command;
  readonly identity: Identity;
  readonly outcome: CommandEffect;
}

/** The calls of one write at one member, and their entries. Equal calls cannot be told apart in the log. */
export interface Proposals {
  readonly command: Command;
  /** Without the calls that were refused before their proposal. */
  calls: number;
  readonly entries: Followed[];
}

export class FollowedLog {
  /** Fills in the placeholders of operations. */
  readonly observed = new ObservedState();
  /** The entries that have a command. */
  readonly entries: Followed[] = [];
  /** Set once a final check has changed stored data, or begins to fill the quota. */
  allowedAlarm: "corrupt" | "noSpace" | undefined;
  /** The members with the ids from 1 up to this one run. */
  readonly initialMembers: number;
  /** By index. */
  readonly #states: ModelState[];
  readonly #proposals = new Map<string, Proposals>();
  readonly #passwords = new Set<string>();

  constructor(members: number) {
    this.initialMembers = members;
    this.#states = [{ ...initialState, cluster: clusterOf(members) }];
  }

  get lastIndex(): number {
    return this.#states.length - 1;
  }

  get lastState(): ModelState {
    return this.stateAt(this.lastIndex);
  }

  stateAt(index: number): ModelState {
    const state = this.#states[index];
    assert(state !== undefined, "an applied entry is committed", index, this.lastIndex);
    return state;
  }

  /** The different grants of the lease in the states at these indexes. undefined: it does not exist in one of them. */
  grantsAt(indexes: readonly number[], lease: string): (LeaseGrant | undefined)[] {
    return [...new Set(indexes.map((index) => this.stateAt(index).leases.get(lease)?.grant))];
  }

  /** A client sends the write to that member. */
  expect(origin: MemberId, { command, logged }: Write): Proposals {
    if ("password" in command) this.#passwords.add(command.password);
    const key = keyOf(origin, logged);
    const proposals = this.#proposals.get(key) ?? { command, calls: 0, entries: [] };
    this.#proposals.set(key, proposals);
    proposals.calls += 1;
    return proposals;
  }

  /** Takes the entries that this member is the first to commit. Returns those that have a command. */
  follow(raft: RaftView): readonly Followed[] {
    const known = this.entries.length;
    while (this.lastIndex < raft.commitIndex) {
      const entry = raft.entryAt(indexOf(this.lastIndex + 1));
      assert(entry !== undefined, "the first member that commits an entry has it", this.lastIndex + 1);
      this.#states.push(entry.kind === "empty" ? this.lastState : this.#execute(entry));
    }
    return this.entries.slice(known);
  }

  #execute({ index, data }: Entry): ModelState {
    const { id, identity = anonymous, request } = decodeCommand(data);
    const proposals = identity.type === "member" ? undefined : this.#proposalsOf(id.origin, request);
    const known = proposals?.command ?? ownCommandOf(request, identity) ?? this.#alarmOf(request);
    const name = `n${id.origin}`;
    if (known === undefined)
      fail(name, "entry-without-call", `entry ${index} is a ${request.type} that no client has sent to it`);
    const command: Command =
      request.type === "leaseGrant"
        ? { op: "leaseGrant", lease: String(request.leaseId), ttlSeconds: request.ttlSeconds }
        : known;
    const outcome = applyCommand(this.lastState, isCheckedOnArrival(command) ? memberItself : identity, command);
    const followed = { index, command, identity, outcome };
    this.entries.push(followed);
    if (proposals !== undefined) {
      proposals.entries.push(followed);
      checkProposals(name, proposals);
    }
    if (outcome.answer !== undefined && isDataCommand(command))
      this.observed.learn(command, outcome.answer, outcome.state.kv.revision);
    return outcome.state;
  }

  #alarmOf(request: CommandRequest): Command | undefined {
    const alarm = this.allowedAlarm;
    if (alarm === undefined || request.type !== "alarm" || request.alarm !== alarm) return undefined;
    return request.action === "activate"
      ? { op: "alarm", action: "activate", id: Number(request.memberId), alarm }
      : undefined;
  }

  #proposalsOf(origin: MemberId, request: CommandRequest): Proposals | undefined {
    const of = (logged: CommandRequest) => this.#proposals.get(keyOf(origin, logged));
    if (request.type === "leaseGrant")
      return request.leaseId === noLease ? undefined : (of(request) ?? of({ ...request, leaseId: noLease }));
    if (request.type !== "auth" || !("passwordHash" in request.change)) return of(request);
    const { change } = request;
    const password = [...this.#passwords].find((each) => isPasswordOf(each, change.passwordHash));
    return of({ ...request, change: { ...change, passwordHash: password ?? change.passwordHash } });
  }
}

export function checkProposals(name: string, { command, calls, entries }: Proposals): void {
  if (entries.length <= calls) return;
  const counts = `${entries.length} entries for ${calls} calls that it has not refused`;
  fail(name, "entry-without-call", `${storeOperationText(command)}: it has proposed ${counts}`);
}

/** The member that receives these commands checks the permission. All members check that of other writes. */
export const isCheckedOnArrival = ({ op }: Command): boolean =>
  op === "changeMembers" || op === "leaveJoint" || op === "moveMember" || op === "downgrade" || op === "endDowngrade";

/** The member chooses the time of a lease, so that time does not tell the call of an entry. */
function keyOf(origin: MemberId, logged: CommandRequest): string {
  const request = logged.type === "leaseGrant" ? { ...logged, ttlSeconds: 0 } : logged;
  return `${origin} ${textOfBytes(bytesOfRequest(request))}`;
}

export const bytesOfRequest = (request: CommandRequest): Uint8Array =>
  encodeCommand({ id: { origin: idOfMember(1), incarnation: 1, sequence: 1 }, request });

/** The commands that a member proposes without a client's write. */
function ownCommandOf(request: CommandRequest, identity: Identity): Command | undefined {
  if (request.type === "auth" && request.change.type === "authenticate")
    return { op: "login", user: request.change.name, checkedRevision: request.change.checkedRevision };
  if (request.type === "leaveJoint") return { op: "leaveJoint" };
  if (identity.type !== "member") return undefined;
  const minorOf = (version: string): number => releaseOf(version)?.minor ?? 0;
  switch (request.type) {
    case "publishMember":
      return { op: "publishMember", id: Number(request.memberId), name: request.name };
    case "memberVersion":
      return { op: "memberVersion", id: Number(request.memberId), minor: minorOf(request.version) };
    case "clusterVersion":
      return { op: "clusterVersion", minor: minorOf(request.version) };
    case "memberRemove":
    case "memberPromote": {
      const change = request.type === "memberRemove" ? "remove" : "promote";
      return { op: "changeMembers", changes: [{ change, id: Number(request.memberId) }] };
    }
    case "compact":
      return { op: "compact", revision: request.revision };
    case "leaseRevoke":
      return { op: "leaseRevoke", lease: String(request.leaseId) };
    case "leaseCheckpoint": {
      const leases = request.checkpoints.map(({ leaseId, remainingTtlSeconds: seconds }) => ({
        lease: String(leaseId),
        seconds,
      }));
      return { op: "checkpoint", leases };
    }
    default:
      // No step justifies an alarm, and no member changes its release.
      return undefined;
  }
}
