/*
 * Handles a client request: answers it from this member's state, lets it wait as a read, or proposes it. Order of the
 * checks:
 * 1. learners serve clients only status and serializable reads
 * 2. a leader is known, if the client requires one
 * 3. the request itself is valid (validate.ts)
 * 4. for a write: this member has applied nearly all committed entries
 * 5. the caller's identity (authentication.ts); some calls then wait for a read index and start again (current-state.ts)
 * 6. for a write: free space (quota.ts)
 *
 * Permissions are checked against the state that the request uses: for a read when it is served, for a write when its
 * entry is applied, for other calls after step 5.
 */

import { releaseOf, releaseText } from "../../apply/cluster-version.ts";
import type { CommandRequest, ConfigurationRequest } from "../../apply/command.ts";
import { downgradeAnswer, type StateMachine } from "../../apply/state-machine.ts";
import { refusalOfCall } from "../../auth/access.ts";
import { needsCurrentState } from "../../auth/current-state.ts";
import { type Credential, type Identity, memberItself } from "../../auth/identity.ts";
import type { MemberConfig } from "../../config.ts";
import { leaseTtlMinSeconds } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RefusalName } from "../../errors.ts";
import { type LeaseId, leaseIdOf, noLease, type RequestId } from "../../ids.ts";
import type { AnswerMemory } from "../../mvcc/answer-memory.ts";
import { isSingleKey } from "../../mvcc/tree-index.ts";
import type { Backend, Random } from "../../ports.ts";
import type { Raft } from "../../raft/raft.ts";
import type { DowngradeRequest, Request } from "../../request.ts";
import type { StepBudget } from "../../step-budget.ts";
import type { LeadershipTransfers } from "../leadership-transfers.ts";
import { noRevision, type Outbox } from "../outbox.ts";
import type { PeerLinks } from "../peer-links.ts";
import type { Proposals, Settled } from "../proposals.ts";
import { isReadOnlyTxn, isSerializableTxn, type Reads } from "../reads.ts";
import { type AuthRequestHandler, isAuthRead } from "./auth-request-handler.ts";
import type { AcceptedCall, Authenticator, Identified } from "./authentication.ts";
import {
  clusterAnswer,
  refusalOfAdd,
  refusalOfPromote,
  refusalOfPromotions,
  refusalOfReconfigure,
  refusalOfRemove,
} from "./cluster.ts";
import type { LeaseCalls } from "./lease-calls.ts";
import { LongReads } from "./long-reads.ts";
import { statusAnswer } from "./maintenance.ts";
import type { Quota } from "./quota.ts";
import { isMemberUrl, refusalOfRequest } from "./validate.ts";

export interface RequestHandlerOptions {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly backend: Backend;
  readonly config: MemberConfig;
  readonly outbox: Outbox;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly leaseCalls: LeaseCalls;
  readonly authenticator: Authenticator;
  readonly authHandler: AuthRequestHandler;
  readonly transfers: LeadershipTransfers;
  readonly links: PeerLinks;
  readonly quota: Quota;
  readonly budget: StepBudget;
  readonly answerMemory: AnswerMemory;
  /** Generates lease ids for clients that let the member choose. */
  readonly random: Random;
}

/** What the client sent with a request. */
interface Call {
  readonly requireLeader: boolean;
  readonly nowMs: number;
  readonly credential?: Credential | undefined;
  /** Set by the member once it has applied all entries that were committed when the call arrived. */
  readonly isCaughtUp?: boolean;
}

