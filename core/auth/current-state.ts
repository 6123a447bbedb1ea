/*
 * Decides which calls wait for a read index before the member trusts its own view of their caller. Without the wait:
 * 1. Root changes Alice's password at n1, while n2 lags.
 * 2. n2 still accepts her token, and proposes her own change of the password.
 * 3. Every member applies it, because a call that needs the role root ignores the age of its identity.
 *
 * The rules for applying an entry cannot prevent this, because they must not change (signed-login.ts).
 */

import type { Request } from "../request.ts";

/** @param isTokenAhead the token has a later auth revision than this member */
export function needsCurrentState(request: Request, isTokenAhead: boolean): boolean {
  switch (request.type) {
    case "authStatus":
    case "authenticate":
    case "hashKv":
    case "leaseLeases":
    case "memberList":
    case "range":
    case "roleGet":
    case "roleList":
    case "status":
    case "userGet":
    case "userList":
      // A read either has its own read index, or must work without a quorum.
      return false;
    case "txn":
      return isTokenAhead && [...request.success, ...request.failure].some(({ type }) => type !== "range");
    case "deleteRange":
    case "leaseGrant":
    case "leaseRevoke":
    case "leaseTimeToLive":
    case "put":
      // An identity with the revision of a lagging member is refused later, which would be wrong for a fresh token.
      return isTokenAhead;
    case "alarm":
      return request.action !== "get";
    case "downgrade":
      return request.action !== "validate";
    default:
      // All other calls are changes that need the role root, including calls that are added later.
      return true;
  }
}
