/*
 * Users, roles and leases: the replicated state that is not in keys. Every kind of change must reach every member, and
 * survive the crashes, snapshots and defragmentations that follow it.
 */
import { Permission_Type as Right } from "../../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, Lease } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf, someOf } from "../../../scenarios/random-values.ts";
import type { MemberApi } from "./member-api.ts";
import { bytesOf, catchUp, type Exercise, expectEqual, type Story, textOf, unless } from "./story.ts";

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

/** As the members store a password that a client has hashed. */
export const hashedPasswordOf = async (password: string): Promise<string> =>
  Buffer.from(await (await import("@node-rs/bcrypt")).hash(password, 4)).toString("base64");

/** The permissions of a role as sorted texts; undefined if it does not exist. */
export async function permissionsOf(member: MemberApi, role: string): Promise<string[] | undefined> {
  const found = await unless(/role name not found/, member.call(Auth.method.roleGet, { role }));
  return found?.perm.map(({ permType, key, rangeEnd }) => `${textOf(key)} ${textOf(rangeEnd)} ${permType}`).sort();
}

/** The roles of a user; undefined if it does not exist. */
export const rolesOf = async (member: MemberApi, name: string): Promise<string[] | undefined> =>
  (await unless(/user name not found/, member.call(Auth.method.userGet, { name })))?.roles;

/** One user and two roles. A missing name does not exist. */
interface Accounts {
  readonly user: string;
  held: Set<string> | undefined;
  readonly roles: Map<string, Map<Range, number>>;
}

async function accounts(story: Story): Promise<void> {
  const names = [`${story.name}-b`, `${story.name}-a`] as const;
  const state: Accounts = { user: story.name, held: undefined, roles: new Map() };
  const verify = async (member: MemberApi): Promise<void> => {
    await catchUp(member);
    const held = state.held && [...state.held].sort();
    expectEqual(
      "user-differs",
      `the roles of ${state.user} at ${member.name}`,
      await rolesOf(member, state.user),
      held,
    );
    for (const role of names) {
      const granted = state.roles.get(role);
      const expected = granted && [...granted].map(([range, type]) => `${range.join(" ")} ${type}`).sort();
      expectEqual(
        "role-differs",
        `the permissions of ${role} at ${member.name}`,
        await permissionsOf(member, role),
        expected,
      );
    }
  };
  for (let steps = story.upTo(16, 2); steps > 0; steps--) {
    await (story.chance(45) ? changeUser : changeRole)(story, state, oneOf(story.random, names));
    if (story.chance(15)) await story.read(verify);
  }
  await story.keep(verify);
}

async function changeUser(story: Story, state: Accounts, role: string): Promise<void> {
  const { user: name, held } = state;
  if (held === undefined) {
    const secret = story.chance(50) ? { password: "first" } : { hashedPassword: await hashedPasswordOf("first") };
    await story.write(Auth.method.userAdd, { name, ...secret, options: { noPassword: false } });
    state.held = new Set();
  } else if (story.chance(20)) {
    await story.write(Auth.method.userDelete, { name });
    state.held = undefined;
  } else if (held.has(role) && story.chance(70)) {
    await story.write(Auth.method.userRevokeRole, { name, role });
    held.delete(role);
  } else if (state.roles.has(role)) {
    await story.write(Auth.method.userGrantRole, { user: name, role });
    held.add(role);
  } else
    await story.write(Auth.method.userChangePassword, {
      name,
      password: "second",
      hashedPassword: await hashedPasswordOf("second"),
    });
}

async function changeRole(story: Story, { roles, held }: Accounts, role: string): Promise<void> {
  const granted = roles.get(role);
  const [present] = someOf(story.random, [...(granted?.keys() ?? [])], 1);
  if (granted === undefined) {
    await story.write(Auth.method.roleAdd, { name: role });
    roles.set(role, new Map());
  } else if (story.chance(20)) {
    await story.write(Auth.method.roleDelete, { role });
    roles.delete(role);
    held?.delete(role);
  } else if (present !== undefined && story.chance(40)) {
    await story.write(Auth.method.roleRevokePermission, {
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
    await story.write(Auth.method.roleGrantPermission, { name: role, perm });
    granted.set(range, permType);
  }
}

/** A lease without keys changes no revision, so only the list of leases shows it. */
async function emptyLease(story: Story): Promise<void> {
  // A retry repeats the random choices but has another name, so it asks for another id.
  const chosen = story.chance(50)
    ? 0n
    : oneOf(story.random, [1n, -1n]) * (2n ** 61n + BigInt(story.random.fork(story.name).nextUint32()));
  const { ID } = await story.write(Lease.method.leaseGrant, { ID: chosen, TTL: lastingTtl });
  if (chosen !== 0n) expectEqual("lease-differs", "the id of a granted lease", ID, chosen);
  const isRevoked = story.chance(50);
  if (isRevoked) {
    // Long enough that members commit the grant by itself.
    if (!story.stage.isCalm) await story.pause(story.upTo(1_000));
    await story.write(Lease.method.leaseRevoke, { ID });
  }
  await story.keep(async (member) => {
    await catchUp(member);
    const { leases } = await member.call(Lease.method.leaseLeases, {});
    expectEqual(
      "lease-differs",
      `whether ${member.name} lists lease ${ID}`,
      leases.some((lease) => lease.ID === ID),
      !isRevoked,
    );
  });
}

export const records: Exercise = async (story) => {
  await emptyLease(story);
  await accounts(story);
};
