/*
 * The commands auth, user and role. Passwords come from a flag, from standard input, or from the terminal without echo.
 */

import { type Permission, Permission_Type as PermissionType } from "../../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, type AuthRoleGetResponse } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { badArguments, failureOf } from "../failure.ts";
import { rawText } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { readPassword } from "./input.ts";
import { afterPrefix, type RangeFlags, rangeOf } from "./operands.ts";
import { fieldLine, goQuote, headerFields, print, write } from "./print.ts";
import type { Answered, Session } from "./session.ts";

export function addAuthVerbs(program: CtlCommand): void {
  const auth = program.command("auth").description("enable or disable authentication");
  auth
    .command("enable")
    .description("enable authentication; grants the role root to the user root if it lacks it")
    .withSession(async (session) => {
      const answer = await session.call(Auth.method.authEnable, {}).catch(async (error: unknown) => {
        if (failureOf(error) !== "etcdserver: root user does not have root role") throw error;
        await ensureRootRole(session);
        return session.call(Auth.method.authEnable, {});
      });
      print(session, answer, { simple: () => "Authentication Enabled\n" });
    });
  auth
    .command("disable")
    .description("disable authentication")
    .withSession(async (session) => {
      const answer = await session.call(Auth.method.authDisable, {});
      print(session, answer, { simple: () => "Authentication Disabled\n" });
    });
  auth
    .command("status")
    .description("print whether authentication is enabled")
    .withSession(async (session) => {
      const answer = await session.call(Auth.method.authStatus, {});
      const { header, enabled, authRevision } = answer.message;
      print(session, answer, {
        simple: () => `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`,
        fields: () => headerFields(header) + fieldLine("Enabled", enabled) + fieldLine("AuthRevision", authRevision),
      });
    });
}

const quotedList = (names: readonly string[]): string => names.map((name) => ` ${goQuote(Buffer.from(name))}`).join("");

async function ensureRootRole(session: Session): Promise<void> {
  await session.call(Auth.method.roleAdd, { name: "root" }).catch((error: unknown) => {
    if (failureOf(error) !== "etcdserver: role name already exists") throw error;
  });
  await session.call(Auth.method.userGrantRole, { user: "root", role: "root" });
}

// ---- users -----------------------------------------------------------------------------------------------------

const interactiveOption = [
  "--interactive [boolean]",
  "ask for the password at the terminal; false: read it from standard input",
  "true",
] as const;

export function addUserVerbs(program: CtlCommand): void {
  const user = program.command("user").description("manage users");
  user
    .command("add")
    .description("add a user")
    .argument("<user>", "user name, or name:password")
    .option(...interactiveOption)
    .option("--new-user-password <password>", "password of the new user")
    .option("--no-password", "create a user without a password, who authenticates by certificate")
    .withSession(
      async (session, operand: string, flags: { interactive: string; newUserPassword?: string; password: boolean }) => {
        const colon = operand.indexOf(":");
        const name = colon < 0 ? operand : operand.slice(0, colon);
        const noPassword = flags.password === false;
        const password = noPassword
          ? ""
          : (flags.newUserPassword ??
            (colon < 0 ? await passwordOf(name, flags.interactive) : operand.slice(colon + 1)));
        if (name === "") throw badArguments("empty user name is not allowed");
        const answer = await session.call(Auth.method.userAdd, { name, password, options: { noPassword } });
        print(session, answer, { simple: () => `User ${name} created\n` });
      },
    );
  user
    .command("get")
    .description("print the roles of a user")
    .argument("<user>")
    .option("--detail", "also print the permissions of the roles")
    .withSession(async (session, name: string, { detail }: { readonly detail?: boolean }) => {
      const answer = await session.call(Auth.method.userGet, { name });
      const { header, roles } = answer.message;
      if (detail === true) {
        write(`User: ${name}\n`);
        for (const role of roles) {
          const found = await session.call(Auth.method.roleGet, { role });
          write("\n");
          printRole(session, role, found);
        }
        return;
      }
      print(session, answer, {
        simple: () => `User: ${name}\nRoles:${roles.map((role) => ` ${role}`).join("")}\n`,
        fields: () => headerFields(header) + roles.map((role) => fieldLine("Role", `"${role}"`)).join(""),
      });
    });
  user
    .command("list")
    .description("list all users")
    .withSession(async (session) => {
      const answer = await session.call(Auth.method.userList, {});
      print(session, answer, {
        simple: () => answer.message.users.map((name) => `${name}\n`).join(""),
        fields: () => `${headerFields(answer.message.header)}"Users" :${quotedList(answer.message.users)}\n`,
      });
    });
  user
    .command("delete")
    .description("delete a user")
    .argument("<user>")
    .withSession(async (session, name: string) => {
      const answer = await session.call(Auth.method.userDelete, { name });
      print(session, answer, { simple: () => `User ${name} deleted\n` });
    });
  user
    .command("passwd")
    .description("change the password of a user")
    .argument("<user>")
    .option(...interactiveOption)
    .withSession(async (session, name: string, { interactive }: { readonly interactive: string }) => {
      const answer = await session.call(Auth.method.userChangePassword, {
        name,
        password: await passwordOf(name, interactive),
      });
      print(session, answer, { simple: () => "Password updated\n" });
    });
  user
    .command("grant-role")
    .description("grant a role to a user")
    .argument("<user>")
    .argument("<role>")
    .withSession(async (session, name: string, role: string) => {
      const answer = await session.call(Auth.method.userGrantRole, { user: name, role });
      print(session, answer, { simple: () => `Role ${role} is granted to user ${name}\n` });
    });
  user
    .command("revoke-role")
    .description("revoke a role from a user")
    .argument("<user>")
    .argument("<role>")
    .withSession(async (session, name: string, role: string) => {
      const answer = await session.call(Auth.method.userRevokeRole, { name, role });
      print(session, answer, { simple: () => `Role ${role} is revoked from user ${name}\n` });
    });
}

