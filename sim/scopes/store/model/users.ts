/*
 * Users, roles and the authentication switch as a sequential specification. scenarios/history/etcd-model/rights.ts answers for
 * changes that overlap in time; here the log orders them, so there is exactly one state.
 * Source: etcd v3 API, Auth, state and management calls.
 */
import { type RefusalName, unreachable, utf8Encode } from "../../../../core/index.ts";
import type { UserChange } from "../operations.ts";

export interface Grant {
  readonly right: "read" | "write" | "readWrite";
  readonly key: string;
  /** Empty for a single key. */
  readonly rangeEnd: string;
}

interface User {
  /** Empty for a user without a password. */
  readonly password: string;
  readonly roles: readonly string[];
}

export interface UsersState {
  readonly enabled: boolean;
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Grant[]>;
}

const nameBytesMax = 511;

export const noUsers: UsersState = { enabled: false, revision: 1, users: new Map(), roles: new Map() };

export const hasRole = ({ users }: UsersState, user: string, role: string): boolean =>
  users.get(user)?.roles.includes(role) === true;

export function applyUserChange(state: UsersState, change: UserChange): UsersState | RefusalName {
  const name = "user" in change ? change.user : "role" in change ? change.role : "";
  if (change.change.startsWith("add") && utf8Encode(name).length > nameBytesMax) return "requestTooLarge";
  if ("user" in change) return changeUser(state, change);
  if ("role" in change) return changeRole(state, change);
  if (change.change === "disable") return state.enabled ? revised(state, { enabled: false }) : state;
  if (!state.users.has("root")) return "rootUserNotExist";
  return hasRole(state, "root", "root") ? { ...state, enabled: true } : "rootRoleNotExist";
}

function changeUser(state: UsersState, change: Extract<UserChange, { user: string }>): UsersState | RefusalName {
  const user = state.users.get(change.user);
  const set = (next: User | undefined) => revised(state, { users: withEntry(state.users, change.user, next) });
  if (user === undefined) {
    if (change.change === "addUser") return set({ password: change.password, roles: [] });
    return change.change === "addUserWithoutPassword" ? set({ password: "", roles: [] }) : "userNotFound";
  }
  const isProtected = state.enabled && change.user === "root";
  switch (change.change) {
    case "addUser":
    case "addUserWithoutPassword":
      return "userAlreadyExist";
    case "deleteUser":
      return isProtected ? "invalidAuthMgmt" : set(undefined);
    case "changePassword":
      return set(user.password === "" ? user : { ...user, password: change.password });
    case "grantRole":
      if (change.role !== "root" && !state.roles.has(change.role)) return "roleNotFound";
      return user.roles.includes(change.role) ? state : set({ ...user, roles: [...user.roles, change.role] });
    case "revokeRole":
      if (isProtected && change.role === "root") return "invalidAuthMgmt";
      return user.roles.includes(change.role) ? set(withoutRole(user, change.role)) : "roleNotGranted";
    default:
      return unreachable(change);
  }
}

type RoleChange = Exclude<Extract<UserChange, { role: string }>, { user: string }>;

function changeRole(state: UsersState, change: RoleChange): UsersState | RefusalName {
  const grants = state.roles.get(change.role);
  const set = (next: Grant[] | undefined) => revised(state, { roles: withEntry(state.roles, change.role, next) });
  if (change.change === "addRole") return grants === undefined ? set([]) : "roleAlreadyExist";
  if (change.change === "deleteRole") {
    if (state.enabled && change.role === "root") return "invalidAuthMgmt";
    if (grants === undefined) return "roleNotFound";
    const users = new Map([...state.users].map(([name, user]) => [name, withoutRole(user, change.role)]));
    return { ...set(undefined), users };
  }
  const { key, rangeEnd = "" } = change;
  if (change.change === "grantRange" && (key === "" || isEmptyRange(change))) return "invalidAuthMgmt";
  if (grants === undefined) return "roleNotFound";
  const others = grants.filter((grant) => grant.key !== key || grant.rangeEnd !== rangeEnd);
  if (change.change === "grantRange") return set([...others, { right: change.right, key, rangeEnd }]);
  return others.length < grants.length ? set(others) : "permissionNotGranted";
}

/** True for a range that ends at or before its first key. */
export const isEmptyRange = ({ key, rangeEnd = "" }: { readonly key: string; readonly rangeEnd?: string }): boolean =>
  rangeEnd !== "" && rangeEnd !== "\0" && rangeEnd <= key;

const revised = (state: UsersState, changes: Partial<UsersState>): UsersState => ({
  ...state,
  ...changes,
  revision: state.revision + 1,
});

const withoutRole = (user: User, role: string): User => ({ ...user, roles: user.roles.filter((own) => own !== role) });

/** Returns a copy of the map with that entry; without it if the value is undefined. */
export function withEntry<Key, Value>(
  map: ReadonlyMap<Key, Value>,
  key: Key,
  value: Value | undefined,
): ReadonlyMap<Key, Value> {
  const copy = new Map(map);
  if (value === undefined) copy.delete(key);
  else copy.set(key, value);
  return copy;
}
