/*
 * The permission that each operation requires, and whether a caller has it.
 * Source: etcd v3 API, Auth, permission check.
 */
import type { RefusalName } from "../../../../core/index.ts";
import type { Identity } from "../../../../core/store-only.ts";
import { type KvState, keysOfLease } from "../../../../scenarios/history/etcd-model/kv.ts";
import {
  type Access,
  intervalOf,
  isCovered,
  type KeyInterval,
  type RequiredRight,
  requiredRights,
} from "../../../../scenarios/history/etcd-model/rights.ts";
import type { KvOperation } from "../../../../scenarios/history/history.ts";
import type { Command, KeyRead, Query } from "../operations.ts";
import { hasRole, type UsersState } from "./users.ts";

type State = { readonly auth: UsersState; readonly kv: KvState };
type Call = Command | KeyRead | Query;

/** A list, even an empty one, also requires an existing user whose identity is up to date. */
type Requirement = "nothing" | "root" | readonly RequiredRight[];

export function refusalOfAccess(state: State, caller: Identity, call: Call): RefusalName | undefined {
  const { auth } = state;
  if (!auth.enabled || caller.type === "member") return undefined;
  const required = requirementOf(state, caller.type === "user" ? caller.name : "", call);
  if (required === "nothing") return undefined;
  if (caller.type === "anonymous") return "userEmpty";
  const roles = auth.users.get(caller.name)?.roles;
  if (required !== "root" && caller.authRevision < auth.revision) return "authOldRevision";
  if (roles === undefined) return required === "root" ? "userNotFound" : "permissionDenied";
  if (roles.includes("root")) return undefined;
  if (required === "root") return "permissionDenied";
  return required.every((need) => hasRight(auth, caller.name, need)) ? undefined : "permissionDenied";
}

export function hasRight({ users, roles }: UsersState, user: string, need: RequiredRight): boolean {
  const granted: KeyInterval[] = [];
  for (const role of users.get(user)?.roles ?? []) {
    if (role === "root") return true;
    for (const grant of roles.get(role) ?? [])
      if (grant.right === need.bit || grant.right === "readWrite") granted.push(intervalOf(grant));
  }
  return isCovered(need, granted);
}

/** @param user empty for an anonymous caller */
function requirementOf({ auth, kv }: State, user: string, call: Call): Requirement {
  const ofLease = (bit: Access, lease: string | undefined): RequiredRight[] =>
    lease === undefined ? [] : keysOfLease(kv, lease).map((key) => ({ bit, ...intervalOf({ key }) }));
  switch (call.op) {
    case "range":
    case "put":
    case "deleteRange":
    case "txn": {
      const rights = [...requiredRights(call)];
      for (const lease of new Set(leasesOf(call))) rights.push(...ofLease("write", lease));
      return rights.length === 0 && user === "" ? "nothing" : rights;
    }
    case "filteredRange":
      return requiredRights(call.range);
    case "leaseGrant":
      return [];
    case "leaseRevoke":
    case "leaseKeepAlive":
      return ofLease("write", call.lease);
    case "leaseTimeToLive":
      return call.keys === true ? ofLease("read", call.lease) : [];
    case "login":
      return "nothing";
    case "userGet":
      return call.user === user ? "nothing" : "root";
    case "roleGet":
      return hasRole(auth, user, call.role) ? "nothing" : "root";
    case "look":
      if (call.at === "auth") return "nothing";
      if (call.at === "leases") return kv.leases.flatMap((lease) => ofLease("read", lease));
      return call.at === "users" || call.at === "roles" ? "root" : [];
    default:
      // All other calls manage the cluster.
      return "root";
  }
}

/** The leases to which either branch attaches keys. */
function leasesOf(operation: KvOperation): (string | undefined)[] {
  if (operation.op === "txn") return [...operation.success, ...operation.failure].flatMap(leasesOf);
  return operation.op === "put" ? [operation.lease] : [];
}
