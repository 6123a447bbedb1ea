/*
 * Checks permissions. One function covers every call. The member that receives a read or a management call checks it;
 * all members check a write when they apply its entry. Both use the identity that came with the call. While
 * authentication is disabled, everything is allowed.
 *
 * A write needs permission for all that it may change or return: both branches of a transaction, a requested previous
 * value, and the other keys of a lease to which it attaches a key, because they are deleted with that lease. Without
 * the last rule:
 * 1. A user may write only key a. It attaches a to another user's lease.
 * 2. It lets the lease expire.
 * 3. The revoke deletes keys that this user may not write.
 * Source: etcd v3 API, Auth, permission check.
 */

import { unreachable } from "../assert.ts";
import { textOfBytes } from "../bytes/bytes.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import { type LeaseId, noLease } from "../ids.ts";
import type { DeleteRangeRequest, KeyRange, PutRequest, Request, TxnOperation, TxnRequest } from "../request.ts";
import type { AuthStore } from "./auth-store.ts";
import type { AuthCommand } from "./change.ts";
import type { Identity } from "./identity.ts";
import { allRights, type UserRights } from "./rights.ts";

/** The part of the lessor that permissions depend on. */
export interface LeaseKeys {
  /** As texts. */
  keysOf(leaseId: LeaseId): readonly string[];
  readonly leaseIds: readonly LeaseId[];
}

/** Returns why the caller may not make this call; undefined when it may. */
export function refusalOfCall(
  auth: AuthStore,
  leases: LeaseKeys,
  identity: Identity,
  request: Request | AuthCommand,
): RefusalName | undefined {
  if (!auth.enabled || identity.type === "member") return undefined;
  switch (request.type) {
    case "authenticate":
    case "authStatus":
      return undefined;
    case "auth":
      return request.change.type === "authenticate" ? undefined : refusalOfRoot(auth, identity);
    case "userGet":
      return isOwnUser(identity, request.name) ? undefined : refusalOfRoot(auth, identity);
    case "roleGet":
      return hasRole(auth, identity, request.role) ? undefined : refusalOfRoot(auth, identity);
    case "memberList":
    case "status":
    case "leaseGrant":
      return refusalOfUser(auth, identity);
    case "alarm":
      return request.action === "get" ? refusalOfUser(auth, identity) : refusalOfRoot(auth, identity);
    case "range":
    case "put":
    case "deleteRange":
    case "txn":
    case "leaseRevoke":
    case "leaseTimeToLive":
    case "leaseLeases": {
      if (identity.type === "anonymous" && request.type === "txn" && touchesNothing(request)) return undefined;
      const rights = rightsOf(auth, identity);
      if (typeof rights === "string") return rights;
      return rights === allRights || isCovered(rights, leases, request) ? undefined : "permissionDenied";
    }
    default:
      // All other calls need the root role, including calls that are added later.
      return refusalOfRoot(auth, identity);
  }
}

/** A watch needs read permission for its range. watch-rights.ts checks it again after each change. */
export function refusalOfWatch(auth: AuthStore, identity: Identity, range: KeyRange): RefusalName | undefined {
  if (!auth.enabled || identity.type === "member") return undefined;
  const rights = rightsOf(auth, identity);
  if (typeof rights === "string") return rights;
  return rights.read.coversRange(range) ? undefined : "permissionDenied";
}

/** A keep-alive prevents the deletion of the lease's keys, so it needs write permission for them. */
export function refusalOfKeepAlive(
  auth: AuthStore,
  leases: LeaseKeys,
  identity: Identity,
  leaseId: LeaseId,
): RefusalName | undefined {
  if (!auth.enabled || identity.type === "member") return undefined;
  const rights = rightsOf(auth, identity);
  if (typeof rights === "string") return rights;
  return mayWriteLease(rights, leases, leaseId) ? undefined : "permissionDenied";
}

/** Returning the keys of a lease needs read permission for them. Checked when the answer is ready. */
export function refusalOfShownKeys(
  auth: AuthStore,
  identity: Identity,
  keys: readonly Uint8Array[],
): RefusalName | undefined {
  if (!auth.enabled || identity.type === "member") return undefined;
  const rights = rightsOf(auth, identity);
  if (typeof rights === "string") return rights;
  return keys.every((key) => rights.read.coversKey(textOfBytes(key))) ? undefined : "permissionDenied";
}

// ---- identity --------------------------------------------------------------------------------------------------

/** Returns the rights of the caller, or why its identity is no longer valid. */
function rightsOf(auth: AuthStore, identity: Identity): UserRights | RefusalName {
  if (identity.type === "member") return allRights;
  if (identity.type === "anonymous") return "userEmpty";
  reached("auth/identity-outdated", identity.authRevision < auth.revision);
  if (identity.authRevision < auth.revision) return "authOldRevision";
  return auth.rightsOf(identity.name) ?? "permissionDenied";
}

