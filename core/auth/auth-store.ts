/*
 * Users, roles and the authentication switch: the replicated state in buckets `auth`, `authUsers` and `authRoles`. Also
 * holds this member's tokens, which are not replicated but depend on that state. Changes only while an entry is
 * applied.
 *
 * The rights of a user are derived from users and roles alone. Every change discards them, and the next check derives
 * them again. So a member that has restarted decides like the others.
 * Source: etcd v3 API, Auth, state and management calls.
 */

import { assert, unreachable } from "../assert.ts";
import { bytesOfCount, readCount } from "../bytes/byte-io.ts";
import { compareBytes, emptyBytes, utf8Encode } from "../bytes/bytes.ts";
import { crc32c } from "../bytes/crc32c.ts";
import { authBounds, type MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import type { Backend, Bucket } from "../ports.ts";
import type { AuthAnswer, KeyRange, Permission } from "../request.ts";
import type { AuthChange } from "./change.ts";
import { decodeRole, decodeUser, encodeRole, encodeUser, passwordStampOf, type Role, type User } from "./record.ts";
import { allRights, type Interval, intervalOf, Rights, type UserRights } from "./rights.ts";
import { TokenTable } from "./token-table.ts";

/**
 * Name of the special user and role. The role has all permissions. The user must have it before authentication can be
 * enabled.
 */
const rootName = "root";
const enabledKey = utf8Encode("authEnabled");
const revisionKey = utf8Encode("authRevision");
const openEnd = Uint8Array.of(0);

type Outcome =
  { readonly ok: true; readonly answer: AuthAnswer } | { readonly ok: false; readonly refusal: RefusalName };

export class AuthStore {
  readonly tokens: TokenTable;
  readonly #backend: Backend;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();
  /** Cache of derived rights. Filled on demand, cleared by every change. */
  readonly #rights = new Map<string, UserRights>();
  #enabled = false;
  #revision = 1;

  /** Empty until {@link reload}. */
  constructor(backend: Backend, config: Pick<MemberConfig, "tokenTtlSeconds" | "tokensMax">) {
    this.#backend = backend;
    this.tokens = new TokenTable({ ttlSeconds: config.tokenTtlSeconds, max: config.tokensMax });
  }

  /** Replaces the state by that of the backend. Drops all tokens, because their users may no longer exist. */
  reload(): void {
    reached("auth/tokens-dropped-by-snapshot", this.tokens.count > 0);
    this.tokens.clear();
    this.#rights.clear();
    this.#users.clear();
    this.#roles.clear();
    this.#enabled = this.#backend.get("auth", enabledKey)?.[0] === 1;
    reached("auth/loaded-enabled", this.#enabled);
    const revision = this.#backend.get("auth", revisionKey);
    this.#revision = revision === undefined ? 1 : readCount(revision, 0);
    const all = { from: openEnd, to: undefined };
    this.#backend.scan("authUsers", all, (_key, value) => {
      const user = decodeUser(value);
      this.#users.set(user.name, user);
      return true;
    });
    this.#backend.scan("authRoles", all, (_key, value) => {
      const role = decodeRole(value);
      this.#roles.set(role.name, role);
      return true;
    });
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  /** 1 in a new store. Every change except enabling authentication adds 1. */
  get revision(): number {
    return this.#revision;
  }

  /** Differs after each change. Unlike the revision, it also counts the enabling of authentication. */
  get version(): number {
    return 2 * this.#revision + Number(this.#enabled);
  }

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** In byte order. */
  get userNames(): readonly string[] {
    return [...this.#users.keys()].sort(compareNames);
  }

  get roleNames(): readonly string[] {
    return [...this.#roles.keys()].sort(compareNames);
  }

  /** For the role `root`, if it exists, returns one permission for all keys. */
  permissionsOf(role: string): readonly Permission[] | undefined {
    const known = this.#roles.get(role);
    if (known === undefined || role !== rootName) return known?.permissions;
    return [{ type: "readWrite", key: emptyBytes, rangeEnd: openEnd }];
  }

  isRoot(user: string): boolean {
    return this.#users.get(user)?.roles.includes(rootName) === true;
  }

  /** The rights of the user; undefined when the user does not exist. */
  rightsOf(user: string): UserRights | undefined {
    const derived = this.#rights.get(user);
    if (derived !== undefined) return derived;
    const known = this.#users.get(user);
    if (known === undefined) return undefined;
    const rights = known.roles.includes(rootName) ? allRights : this.#derive(known);
    this.#rights.set(user, rights);
    return rights;
  }

  /** Hash of the whole state, to compare members at the same applied index. */
  hash(): number {
    let hash = 0;
    for (const bucket of ["auth", "authRoles", "authUsers"] as const satisfies readonly Bucket[]) {
      this.#backend.scan(bucket, { from: openEnd, to: undefined }, (key, value) => {
        hash = crc32c(value, crc32c(key, hash));
        return true;
      });
    }
    return hash;
  }

  /** Applies one change. A refused change has no effect. `index` is that of its log entry. */
  apply(change: AuthChange, at: { readonly index: number; readonly nowMs: number }): Outcome {
    const refusal = this.#refusalOf(change);
    if (refusal !== undefined) return { ok: false, refusal };
    if (change.type === "authenticate") {
      const { name, tokenPrefix } = change;
      const token = tokenPrefix === "" ? "" : `${tokenPrefix}.${at.index}`;
      if (token !== "") this.tokens.assign(token, name, at.nowMs);
      const stamp = token === "" && { passwordStamp: passwordStampOf(this.#knownUser(name)) };
      return { ok: true, answer: { type: "authenticate", token, user: name, authRevision: this.#revision, ...stamp } };
    }
    if (this.#carryOut(change)) {
      this.#revision += 1;
      this.#backend.put("auth", revisionKey, bytesOfCount(this.#revision));
    }
    this.#rights.clear();
    return { ok: true, answer: { type: change.type } };
  }

  // ---- refusals ------------------------------------------------------------------------------------------------

  #refusalOf(change: AuthChange): RefusalName | undefined {
    switch (change.type) {
      case "authEnable":
        if (this.#enabled) return undefined;
        if (!this.#users.has(rootName)) return "rootUserNotExist";
        return this.isRoot(rootName) ? undefined : "rootRoleNotExist";
      case "authDisable":
        return undefined;
      case "authenticate":
        if (!this.#enabled) return "authNotEnabled";
        reached("auth/change-during-login", change.checkedRevision !== this.#revision);
        // The password may have changed since it was checked.
        if (change.checkedRevision !== this.#revision) return "authOldRevision";
        return this.#users.has(change.name) ? undefined : "authFailed";
      case "userAdd":
        if (change.name === "") return "userEmpty";
        if (utf8Encode(change.name).length > authBounds.newNameBytesMax) return "requestTooLarge";
        if (this.#users.has(change.name)) return "userAlreadyExist";
        return this.#users.size >= authBounds.usersMax ? "tooManyRequests" : undefined;
      case "userDelete":
        if (this.#enabled && change.name === rootName) return "invalidAuthMgmt";
        return this.#refusalOfUser(change.name);
      case "userChangePassword":
        return this.#refusalOfUser(change.name);
      case "userGrantRole":
        return this.#refusalOfUser(change.name) ?? this.#refusalOfRole(change.role, change.role === rootName);
      case "userRevokeRole":
        if (this.#enabled && change.name === rootName && change.role === rootName) return "invalidAuthMgmt";
        return (
          this.#refusalOfUser(change.name) ??
          (this.#users.get(change.name)?.roles.includes(change.role) === true ? undefined : "roleNotGranted")
        );
      case "roleAdd":
        if (change.role === "") return "roleEmpty";
        if (utf8Encode(change.role).length > authBounds.newNameBytesMax) return "requestTooLarge";
        if (this.#roles.has(change.role)) return "roleAlreadyExist";
        return this.#roles.size >= authBounds.rolesMax ? "tooManyRequests" : undefined;
      case "roleDelete":
        if (this.#enabled && change.role === rootName) return "invalidAuthMgmt";
        return this.#refusalOfRole(change.role, false);
      case "roleGrantPermission":
        if (change.permission === undefined) return "permissionNotGiven";
        if (!isValidRange(change.permission)) return "invalidAuthMgmt";
        if (this.#permissionsExcept(change.role, change.permission).length >= authBounds.permissionsMax) {
          return "tooManyRequests";
        }
        return this.#refusalOfRole(change.role, false);
      case "roleRevokePermission": {
        const role = this.#roles.get(change.role);
        if (role === undefined) return "roleNotFound";
        return role.permissions.some((other) => compareRanges(other, change) === 0)
          ? undefined
          : "permissionNotGranted";
      }
      default:
        return unreachable(change);
    }
  }

  #refusalOfUser(name: string): RefusalName | undefined {
    return this.#users.has(name) ? undefined : "userNotFound";
  }

  #refusalOfRole(name: string, mayBeMissing: boolean): RefusalName | undefined {
    return mayBeMissing || this.#roles.has(name) ? undefined : "roleNotFound";
  }

  // ---- changes -------------------------------------------------------------------------------------------------

  /** Returns true when the auth revision must increase. */
  #carryOut(change: Exclude<AuthChange, { readonly type: "authenticate" }>): boolean {
    switch (change.type) {
      case "authEnable":
        this.#setEnabled(true);
        return false;
      case "authDisable":
        if (!this.#enabled) return false;
        reached("auth/disabled");
        this.#setEnabled(false);
        this.tokens.clear();
        return true;
      case "userAdd":
        this.#storeUser({
          name: change.name,
          passwordHash: change.passwordHash,
          noPassword: change.noPassword,
          roles: [],
        });
        return true;
      case "userDelete":
        this.#users.delete(change.name);
        this.#backend.delete("authUsers", utf8Encode(change.name));
        this.tokens.dropUser(change.name);
        return true;
      case "userChangePassword": {
        const user = this.#knownUser(change.name);
        this.#storeUser({ ...user, passwordHash: user.noPassword ? "" : change.passwordHash });
        this.tokens.dropUser(change.name);
        return true;
      }
      case "userGrantRole": {
        const user = this.#knownUser(change.name);
        if (user.roles.includes(change.role)) return false;
        this.#storeUser({ ...user, roles: [...user.roles, change.role].sort(compareNames) });
        return true;
      }
      case "userRevokeRole":
        this.#takeRole(this.#knownUser(change.name), change.role);
        return true;
      case "roleAdd":
        this.#storeRole({ name: change.role, permissions: [] });
        return true;
      case "roleDelete":
        this.#roles.delete(change.role);
        this.#backend.delete("authRoles", utf8Encode(change.role));
        for (const name of this.userNames) {
          const user = this.#knownUser(name);
          reached("auth/granted-role-deleted", user.roles.includes(change.role));
          if (user.roles.includes(change.role)) this.#takeRole(user, change.role);
        }
        return true;
      case "roleGrantPermission": {
        const { permission } = change;
        assert(permission !== undefined, "a grant without permission is refused");
        const others = this.#permissionsExcept(change.role, permission);
        this.#storeRole({ name: change.role, permissions: [...others, permission].sort(compareRanges) });
        return true;
      }
      case "roleRevokePermission":
        reached("auth/permission-revoked", this.#enabled);
        this.#storeRole({ name: change.role, permissions: this.#permissionsExcept(change.role, change) });
        return true;
      default:
        return unreachable(change);
    }
  }

  #setEnabled(enabled: boolean): void {
    this.#enabled = enabled;
    this.#backend.put("auth", enabledKey, Uint8Array.of(enabled ? 1 : 0));
  }

  #knownUser(name: string): User {
    const user = this.#users.get(name);
    assert(user !== undefined, "a user that is changed was looked up before");
    return user;
  }

  #permissionsExcept(role: string, range: KeyRange): readonly Permission[] {
    const permissions = this.#roles.get(role)?.permissions ?? [];
    return permissions.filter((permission) => compareRanges(permission, range) !== 0);
  }

  #takeRole(user: User, role: string): void {
    this.#storeUser({ ...user, roles: user.roles.filter((other) => other !== role) });
  }

  #storeUser(user: User): void {
    const { name } = user;
    assert(name !== "", "a stored user has a name");
    this.#users.set(name, user);
    this.#backend.put("authUsers", utf8Encode(name), encodeUser(user));
  }

  #storeRole(role: Role): void {
    assert(role.name !== "", "a stored role has a name");
    this.#roles.set(role.name, role);
    this.#backend.put("authRoles", utf8Encode(role.name), encodeRole(role));
  }

  #derive(user: User): UserRights {
    const read: Interval[] = [];
    const write: Interval[] = [];
    for (const role of user.roles) {
      for (const permission of this.#roles.get(role)?.permissions ?? []) {
        if (permission.type !== "write") read.push(intervalOf(permission));
        if (permission.type !== "read") write.push(intervalOf(permission));
      }
    }
    return { read: new Rights(read), write: new Rights(write) };
  }
}

const compareNames = (a: string, b: string): number => compareBytes(utf8Encode(a), utf8Encode(b));

const compareRanges = (a: KeyRange, b: KeyRange): number =>
  compareBytes(a.key, b.key) || compareBytes(a.rangeEnd ?? emptyBytes, b.rangeEnd ?? emptyBytes);

/** The key must not be empty. The range end must be absent, one zero byte, or greater than the key. */
function isValidRange({ key, rangeEnd }: KeyRange): boolean {
  if (key.length === 0) return false;
  if (rangeEnd === undefined || rangeEnd.length === 0) return true;
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || compareBytes(rangeEnd, key) > 0;
}
