/*
 * Users, roles and leases: the replicated state that is not in keys. Every kind of change must reach every member, and
 * survive the crashes, snapshots and defragmentations that follow it.
 */
import { base64Encode } from "../../../../core/wire/any-message.ts";
import { Permission_Type as Right } from "../../../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, Lease } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf, someOf } from "../../../random-values.ts";
import type { Work } from "../../../run/work.ts";
import type { MemberApi } from "./story/member-api.ts";
import { asTexts, bytesOf, catchUp, type Exercise, expectEqual, type Story, textOf, unless } from "./story/story.ts";

/** No run lasts this long. */
export const lastingTtl = 3_000n;

type Range = readonly [key: string, rangeEnd: string];
/** Ranges with the same start, with the same end, with one key, and without an end. */
const ranges: readonly [Range, ...Range[]] = [
  ["a", ""],
  ["a", "c"],
  ["a", "e"],
  ["b", "e"],
  ["\xff\x01", "\0"],
];

/** As the members store the passwords "first" and "second" that a client has hashed with bcrypt. */
export const hashedPasswords = {
  first: base64Encode(bytesOf("$2b$04$aEG2ry.ZkKMGuCzzwfIH8O2EvHMxVHZMwLZ32XHj6Epk11ZhVN7Gu")),
  second: base64Encode(bytesOf("$2b$04$ejUN44orTzz1ECMt4W5.v.MV/1gxeZk8anLdf84qww1f1BEzUx/2i")),
};

/** The permissions of a role as sorted texts; undefined if it does not exist. */
export function* permissionsOf(member: MemberApi, role: string): Work<string[] | undefined> {
  const found = yield* unless(/role name not found/, member.call(Auth.method.roleGet, { role }));
  return found?.perm
    .map(({ permType, key, rangeEnd }) => `${textOf(key)} ${textOf(rangeEnd)} ${permType}`)
    .toSorted(asTexts);
}

/** The roles of a user; undefined if it does not exist. */
export function* rolesOf(member: MemberApi, name: string): Work<string[] | undefined> {
  return (yield* unless(/user name not found/, member.call(Auth.method.userGet, { name })))?.roles;
}

/** One user and two roles. A missing name does not exist. */
interface Accounts {
  readonly user: string;
  held: Set<string> | undefined;
  readonly roles: Map<string, Map<Range, number>>;
}

function* accounts(story: Story): Work {
  const names = [`${story.name}-b`, `${story.name}-a`] as const;
  const state: Accounts = { user: story.name, held: undefined, roles: new Map() };
  const verify = function* (member: MemberApi): Work {
    yield* catchUp(member);
    const held = state.held && [...state.held].toSorted(asTexts);
    expectEqual(
      "user-differs",
      `the roles of ${state.user} at ${member.name}`,
      yield* rolesOf(member, state.user),
      held,
    );
    for (const role of names) {
      const granted = state.roles.get(role);
      const expected = granted && [...granted].map(([range, type]) => `${range.join(" ")} ${type}`).toSorted(asTexts);
      expectEqual(
        "role-differs",
        `the permissions of ${role} at ${member.name}`,
        yield* permissionsOf(member, role),
        expected,
      );
    }
  };
  for (let steps = story.upTo(16, 2); steps > 0; steps--) {
    yield* (story.chance(45) ? changeUser : changeRole)(story, state, oneOf(story.random, names));
    if (story.chance(15)) yield* story.read(verify);
  }
  yield* story.keep(verify);
}

function* changeUser(story: Story, state: Accounts, role: string): Work {
  const { user: name, held } = state;
  if (held === undefined) {
    const secret = story.chance(50) ? { password: "first" } : { hashedPassword: hashedPasswords.first };
    yield* story.write(Auth.method.userAdd, { name, ...secret, options: { noPassword: false } });
    state.held = new Set();
  } else if (story.chance(20)) {
    yield* story.write(Auth.method.userDelete, { name });
    state.held = undefined;
  } else if (held.has(role) && story.chance(70)) {
    yield* story.write(Auth.method.userRevokeRole, { name, role });
    held.delete(role);
  } else if (state.roles.has(role)) {
    yield* story.write(Auth.method.userGrantRole, { user: name, role });
    held.add(role);
  } else
    yield* story.write(Auth.method.userChangePassword, {
      name,
      password: "second",
      hashedPassword: hashedPasswords.second,
    });
}

function* changeRole(story: Story, { roles, held }: Accounts, role: string): Work {
  const granted = roles.get(role);
  const [present] = someOf(story.random, [...(granted?.keys() ?? [])], 1);
  if (granted === undefined) {
    yield* story.write(Auth.method.roleAdd, { name: role });
    roles.set(role, new Map());
  } else if (story.chance(20)) {
    yield* story.write(Auth.method.roleDelete, { role });
    roles.delete(role);
    held?.delete(role);
  } else if (present !== undefined && story.chance(40)) {
    yield* story.write(Auth.method.roleRevokePermission, {
      role,
      key: bytesOf(present[0]),
      rangeEnd: bytesOf(present[1]),
    });
    granted.delete(present);
  } else {
    const range = oneOf(story.random, ranges);
    // etcd replaces only the first permission of a key, and otherwise adds a second one for the same range.
    if (granted.has(range) && range[0] === "a") return;
    const permType = oneOf(story.random, [Right.READ, Right.WRITE, Right.READWRITE]);
    const perm = { permType, key: bytesOf(range[0]), rangeEnd: bytesOf(range[1]) };
    yield* story.write(Auth.method.roleGrantPermission, { name: role, perm });
    granted.set(range, permType);
  }
}

/** A lease without keys changes no revision, so only the list of leases shows it. */
function* emptyLease(story: Story): Work {
  // A retry repeats the random choices but has another name, so it asks for another id.
  const chosen = story.chance(50)
    ? 0n
    : oneOf(story.random, [1n, -1n]) * (2n ** 61n + BigInt(story.random.fork(story.name).nextUint32()));
  const { ID } = yield* story.write(Lease.method.leaseGrant, { ID: chosen, TTL: lastingTtl });
  if (chosen !== 0n) expectEqual("lease-differs", "the id of a granted lease", ID, chosen);
  const isRevoked = story.chance(50);
  if (isRevoked) {
    // Long enough that members commit the grant by itself.
    if (!story.stage.isCalm) yield* story.pause(story.upTo(1_000));
    yield* story.write(Lease.method.leaseRevoke, { ID });
  }
  yield* story.keep(function* (member) {
    yield* catchUp(member);
    const { leases } = yield* member.call(Lease.method.leaseLeases, {});
    expectEqual(
      "lease-differs",
      `whether ${member.name} lists lease ${ID}`,
      leases.some((lease) => lease.ID === ID),
      !isRevoked,
    );
  });
}

export const records: Exercise = function* (story) {
  yield* emptyLease(story);
  yield* accounts(story);
};
