/*
 * A call or a stream between a client and one process of a member. The member may handle it in any state that it has
 * between the request and the reply, so the rules accept a reply that the model gives in one of these states.
 */
import { type Credential, type RefusalName, refusals } from "../../../../core/index.ts";
import { anonymous, type Identity } from "../../../../core/store-only.ts";
import type { MemberHost } from "../../cluster/machine/member-host.ts";
import { refusalOfAccess } from "../../store/model/access.ts";
import type { MemberStep } from "../cluster.ts";
import type { FollowedLog } from "../followed-log.ts";

/** What the simulator knows at the moment of a refusal. */
export interface Situation {
  readonly nowMs: number;
  /** See ../calm.ts. */
  readonly calmSinceMs: number;
  /** An upper bound of the other requests for which any member may hold a place. */
  readonly load: number;
  /** The other open streams of all members. */
  readonly streams: number;
}

/** An acknowledged login. */
export interface Login {
  readonly user: string;
  readonly index: number;
  readonly token: string;
  readonly authRevision: number;
  /** By slot: the process that ran when the login was sent. A later process may not know the token. */
  readonly processes: readonly number[];
}

export interface Presented {
  readonly credential: Credential | undefined;
  /** The login that has issued a simple token. */
  readonly login?: Login;
}

export class Exchange {
  readonly host: MemberHost;
  readonly process: number;
  readonly presented: Presented;
  readonly sentMs: number;
  readonly requiresLeader: boolean;
  readonly situation: () => Situation;
  /** The applied index of the member at the request. */
  readonly fromIndex: number;
  /** The highest applied index of any member at the request. A linearizable reply shows no earlier state. */
  readonly newestIndex: number;
  readonly #log: FollowedLog;
  #toIndex: number;
  #appliedIndex: number;
  #wasLearner = false;
  #wasVoter = false;
  #wasFollower = false;
  #hasMetSlices = false;
  #hasJustApplied = false;
  #mayLackToken = false;

  constructor(
    options: Pick<Exchange, "host" | "presented" | "sentMs" | "requiresLeader" | "situation" | "newestIndex">,
    log: FollowedLog,
  ) {
    const { host } = options;
    this.host = host;
    this.process = host.processNumber;
    this.presented = options.presented;
    this.sentMs = options.sentMs;
    this.requiresLeader = options.requiresLeader;
    this.situation = options.situation;
    this.newestIndex = options.newestIndex;
    this.fromIndex = host.member?.appliedIndex ?? 0;
    this.#toIndex = this.fromIndex;
    this.#appliedIndex = this.fromIndex;
    this.#log = log;
    this.#noteMember();
  }

  get isConnected(): boolean {
    return this.host.isUp && this.host.processNumber === this.process;
  }

  /** Between two slices of a write, a lease has only some of its keys, so permissions for it are unknown. */
  get hasMetSlices(): boolean {
    return this.#hasMetSlices;
  }

  /** Call it for each step of the member, before the outputs of the step are checked. */
  note({ member }: MemberStep, nowMs: number): void {
    const appliedBefore = this.#appliedIndex;
    this.#appliedIndex = member.appliedIndex;
    this.#hasJustApplied = member.appliedIndex > appliedBefore;
    this.#toIndex = Math.min(this.#log.lastIndex, member.appliedIndex + (member.isApplying ? 1 : 0));
    this.#noteMember();
    const { login } = this.presented;
    if (login === undefined) return;
    // Tokens are not stored, and a call waits only for a limited time until the member has applied the login.
    const { snapshotsReceived, isInstalling } = member.counts;
    const isLate = appliedBefore < login.index && nowMs - this.sentMs >= this.host.config.requestTimeoutMs - 1;
    this.#mayLackToken ||=
      login.processes[this.host.slot] !== this.process || snapshotsReceived.size > 0 || isInstalling || isLate;
  }

  /** Whether the member's last step has applied entries. */
  get hasJustApplied(): boolean {
    return this.#hasJustApplied;
  }

  #noteMember(): void {
    const { member, memberId } = this.host;
    if (member?.raft.configuration.learners.includes(memberId) === true) this.#wasLearner = true;
    else this.#wasVoter = true;
    this.#wasFollower ||= member?.raft.role !== "leader";
    this.#hasMetSlices ||= member?.isApplying === true;
  }

  /** The indexes that the member has had since the request. `ofLeader` adds those that its leader may have. */
  indexes(ofLeader = false): number[] {
    const to = ofLeader ? this.#log.lastIndex : this.#toIndex;
    return Array.from({ length: to - this.fromIndex + 1 }, (_, offset) => this.fromIndex + offset);
  }

  /** A learner refuses nearly everything. */
  get roles(): { readonly wasLearner: boolean; readonly wasVoter: boolean; readonly wasFollower: boolean } {
    return { wasLearner: this.#wasLearner, wasVoter: this.#wasVoter, wasFollower: this.#wasFollower };
  }

  get mayLackToken(): boolean {
    return this.#mayLackToken;
  }

  /** Returns the caller's identity at that index, or undefined while the member must wait for the login. */
  identityAt(index: number): Identity | "invalidAuthToken" | undefined {
    const { enabled, revision } = this.#log.stateAt(index).auth;
    const { credential, login } = this.presented;
    if (!enabled || credential === undefined) return anonymous;
    if (credential.type === "certificate") return { type: "user", name: credential.user, authRevision: revision };
    if (credential.type === "signed")
      return { type: "user", name: credential.user, authRevision: credential.authRevision };
    if (login === undefined) return "invalidAuthToken";
    if (index < login.index) return undefined;
    const isRevoked = this.#log.entries.some(({ index: at, command, outcome }) => {
      if (at <= login.index || at > index || command.op !== "auth" || outcome.refusal !== undefined) return false;
      const endsTokens = command.change === "changePassword" || command.change === "deleteUser";
      return command.change === "disable" || (endsTokens && command.user === login.user);
    });
    return isRevoked ? "invalidAuthToken" : { type: "user", name: login.user, authRevision: revision };
  }

  /** Whether the caller may make the call at that index; undefined while the member must wait for the login. */
  accessAt(index: number, call: Parameters<typeof refusalOfAccess>[2]): RefusalName | "allowed" | undefined {
    const identity = this.identityAt(index);
    if (typeof identity !== "object") return identity;
    return refusalOfAccess(this.#log.stateAt(index), identity, call) ?? "allowed";
  }
}

/** True for a refusal that faults or load can cause. It says nothing about the request, so a client repeats that. */
export const isTransient = (refusal: RefusalName): boolean =>
  !refusals[refusal].definite ||
  refusal === "tooManyRequests" ||
  refusal === "noLeader" ||
  refusal === "proposalDropped";
