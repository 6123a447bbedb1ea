/*
 * Turns a description of users into the requests that create them and enable authentication.
 */
import type { AuthRequest } from "../../core/index.ts";
import type { User, Users } from "../../scenarios/targets/client/users.ts";
import { rangeOf } from "../ctl/etcdctl/operands.ts";
import { OptionError, refuseUnknownOptions } from "./cluster-error.ts";

export type { User, Users };

const permissionTypes = ["read", "write", "readWrite"] as const;

/** @throws OptionError */
export function checkUsers(users: Users): void {
  if (users.root === undefined) {
    throw new OptionError('users has no root, which etcd needs for authentication; add root: { password: "…" }');
  }
  for (const [name, user] of Object.entries(users)) {
    refuseUnknownOptions(`users.${name}`, user, ["password", ...permissionTypes]);
    if (!user.password) throw new OptionError(`users.${name} has no password; add one`);
    const wrong = permissionTypes.find((type) => !Array.isArray(user[type] ?? []));
    if (wrong !== undefined) throw new OptionError(`users.${name}.${wrong} must be a list of key prefixes`);
  }
}

export function requestsFor(users: Users): readonly AuthRequest[] {
  const requests = Object.entries(users).flatMap(([name, user]): AuthRequest[] => [
    { type: "userAdd", name, password: user.password, noPassword: false },
    { type: "roleAdd", role: name },
    { type: "userGrantRole", name, role: name },
    ...grantsOf(name, user),
  ]);
  return [...requests, { type: "authEnable" }];
}

/** A second grant for the same range replaces the first, so each prefix gets one. */
function grantsOf(role: string, { read = [], write = [], readWrite = [] }: User): AuthRequest[] {
  const readable = [...read, ...readWrite];
  const writable = [...write, ...readWrite];
  return [...new Set([...readable, ...writable])].map((prefix) => {
    const type = !writable.includes(prefix) ? "read" : readable.includes(prefix) ? "readWrite" : "write";
    return { type: "roleGrantPermission", role, permission: { type, ...rangeOf(prefix, undefined, { prefix: true }) } };
  });
}
