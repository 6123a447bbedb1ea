/*
 * Carries out the call of a client at one member: identifies the caller, then serves a read or appends a write to the
 * log. Permissions are checked where core checks them: for a write when it is applied, for other calls at once.
 */

import { bytesOfText, type RefusalName, type Request } from "../../../core/index.ts";
import {
  type Identity,
  memberItself,
  refusalOfCall,
  refusalOfKeepAlive,
  refusalOfRequest,
  refusalOfShownKeys,
  refusalOfWatch,
} from "../../../core/store-only.ts";
import { keysOfLease } from "../../../scenarios/history/etcd-model/kv.ts";
import type { KvOperation, LoginOperation, PutOperation, TxnOperation } from "../../../scenarios/history/history.ts";
import { keyRangeOf, requestOf } from "../../../scenarios/run/session/convert.ts";
import type { ObservedState } from "../../../scenarios/run/session/observed-state.ts";
import { act } from "../recording/recorder.ts";
import { replyOf } from "./context.ts";
import type { StoreMember } from "./member.ts";
import { refusalOfAccess } from "./model/access.ts";
import { invalidityOf } from "./model/validity.ts";
import type { Command, KeyRead, Query } from "./operations.ts";
import type { Caller, CallStep, Fill, StepOperation, WatchOptions } from "./plan.ts";
import { commandRequestOf, idOfLease, readRequestOf } from "./requests.ts";
import { expectSame } from "./rules/expect.ts";

/** @param leader serves the calls about the time of a lease */
export function call(member: StoreMember, step: CallStep, leader: StoreMember): void {
  const operation = resolveOperation(member.cluster.log.observed, step.operation);
  if (operation.op === "login") {
    member.logins.begin(operation);
    return;
  }
  const caller = member.tokens.identify(step);
  if (caller === undefined) return;
  const { auth, lessor } = member.machine;
  switch (operation.op) {
    case "txn":
      if ([...operation.success, ...operation.failure].every(({ op }) => op === "range"))
        read(member, caller, operation);
      else write(member, caller, operation);
      return;
    case "range":
    case "filteredRange":
    case "hashKv":
      read(member, caller, operation);
      return;
    case "leaseKeepAlive": {
      const refusal = refusalOfKeepAlive(auth, lessor, caller, idOfLease(operation.lease));
      if (isAllowed(member, caller, operation, refusal)) renew(leader, operation.lease);
      return;
    }
    case "leaseTimeToLive":
      if (operation.keys === true) {
        const keys = keysOfLease(member.state.kv, operation.lease).map(bytesOfText);
        if (isAllowed(member, caller, operation, refusalOfShownKeys(auth, caller, keys)))
          leader.reads.beginLeaseKeys(operation.lease);
      }
      if (isAllowed(member, caller, operation, refusalOfCall(auth, lessor, caller, readRequestOf(operation))))
        leader.leaseTimers?.checkTimeToLive(operation.lease);
      return;
    case "look":
    case "userGet":
    case "roleGet":
      // rules/state.ts compares the content of these answers.
      isAllowed(member, caller, operation, refusalOfCall(auth, lessor, caller, readRequestOf(operation)));
      return;
    case "leaveJoint":
    case "publishMember":
    case "memberVersion":
    case "clusterVersion":
    case "downgrade":
    case "endDowngrade":
      member.cluster.log.append(operation);
      return;
    default:
      // All other operations are writes of clients.
      write(member, caller, operation);
  }
}

export function mayWatch(member: StoreMember, step: WatchOptions & Caller): boolean {
  const caller = member.tokens.identify(step);
  if (caller === undefined) return false;
  const { key, rangeEnd = "" } = step;
  return isAllowed(
    member,
    caller,
    { op: "range", key, rangeEnd },
    refusalOfWatch(member.machine.auth, caller, keyRangeOf(step)),
  );
}