/** Asks twice at a terminal, without echo. Otherwise reads one line of standard input. */
async function passwordOf(name: string, interactive: string): Promise<string> {
  if (interactive === "false" || process.stdin.isTTY !== true) return readPassword("");
  const password = await readPassword(`Password of ${name}: `);
  const again = await readPassword(`Type password of ${name} again for confirmation: `);
  if (password !== again) throw badArguments("given passwords are different");
  return password;
}

// ---- roles -----------------------------------------------------------------------------------------------------

const permissionTypes: { readonly [word: string]: PermissionType } = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
};

export function addRoleVerbs(program: CtlCommand): void {
  const role = program.command("role").description("manage roles and their permissions");
  role
    .command("add")
    .description("add a role")
    .argument("<role>")
    .withSession(async (session, name: string) => {
      const answer = await session.call(Auth.method.roleAdd, { name });
      print(session, answer, { simple: () => `Role ${name} created\n` });
    });
  role
    .command("delete")
    .description("delete a role")
    .argument("<role>")
    .withSession(async (session, name: string) => {
      const answer = await session.call(Auth.method.roleDelete, { role: name });
      print(session, answer, { simple: () => `Role ${name} deleted\n` });
    });
  role
    .command("get")
    .description("print the permissions of a role")
    .argument("<role>")
    .withSession(async (session, name: string) => {
      const answer = await session.call(Auth.method.roleGet, { role: name });
      printRole(session, name, answer);
    });
  role
    .command("list")
    .description("list all roles")
    .withSession(async (session) => {
      const answer = await session.call(Auth.method.roleList, {});
      print(session, answer, {
        simple: () => answer.message.roles.map((name) => `${name}\n`).join(""),
        fields: () => `${headerFields(answer.message.header)}"Roles" :${quotedList(answer.message.roles)}\n`,
      });
    });
  role
    .command("grant-permission")
    .description("grant a role a permission for a key or a range of keys")
    .argument("<role>")
    .argument("<permission>", "read, write or readwrite")
    .argument("<key>")
    .argument("[range-end]")
    .option("--prefix", "all keys with this prefix")
    .option("--from-key", "all keys greater than or equal to this one")
    .withSession(
      async (session, name: string, type: string, key: string, end: string | undefined, flags: RangeFlags) => {
        const permType = permissionTypes[type.toLowerCase()];
        if (permType === undefined)
          throw badArguments(`invalid permission type: ${type}; use read, write or readwrite`);
        const answer = await session.call(Auth.method.roleGrantPermission, {
          name,
          perm: { permType, ...rangeOf(key, end, flags) },
        });
        print(session, answer, { simple: () => `Role ${name} updated\n` });
      },
    );
  role
    .command("revoke-permission")
    .description("revoke all permissions of a role for exactly this key or range of keys")
    .argument("<role>")
    .argument("<key>")
    .argument("[range-end]")
    .option("--prefix", "all keys with this prefix")
    .option("--from-key", "all keys greater than or equal to this one")
    .withSession(async (session, name: string, key: string, end: string | undefined, flags: RangeFlags) => {
      const range = rangeOf(key, end, flags);
      const answer = await session.call(Auth.method.roleRevokePermission, { role: name, ...range });
      print(session, answer, {
        simple: () => `${revokedText(range.key, range.rangeEnd)} is revoked from role ${name}\n`,
      });
    });
}

const isOpen = (rangeEnd: Uint8Array): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;
const textOf = rawText;

function revokedText(key: Uint8Array, rangeEnd: Uint8Array): string {
  if (rangeEnd.length === 0) return `Permission of key ${textOf(key)}`;
  return `Permission of range [${textOf(key)}, ${isOpen(rangeEnd) ? "<open ended>" : `${textOf(rangeEnd)})`}`;
}

const typeName = (type: PermissionType): string =>
  Object.entries(PermissionType).find(([, number]) => number === type)?.[0] ?? String(type);

function printRole(session: Session, name: string, answer: Answered<typeof Auth.method.roleGet.output>): void {
  const { header, perm } = answer.message;
  print(session, answer, {
    simple: () => roleLines(name, answer.message),
    // etcdctl prints two spaces after "PermType".
    fields: () =>
      headerFields(header) +
      perm
        .map(
          ({ permType, key, rangeEnd }) =>
            fieldLine("PermType", ` ${typeName(permType)}`) +
            fieldLine("Key", goQuote(key)) +
            fieldLine("RangeEnd", goQuote(rangeEnd)),
        )
        .join(""),
  });
}

function roleLines(name: string, { perm }: AuthRoleGetResponse): string {
  const lines = (...types: PermissionType[]): string =>
    perm
      .filter(({ permType }) => types.includes(permType))
      .map((each) => `\t${permissionText(each)}\n`)
      .join("");
  return (
    `Role ${name}\n` +
    `KV Read:\n${lines(PermissionType.READ, PermissionType.READWRITE)}` +
    `KV Write:\n${lines(PermissionType.WRITE, PermissionType.READWRITE)}`
  );
}

function permissionText({ key, rangeEnd }: Permission): string {
  if (rangeEnd.length === 0) return textOf(key);
  if (isOpen(rangeEnd)) return `[${textOf(key)}, <open ended>`;
  const prefix = Buffer.compare(afterPrefix(key), rangeEnd) === 0 ? ` (prefix ${textOf(key)})` : "";
  return `[${textOf(key)}, ${textOf(rangeEnd)})${prefix}`;
}