export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  /** Answers to physical compactions that are still running. Each waits only as long as its compaction runs. */
  #compactions: Settled[] = [];
  readonly #longReads: LongReads;
  /** Calls that wait until their caller can be identified, and whose clients are still there. */
  readonly #deferred = new Set<RequestId>();

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    this.#longReads = new LongReads(options);
  }

  tick(nowMs: number): void {
    for (const requestId of this.#longReads.tick(nowMs)) this.#options.outbox.refuse(requestId, "timedOut");
  }

  get hasLongReads(): boolean {
    return this.#longReads.isActive;
  }

  /** Gives long reads their next slices, and begins those for which a place is free. */
  continueLongReads(nowMs: number): void {
    if (!this.#longReads.isActive) return;
    this.#longReads.advance();
    for (const { requestId, request, credential, startedMs } of this.#longReads.takeReady()) {
      this.serve(requestId, request, credential, nowMs, startedMs);
    }
  }

  /** The client no longer waits for the answer. */
  clientGone(requestId: RequestId): void {
    this.#longReads.clientGone(requestId);
    this.#deferred.delete(requestId);
  }

  /** Answers a write after its entry was applied, or after it failed without one. */
  answer(settled: Settled): void {
    const { requestId, result, compactTo } = settled;
    const { outbox, machine, authHandler } = this.#options;
    if (authHandler.settled(settled)) return;
    if (!result.ok) outbox.refuse(requestId, result.refusal);
    else if (compactTo !== undefined && machine.store.compactedPhysically < compactTo) this.#compactions.push(settled);
    else outbox.answer(requestId, result.revision, result.answer);
  }

  submit(requestId: RequestId, request: Request, call: Call): void {
    const refusal = this.#refusalBefore(request, call);
    if (refusal !== undefined) {
      this.#options.outbox.refuse(requestId, refusal);
      return;
    }
    const { authenticator, outbox } = this.#options;
    const { nowMs } = call;
    // A client that authenticates may still send an old token, which is ignored.
    const credential = request.type === "authenticate" ? undefined : call.credential;
    const caller = authenticator.identify(credential, nowMs, request);
    if (this.#mustCatchUp(request, caller, call)) this.#catchUp(requestId, request, call);
    else if (caller.type === "known")
      this.#accept(requestId, request, { identity: caller.identity, credential, nowMs });
    else if (caller.type === "refused") outbox.refuse(requestId, caller.refusal);
    else {
      const { resume, refuse } = this.#defer(requestId, () => this.submit(requestId, request, call));
      authenticator.addPending({ index: caller.index, startedMs: nowMs, resume: () => resume(nowMs), refuse });
    }
  }

  #mustCatchUp(request: Request, caller: Identified, { credential, isCaughtUp, nowMs }: Call): boolean {
    if (isCaughtUp === true || caller.type === "later") return false;
    const isAhead = this.#options.authenticator.isAhead(credential);
    if (caller.type === "refused") return isAhead;
    return (
      caller.identity.type === "user" && needsCurrentState(request, isAhead) && !this.#isRefusedChange(request, nowMs)
    );
  }

  /** Such a change does not wait: without a quorum, a timeout would hide the reason from the operator. */
  #isRefusedChange(request: Request, nowMs: number): boolean {
    switch (request.type) {
      case "memberAdd":
      case "memberReconfigure":
        return (
          this.#refusalOfChange({ ...request, learnersMax: this.#options.config.learnersMax }, nowMs) !== undefined
        );
      case "memberPromote":
      case "memberRemove":
        return this.#refusalOfChange(request, nowMs) !== undefined;
      case "moveLeader":
        return this.#options.transfers.refusalOf(request.targetId) !== undefined;
      default:
        // No other call is tested against the health of the cluster.
        return false;
    }
  }

  #catchUp(requestId: RequestId, request: Request, call: Call): void {
    const submit = (nowMs: number): void => this.submit(requestId, request, { ...call, nowMs, isCaughtUp: true });
    const { resume, refuse } = this.#defer(requestId, submit);
    if (!this.#options.reads.add({ type: "caller", resume, refuse }, call.nowMs)) refuse("tooManyRequests");
  }

  /**
   * Returns the callbacks that resume or refuse a waiting call. Both do nothing once its client has gone: a membership
   * change has no timeout, so if it were proposed without a client and then lost, nothing would ever remove it.
   */
  #defer(
    requestId: RequestId,
    submit: (nowMs: number) => void,
  ): { resume(nowMs: number): void; refuse(refusal: RefusalName): void } {
    this.#deferred.add(requestId);
    return {
      resume: (nowMs) => {
        if (this.#deferred.delete(requestId)) submit(nowMs);
      },
      refuse: (refusal) => {
        if (this.#deferred.delete(requestId)) this.#options.outbox.refuse(requestId, refusal);
      },
    };
  }

  #accept(requestId: RequestId, request: Request, call: AcceptedCall): void {
    switch (request.type) {
      case "range":
        if (request.serializable) this.serveInTurn(requestId, request, call.credential, call.nowMs);
        else this.#read(requestId, request, call);
        return;
      case "txn":
        if (!isReadOnlyTxn(request)) this.#write(requestId, request, call);
        else if (isSerializableTxn(request)) this.serveInTurn(requestId, request, call.credential, call.nowMs);
        else this.#read(requestId, request, call);
        return;
      case "put":
      case "deleteRange":
      case "leaseRevoke":
        this.#write(requestId, request, call);
        return;
      case "compact":
        this.#write(requestId, request, call, request.physical ? request.revision : undefined);
        return;
      case "leaseGrant":
        if (request.ttlSeconds <= this.#options.config.leaseTtlMaxSeconds) {
          this.#write(requestId, this.#chosenGrant(request), call);
        } else this.#refuseTtl(requestId, request, call.identity);
        return;
      case "alarm":
        // As in etcd, the list is linearizable: `alarm disarm` disarms only what it has listed.
        if (request.action === "get") this.#read(requestId, request, call);
        else this.#write(requestId, request, call);
        return;
      case "leaseTimeToLive":
        if (this.#isAllowed(requestId, request, call.identity)) {
          this.#options.leaseCalls.timeToLive(requestId, request, call.identity, call.nowMs);
        }
        return;
      case "memberList":
        if (request.linearizable) this.#read(requestId, request, call);
        else this.serve(requestId, request, call.credential, call.nowMs);
        return;
      case "memberAdd":
        if (this.#isAllowed(requestId, request, call.identity)) {
          const peerUrls = [...request.peerUrls].sort((a, b) => (a < b ? -1 : Number(a > b)));
          this.#reconfigure(requestId, { ...request, peerUrls, learnersMax: this.#options.config.learnersMax }, call);
        }
        return;
      case "memberReconfigure":
        if (this.#isAllowed(requestId, request, call.identity)) {
          this.#reconfigure(requestId, { ...request, learnersMax: this.#options.config.learnersMax }, call);
        }
        return;
      case "memberRemove":
      case "memberUpdate":
      case "memberPromote":
        if (this.#isAllowed(requestId, request, call.identity)) this.#reconfigure(requestId, request, call);
        return;
      case "moveLeader":
        if (this.#isAllowed(requestId, request, call.identity)) {
          this.#options.transfers.start(requestId, request.targetId, call.nowMs);
        }
        return;
      case "downgrade":
        if (this.#isAllowed(requestId, request, call.identity)) this.#downgrade(requestId, request, call);
        return;
      case "hashKv":
        this.serveInTurn(requestId, request, call.credential, call.nowMs);
        return;
      case "leaseLeases":
      case "status":
        this.serve(requestId, request, call.credential, call.nowMs);
        return;
      case "userAdd":
      case "userChangePassword":
        // Hashing is expensive, so the permission is checked before it.
        if (this.#isAllowed(requestId, request, call.identity)) {
          this.#options.authHandler.write(requestId, request, call);
        }
        return;
      default:
        // All other requests belong to the Auth service.
        if (isAuthRead(request)) this.#read(requestId, request, call);
        else this.#options.authHandler.write(requestId, request, call);
    }
  }

  #isAllowed(requestId: RequestId, request: Request, identity: Identity): boolean {
    const { machine, outbox } = this.#options;
    const refusal = refusalOfCall(machine.auth, machine.lessor, identity, request);
    if (refusal !== undefined) outbox.refuse(requestId, refusal);
    return refusal === undefined;
  }

  /**
   * Serves a read in this step or, if this step has sent enough, in a later one. A read can be large. Between two steps
   * the member handles messages of other members and small requests.
   */
  serveInTurn(requestId: RequestId, request: Request, credential: Credential | undefined, nowMs: number): void {
    const { outbox, reads, budget } = this.#options;
    const mayBeLarge = request.type === "range" || request.type === "txn" || request.type === "hashKv";
    if (!mayBeLarge || (budget.mayRead && !reads.hasPostponed)) this.serve(requestId, request, credential, nowMs);
    else if (!reads.postpone({ type: "request", requestId, request, credential }, nowMs)) {
      outbox.refuse(requestId, "tooManyRequests");
    }
  }

  /**
   * Answers from the applied state, if the caller has permission at this moment. A long read is answered in a later
   * step, from the state of this one.
   *
   * @param startedMs when the request began to wait for this
   */
  serve(
    requestId: RequestId,
    request: Request,
    credential: Credential | undefined,
    nowMs: number,
    startedMs = nowMs,
  ): void {
    const { machine, raft, outbox, authenticator, authHandler } = this.#options;
    const caller = authenticator.identify(credential, nowMs, request);
    if (caller.type !== "known") {
      reached("auth/token-lost-during-read");
      // The member has applied every entry that can have created a valid token.
      outbox.refuse(requestId, caller.type === "refused" ? caller.refusal : "invalidAuthToken");
      return;
    }
    if (!this.#isAllowed(requestId, request, caller.identity)) return;
    const revision = machine.store.currentRevision;
    switch (request.type) {
      case "range": {
        if (!isSingleKey(request)) {
          this.#longReads.serve({ requestId, request, credential, startedMs });
          return;
        }
        const result = machine.range(request);
        if (result.ok) outbox.answer(requestId, result.revision, result.answer);
        else outbox.refuse(requestId, result.refusal);
        return;
      }
      case "txn":
      case "hashKv":
        this.#longReads.serve({ requestId, request, credential, startedMs });
        return;
      case "memberList":
        outbox.answer(requestId, noRevision, clusterAnswer(machine));
        return;
      case "status":
        outbox.answer(requestId, revision, statusAnswer(machine, raft, this.#options.backend));
        return;
      case "leaseLeases":
        outbox.answer(requestId, revision, { type: "leaseLeases", leaseIds: machine.lessor.leaseIds });
        return;
      case "alarm": {
        const wanted = request.alarm;
        const alarms = machine.alarms.records.filter((record) => wanted === "none" || record.alarm === wanted);
        outbox.answer(requestId, revision, { type: "alarm", alarms });
        return;
      }
      case "authStatus":
      case "userGet":
      case "userList":
      case "roleGet":
      case "roleList":
      case "authenticate":
        authHandler.serve(requestId, request, nowMs);
        return;
      default:
        // All other requests are no reads; #accept never queues them here.
        outbox.refuse(requestId, "notCapable");
    }
  }

  #refusalBefore(request: Request, { requireLeader, credential }: Call): RefusalName | undefined {
    const { raft, machine, config } = this.#options;
    if (raft.configuration.learners.includes(raft.id)) {
      // A learner can get a read index. Its own health probes use one, as in etcd, but clients may not.
      const isOwn = credential?.type === "member";
      const served = request.type === "status" || (request.type === "range" && (request.serializable || isOwn));
      reached("membership/learner-refused-request", !served);
      if (!served) return "notSupportedForLearner";
    }
    if (requireLeader && raft.leaderId === undefined) return "noLeader";
    const refusal = refusalOfRequest(request, config);
    if (refusal !== undefined) return refusal;
    // etcd accepts an invalid URL here (etcd#9173). An unknown member still gets etcd's error, when the entry is applied.
    const isKnownUpdate = request.type === "memberUpdate" && machine.membership.get(request.memberId) !== undefined;
    if (isKnownUpdate && !request.peerUrls.every(isMemberUrl)) return "memberBadUrls";
    const lagMax = config.applyLagEntriesMax * (config.priorityRevokes && request.type === "leaseRevoke" ? 2 : 1);
    return raft.commitIndex - machine.appliedIndex > lagMax && isWrite(request) ? "tooManyRequests" : undefined;
  }

  #read(requestId: RequestId, request: Request, { credential, nowMs }: AcceptedCall): void {
    if (!this.#options.reads.add({ type: "request", requestId, request, credential }, nowMs)) {
      this.#options.outbox.refuse(requestId, "tooManyRequests");
    }
  }

  #reconfigure(requestId: RequestId, request: ConfigurationRequest, call: AcceptedCall): void {
    const refusal = this.#refusalOfChange(request, call.nowMs);
    reached("membership/unsafe-change-refused", refusal === "unhealthy" || refusal === "notEnoughStarted");
    if (refusal !== undefined) this.#options.outbox.refuse(requestId, refusal);
    else this.#write(requestId, request, call);
  }

  #refusalOfChange(request: ConfigurationRequest, nowMs: number): RefusalName | undefined {
    const { raft, machine, links, config, proposals } = this.#options;
    const { records } = machine.membership;
    // Only a leader can check a promotion. Without one it would wait indefinitely, because it has no timeout.
    const isLed = raft.leaderId !== undefined && !proposals.isLeaderLost;
    if (request.type === "memberPromote") {
      if (!isLed) return "noLeader";
      // Only the leader knows the learner's progress. It checks forwarded promotions itself.
      if (raft.role !== "leader") return undefined;
      return refusalOfPromote(request.memberId, { raft, links, records, isStrict: config.strictReconfig });
    }
    const state = { selfId: raft.id, records, links, nowMs };
    if (request.type === "memberReconfigure") {
      if (!isLed) return "noLeader";
      // A client that repeats a request wants to know first whether the change was already made.
      const known = machine.membership.refusalOf({ ...request, learnersMax: config.learnersMax });
      if (known !== undefined) return known;
      const notReady = raft.role === "leader" ? refusalOfPromotions(request, { raft, links }) : undefined;
      return notReady ?? (config.strictReconfig ? refusalOfReconfigure(request, state) : undefined);
    }
    if (!config.strictReconfig) return undefined;
    if (request.type === "memberAdd") return refusalOfAdd(request, state);
    return request.type === "memberRemove" ? refusalOfRemove(request.memberId, state) : undefined;
  }

  /** Without a downgrade to cancel there is nothing to do, and the answer is a success. etcd only logs this. */
  #downgrade(requestId: RequestId, { action, version }: DowngradeRequest, call: AcceptedCall): void {
    const { machine, outbox } = this.#options;
    const { cluster } = machine;
    const refusal =
      action === "unknown" ? "unknownMethod" : action === "cancel" ? undefined : cluster.refusalOfDowngrade(version);
    if (refusal !== undefined) {
      outbox.refuse(requestId, refusal);
      return;
    }
    const target = action === "enable" ? releaseOf(version) : undefined;
    if (target !== undefined) {
      this.#write(requestId, { type: "downgradeInfo", enabled: true, targetVersion: releaseText(target) }, call);
    } else if (action === "cancel" && cluster.downgrade.enabled) {
      this.#write(requestId, { type: "downgradeInfo", enabled: false, targetVersion: "" }, call);
    } else outbox.answer(requestId, machine.store.currentRevision, downgradeAnswer(cluster));
  }

  /** Answers the physical compactions that have finished. */
  answerCompactions(): void {
    if (this.#compactions.length === 0) return;
    reached("maintenance/physical-compaction-waited");
    const waiting = this.#compactions;
    this.#compactions = [];
    for (const settled of waiting) this.answer(settled);
  }

  #write(requestId: RequestId, request: CommandRequest, call: AcceptedCall, compactTo?: number): void {
    const { identity, nowMs } = call;
    const { proposals, outbox, raft, quota } = this.#options;
    const decision = quota.check(request);
    const refusal =
      decision === "pass"
        ? proposals.propose(request, { requestId, nowMs, identity, compactTo })
        : decision === "refuse"
          ? "noSpace"
          : proposals.propose(
              { type: "alarm", action: "activate", memberId: raft.id, alarm: "noSpace" },
              { requestId, nowMs, identity: memberItself, refuseWith: "noSpace" },
            );
    if (refusal !== undefined) outbox.refuse(requestId, refusal);
  }

  /**
   * etcd checks the time to live last, when it applies the entry. So alarms and permissions are checked first here too.
   */
  #refuseTtl(requestId: RequestId, request: Extract<Request, { type: "leaseGrant" }>, identity: Identity): void {
    const { machine, outbox } = this.#options;
    const byAlarm = machine.alarms.refusalOf(request);
    if (byAlarm !== undefined) outbox.refuse(requestId, byAlarm);
    else if (this.#isAllowed(requestId, request, identity)) outbox.refuse(requestId, "leaseTtlTooLarge");
  }

  /** Fixes the lease id and time to live before the proposal, because every member must store the same lease. */
  #chosenGrant(request: Extract<Request, { type: "leaseGrant" }>): Extract<Request, { type: "leaseGrant" }> {
    const ttlSeconds = Math.max(request.ttlSeconds, leaseTtlMinSeconds(this.#options.config));
    const leaseId = request.leaseId === noLease ? this.#unusedLeaseId() : request.leaseId;
    return { type: "leaseGrant", leaseId, ttlSeconds };
  }

  #unusedLeaseId(): LeaseId {
    const { random, machine } = this.#options;
    for (;;) {
      const high = BigInt(random.below(0x8000_0000));
      const leaseId = leaseIdOf((high << 32n) | BigInt(random.nextUint32()));
      if (leaseId !== noLease && !machine.lessor.has(leaseId)) return leaseId;
    }
  }
}

function isWrite(request: Request): boolean {
  switch (request.type) {
    case "put":
    case "deleteRange":
    case "compact":
    case "leaseGrant":
    case "leaseRevoke":
      return true;
    case "txn":
      return !isReadOnlyTxn(request);
    default:
      // All other requests are not limited by unapplied entries.
      return false;
  }
}