/** Fills in the parts of an operation that depend on the state. */
export function resolveOperation(
  observed: ObservedState,
  planned: StepOperation,
): Exclude<Command, { op: "login" }> | LoginOperation | KeyRead | Query {
  if (planned.op === "fill") return txnOfFill(planned);
  const isRelative = planned.op === "txn" || "revisionBack" in planned;
  return isRelative ? observed.resolve(planned) : planned;
}

/** The numbers have different lengths, so the keys are not written in key order. */
function txnOfFill({ prefix, keys, value, lease }: Fill): TxnOperation {
  const putOf = (key: string): PutOperation =>
    lease === undefined ? { op: "put", key, value } : { op: "put", key, value, lease };
  return {
    op: "txn",
    compares: [],
    success: Array.from({ length: keys }, (_, number) => putOf(`${prefix}${number}`)),
    failure: [],
  };
}

function read(member: StoreMember, caller: Identity, operation: KeyRead): void {
  const { auth, lessor } = member.machine;
  const request = readRequestOf(operation);
  const keys = operation.op === "filteredRange" ? operation.range : operation;
  if (keys.op !== "hashKv" && !isValid(member, keys, request)) return;
  if (isAllowed(member, caller, operation, refusalOfCall(auth, lessor, caller, request)))
    member.reads.begin(operation, request);
}

function write(member: StoreMember, caller: Identity, command: Command): void {
  const { machine, cluster, space } = member;
  const request = commandRequestOf(command);
  switch (request.type) {
    case "memberAdd":
    case "memberRemove":
    case "memberPromote":
    case "memberUpdate":
    case "memberReconfigure":
      if (isAllowed(member, caller, command, refusalOfCall(machine.auth, machine.lessor, caller, request)))
        cluster.log.append(command, memberItself, request);
      return;
    default: {
      // All other writes carry their caller into the log.
      const hasKeys = command.op === "put" || command.op === "deleteRange" || command.op === "txn";
      if (hasKeys && !isValid(member, command, requestOf(command))) return;
      if (space.admits(command, request)) cluster.log.append(command, caller, request);
    }
  }
}

/** A renewal waits until the lease's checkpoint is reset through the log. */
function renew(leader: StoreMember, lease: string): void {
  if (leader.leaseTimers === undefined) return;
  const mustReset = (): boolean => leader.machine.lessor.mustResetBeforeRenewal(idOfLease(lease));
  if (mustReset()) {
    leader.cluster.log.append({ op: "checkpoint", leases: [{ lease, seconds: 0 }] });
    if (leader.host.pace === "cutOff") return;
    leader.finishWork();
    expectSame(leader, "wrong-state", {
      of: `lease ${lease} has a checkpoint after its reset`,
      expected: false,
      actual: mustReset(),
    });
  }
  leader.leaseTimers.renew(lease);
}

/** Compares core's static checks of a request with those of the model. */
function isValid(member: StoreMember, operation: KvOperation, request: Request): boolean {
  const refusal = refusalOfRequest(request, member.config);
  const expected = invalidityOf(operation, member.config.txnOperationsMax) ?? "valid";
  expectSame(member, "wrong-validation", { of: operation, expected, actual: refusal ?? "valid" });
  return passes(member, refusal);
}

/** Compares core's decision about the permission with that of the model. */
function isAllowed(
  member: StoreMember,
  caller: Identity,
  operation: Command | KeyRead | Query,
  refusal: RefusalName | undefined,
): boolean {
  // During a write, the permission for a lease depends on how many keys the write has attached or detached so far.
  const isOfLease = "lease" in operation || (operation.op === "look" && operation.at === "leases");
  if (isOfLease && member.machine.isApplying) return passes(member, refusal);
  const expected = refusalOfAccess(member.state, caller, operation) ?? "allowed";
  expectSame(member, "wrong-permission", { of: operation, expected, actual: refusal ?? "allowed" });
  return passes(member, refusal);
}

function passes({ name, run }: StoreMember, refusal: RefusalName | undefined): boolean {
  if (refusal !== undefined) run.trace?.(...act(name, `refuses the call: ${refusal}`, replyOf({ name })));
  return refusal === undefined;
}
