/*
 * The ids and the capabilities of a thread, and what they permit. They exist only in the simulator: each real process
 * belongs to the user of Faultline. Source: credentials(7) and capabilities(7).
 */
import type { ContainerUser } from "../../../scenarios/targets/folder/container.ts";

/** The id of the user and of the group on a machine without an image. */
export const guestUser = 1_000;

/** Of a user, or of a group. */
export type Ids = Readonly<Record<"real" | "effective" | "saved" | "file", number>>;

/** Each set has one bit for each capability. */
type Capabilities = Readonly<Record<"effective" | "permitted" | "inheritable" | "bounding" | "ambient", bigint>>;

/** A change replaces the whole value. */
export interface Credentials extends Capabilities {
  readonly user: Ids;
  readonly group: Ids;
  readonly groups: readonly number[];
  /** Bits of `secureBit`. The bit above each of them locks it. */
  readonly secureBits: number;
  readonly hasNoNewPrivileges: boolean;
  /** Its machine records no owners, so it owns everything there, and the setuid and setgid bits have no effect. */
  readonly isOnlyUser: boolean;
}

/** A file, or an object of System V. An absent id is that of `guestUser`. */
export interface Owned {
  readonly owner?: number | undefined;
  readonly group?: number | undefined;
  readonly permissions: number;
}

/** The bits of a mode that concern the ids. */
export const modeBit = { setUser: 0o4000, setGroup: 0o2000, sticky: 0o1000, groupExecutes: 0o10 } as const;
/** As for PR_SET_SECUREBITS. */
export const secureBit = { noRoot: 1, noFixUp: 4, keepsCapabilities: 16, noAmbientRaise: 64 } as const;
/** CAP_LAST_CAP. */
export const lastCapability = 40;

/** The capabilities that have an effect. */
const capabilityBits = {
  chown: 1n << 0n,
  dacOverride: 1n << 1n,
  fowner: 1n << 3n,
  fsetid: 1n << 4n,
  kill: 1n << 5n,
  setgid: 1n << 6n,
  setuid: 1n << 7n,
  setpcap: 1n << 8n,
  sysChroot: 1n << 18n,
};
/** The set of all that Linux knows. */
export const allCapabilities = (2n << BigInt(lastCapability)) - 1n;
const dockerCapabilities = 0xa804_25fbn;
/** These follow the user's id for files. */
const fileCapabilities = 0x1_0800_021fn;

/** All four are equal. */
export const idsOf = (id: number): Ids => ({ real: id, effective: id, saved: id, file: id });

/** Of all threads of a machine without an image. */
export const guestCredentials: Credentials = {
  user: idsOf(guestUser),
  group: idsOf(guestUser),
  groups: [],
  effective: 0n,
  permitted: 0n,
  inheritable: 0n,
  bounding: allCapabilities,
  ambient: 0n,
  secureBits: 0,
  hasNoNewPrivileges: false,
  isOnlyUser: true,
};

/** With Docker's default capabilities, which only root can use. */
export const credentialsOf = ({ uid, gid, groups }: Pick<ContainerUser, "uid" | "gid" | "groups">): Credentials => ({
  ...guestCredentials,
  user: idsOf(uid),
  group: idsOf(gid),
  groups: groups.toSorted((a, b) => a - b),
  ...(uid === 0 && { effective: dockerCapabilities, permitted: dockerCapabilities }),
  bounding: dockerCapabilities,
  isOnlyUser: false,
});

/** Whether that capability is effective. */
export const can = ({ effective }: Credentials, name: keyof typeof capabilityBits): boolean =>
  (effective & capabilityBits[name]) !== 0n;

/** Whether it is the real, the effective or the saved id. */
export const isAmong = ({ real, effective, saved }: Ids, id: number): boolean => [real, effective, saved].includes(id);

/** Whether a thread may claim that id. */
export const mayBecome = (who: Credentials, kind: "user" | "group", id: number): boolean =>
  isAmong(who[kind], id) || can(who, kind === "user" ? "setuid" : "setgid");

