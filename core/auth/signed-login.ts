/*
 * Decides what a signed token may do after users or roles have changed. As in etcd, it is refused only where a permission
 * for keys is looked up, so that its client can keep a lease alive. It also ends with its password. Otherwise:
 * 1. Alice gets a token, and is deleted.
 * 2. A new user gets her name, and the role root.
 * 3. The old token may revoke every lease.
 *
 * The member that receives the call decides this, and gives the caller the present auth revision. The rules for applying
 * an entry (access.ts) must not change: members of two releases, or one that replays its log, would get different states.
 * Source: etcd 3.7, permission checks of the Lease service.
 */

import type { LeaseId } from "../ids.ts";
import type { Request, StreamRequest } from "../request.ts";
import { type LeaseKeys, touchesNothing } from "./access.ts";

/** What the decision needs to know besides the request. */
interface Circumstances {
  readonly isRoot: boolean;
  readonly leases: LeaseKeys;
}

/** Whether the call needs a user, but no permission for a key. The calls that need the role root ignore the age anyway. */
export function acceptsOlderToken(request: Request | StreamRequest, { isRoot, leases }: Circumstances): boolean {
  const needsNoKey = (leaseId: LeaseId): boolean => isRoot || leases.keysOf(leaseId).length === 0;
  switch (request.type) {
    case "alarm":
    case "leaseGrant":
    case "memberList":
    case "status":
      return true;
    case "leaseKeepAlive":
    case "leaseRevoke":
      return needsNoKey(request.leaseId);
    case "leaseTimeToLive":
      return !request.keys || needsNoKey(request.leaseId);
    case "leaseLeases":
      return leases.leaseIds.every(needsNoKey);
    case "txn":
      // etcd tests the age for each read, and takes a transaction with a nested one for a write.
      return touchesNothing(request) && request.success.length + request.failure.length > 0;
    default:
      // Calls that are added later need a token of the present revision too.
      return false;
  }
}