function refusalOfUser(auth: AuthStore, identity: Identity): RefusalName | undefined {
  const rights = rightsOf(auth, identity);
  return typeof rights === "string" ? rights : undefined;
}

/** Ignores the age of the identity: only the user's present roles matter. */
export function refusalOfRoot(auth: AuthStore, identity: Identity): RefusalName | undefined {
  if (!auth.enabled || identity.type === "member") return undefined;
  if (identity.type === "anonymous" || identity.name === "") return "userEmpty";
  if (auth.user(identity.name) === undefined) return "userNotFound";
  return auth.isRoot(identity.name) ? undefined : "permissionDenied";
}

/** In etcd an anonymous caller has the empty name and may query the user of that name, which never exists. */
const isOwnUser = (identity: Identity, name: string): boolean =>
  identity.type === "user" ? identity.name === name : name === "";

const hasRole = (auth: AuthStore, identity: Identity, role: string): boolean =>
  identity.type === "user" && auth.user(identity.name)?.roles.includes(role) === true;

// ---- keys and leases of a request ------------------------------------------------------------------------------

type Covered = Extract<
  Request,
  { readonly type: "range" | "put" | "deleteRange" | "txn" | "leaseRevoke" | "leaseTimeToLive" | "leaseLeases" }
>;

function isCovered(rights: UserRights, leases: LeaseKeys, request: Covered): boolean {
  switch (request.type) {
    case "leaseRevoke":
      return mayWriteLease(rights, leases, request.leaseId);
    case "leaseTimeToLive":
      return !request.keys || mayReadLease(rights, leases, request.leaseId);
    case "leaseLeases":
      return leases.leaseIds.every((leaseId) => mayReadLease(rights, leases, leaseId));
    case "put":
    case "deleteRange":
    case "txn":
    case "range":
      return isOperationCovered(rights, leases, request);
    default:
      return unreachable(request);
  }
}

/**
 * True for a transaction without compares and operations, except nested transactions of the same kind. It has no keys
 * to check.
 */
export const touchesNothing = ({ compares, success, failure }: TxnRequest): boolean =>
  compares.length === 0 &&
  [success, failure].every((branch) =>
    branch.every((operation) => operation.type === "txn" && touchesNothing(operation)),
  );

function isOperationCovered(rights: UserRights, leases: LeaseKeys, operation: TxnOperation): boolean {
  switch (operation.type) {
    case "range":
      return rights.read.coversRange(operation);
    case "put":
      return isPutCovered(rights, leases, operation);
    case "deleteRange":
      return isDeleteCovered(rights, operation);
    case "txn":
      return isTxnCovered(rights, leases, operation);
    case "empty":
      return true;
    default:
      return unreachable(operation);
  }
}

function isPutCovered(rights: UserRights, leases: LeaseKeys, request: PutRequest): boolean {
  const key = textOfBytes(request.key);
  if (!rights.write.coversKey(key)) return false;
  if (request.prevKv && !rights.read.coversKey(key)) return false;
  if (expiresDirectory(key, request.value) && !rights.write.covers({ from: key, to: `${key.slice(0, -1)}0` }))
    return false;
  return request.lease === noLease || mayWriteLease(rights, leases, request.lease);
}

/**
 * Whether the put gives a directory of API v2 a TTL. Such a directory is deleted with all keys below it. The rule applies
 * on every member, because one without --enable-v2 can accept a put on which another member acts.
 */
const expiresDirectory = (key: string, value: Uint8Array): boolean =>
  key.startsWith("/_v2/") && key.endsWith("/") && textOfBytes(value).includes('"expiresMs":');

const isDeleteCovered = (rights: UserRights, request: DeleteRangeRequest): boolean =>
  rights.write.coversRange(request) && (!request.prevKv || rights.read.coversRange(request));

function isTxnCovered(rights: UserRights, leases: LeaseKeys, request: TxnRequest): boolean {
  return (
    request.compares.every((compare) => rights.read.coversRange(compare)) &&
    request.success.every((operation) => isOperationCovered(rights, leases, operation)) &&
    request.failure.every((operation) => isOperationCovered(rights, leases, operation))
  );
}

const mayWriteLease = (rights: UserRights, leases: LeaseKeys, leaseId: LeaseId): boolean =>
  rights === allRights || leases.keysOf(leaseId).every((text) => rights.write.coversKey(text));

const mayReadLease = (rights: UserRights, leases: LeaseKeys, leaseId: LeaseId): boolean =>
  leases.keysOf(leaseId).every((text) => rights.read.coversKey(text));