/** Whether the permissions of that group apply. */
export const isInGroup = (who: Credentials, id = guestUser): boolean =>
  who.group.file === id || who.groups.includes(id);

/** Whether the permissions of the owner apply. */
export const owns = (who: Credentials, { owner = guestUser }: Owned): boolean =>
  who.isOnlyUser || who.user.file === owner;

/** Whether a thread may do what only the owner of a file may do, such as chmod(2). */
export const actsAsOwner = (who: Credentials, file: Owned): boolean => owns(who, file) || can(who, "fowner");

/** Whether the permissions alone grant these rights of access(2). */
export const modeGrants = (who: Credentials, object: Owned, wanted: number): boolean =>
  (wanted & ~(object.permissions >> (owns(who, object) ? 6 : isInGroup(who, object.group) ? 3 : 0))) === 0;

/** Whether a thread has these rights of access(2). Even root runs only a file that some user may run. */
export const mayAccess = (who: Credentials, file: Owned & { readonly type: string }, wanted: number): boolean =>
  modeGrants(who, file, wanted) ||
  (can(who, "dacOverride") && (!(wanted & 1) || file.type === "directory" || (file.permissions & 0o111) !== 0));

/** Whether a file of that group can get the setgid bit from this thread. */
export const maySetGroupBit = (who: Credentials, group: number | undefined): boolean =>
  who.isOnlyUser || isInGroup(who, group) || can(who, "fsetid");

/** As for kill(2). */
export const maySignal = (who: Credentials, { real, saved }: Ids): boolean =>
  can(who, "kill") || [who.user.real, who.user.effective].some((id) => id === real || id === saved);

/** Returns the credentials with which access(2) checks. */
export const asRealUser = (who: Credentials): Credentials => ({
  ...who,
  user: { ...who.user, file: who.user.real },
  group: { ...who.group, file: who.group.real },
  ...(!(who.secureBits & secureBit.noFixUp) && { effective: who.user.real === 0 ? who.permitted : 0n }),
});

/** Changes the user's ids. The capabilities follow the changes from and to root. */
export function withUser(old: Credentials, user: Ids): Credentials {
  if (old.secureBits & secureBit.noFixUp) return { ...old, user };
  const leavesRoot = isAmong(old.user, 0) && !isAmong(user, 0);
  const permitted = leavesRoot && !(old.secureBits & secureBit.keepsCapabilities) ? 0n : old.permitted;
  let { effective } = old;
  if ((old.user.effective === 0) !== (user.effective === 0)) effective = user.effective === 0 ? permitted : 0n;
  else if ((old.user.file === 0) !== (user.file === 0))
    effective = user.file === 0 ? effective | fileCapabilities : effective & ~fileCapabilities;
  return { ...old, user, permitted, effective: effective & permitted, ambient: leavesRoot ? 0n : old.ambient };
}

/** AT_SECURE: the C library must not trust the variables of a program that starts like this. */
export const isSecure = ({ user, group }: Credentials): boolean =>
  user.effective !== user.real || group.effective !== group.real;

/** Returns the credentials with which that program starts. No file has capabilities of its own. */
export function afterExec(old: Credentials, program: Owned): Credentials {
  if (old.isOnlyUser) return old;
  const idsAfter = ({ real, effective }: Ids, bits: number, ofFile = guestUser): Ids => ({
    ...idsOf(!old.hasNoNewPrivileges && (program.permissions & bits) === bits ? ofFile : effective),
    real,
  });
  const user = idsAfter(old.user, modeBit.setUser, program.owner);
  const group = idsAfter(old.group, modeBit.setGroup | modeBit.groupExecutes, program.group);
  const next = { ...old, user, group, secureBits: old.secureBits & ~secureBit.keepsCapabilities };
  const ambient = isSecure(next) ? 0n : old.ambient;
  const ofRoot = isAmong(user, 0) && !(old.secureBits & secureBit.noRoot) ? old.bounding | old.inheritable : 0n;
  const permitted = (old.hasNoNewPrivileges ? ofRoot & old.permitted : ofRoot) | ambient;
  return { ...next, ambient, permitted, effective: user.effective === 0 ? permitted : ambient };
}
