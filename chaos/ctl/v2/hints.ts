/*
 * Translates a command line for an older etcdctl into today's, with the typed values.
 */
import { parseArgs } from "node:util";
import { type Command, CommanderError } from "commander";
import { newCommand } from "../../../reports/host/command.ts";
import { keyEquivalent, shellLine } from "../../member/v2/equivalents.ts";
import { KeyError } from "../../member/v2/errors.ts";
import { keyRequestOf } from "../../member/v2/key-request.ts";
import { reservedPrefix } from "../../member/v2/nodes.ts";
import { normalizeArguments } from "../etcdctl/arguments.ts";
import { CtlError } from "../failure.ts";
import { addKeyVerbs, type KeyCommand } from "./key-verbs.ts";

const renamedFlags = new Map(
  Object.entries({
    ...{ "-C": "--endpoints", "--peers": "--endpoints", "--endpoint": "--endpoints", "-D": "--discovery-srv" },
    ...{ "--ca-file": "--cacert", "--cert-file": "--cert", "--key-file": "--key" },
    ...{ "-u": "--user", "--username": "--user", "-o": "--write-out", "--output": "--write-out" },
    ...{ "--timeout": "--dial-timeout", "--total-timeout": "--command-timeout" },
  }),
);

/** The old client also accepts long flags with one dash, such as -ttl. */
export function withTwoDashes(argv: readonly string[]): readonly string[] {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const isLong = (word: string): boolean => /^-(?!w(json|table|fields|simple)$)(rw|[a-z][a-z3-]{2,})(=|$)/.test(word);
  return argv.map((word, position) => (position < end && isLong(word) ? `-${word}` : word));
}

/** Separates the global flags, under today's names, from the other words. Passwords are left out: logs keep hints. */
export function splitCommandLine(today: Command, argv: readonly string[]) {
  const flags: string[] = [];
  const words: string[] = [];
  let hasOldFlags = false;
  const rest = [...withTwoDashes(argv)];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [typed = "", attached] = word.split(/=(.*)/s);
    const name = renamedFlags.get(typed) ?? typed;
    const option = today.options.find(({ long, short }) => name === long || name === short);
    hasOldFlags ||= name !== typed || name === "--no-sync";
    if (word === "--") words.push(word, ...rest.splice(0));
    else if (option === undefined) words.push(...(name === "--no-sync" ? [] : [word]));
    else if (!option.required || option.flags.endsWith("<bool>")) flags.push(word);
    else flags.push(...todaysFlag(option.long ?? name, attached ?? rest.shift() ?? ""));
  }
  return { flags, words, hasOldFlags };
}

function todaysFlag(name: string, value: string): readonly string[] {
  if (name === "--password" || name === "--auth-jwt-token") return [];
  if (name === "--user") return [`${name}=${value.split(":")[0]}`];
  return [`${name}=${name === "--write-out" && value === "extended" ? "fields" : value}`];
}

/** @returns undefined if the command line is not one of an older release */
export function todaysCommand(today: Command, argv: readonly string[]): string | undefined {
  const { flags, words, hasOldFlags } = splitCommandLine(today, argv);
  const etcdctl = shellLine(["etcdctl", ...flags]);
  const isOffline = /^(snapshot (status|restore)\b|defrag .*--data-dir|migrate .*--target-version)/.test(
    words.join(" "),
  );
  if (isOffline) return shellLine(["etcdutl", ...words, ...flags.filter((flag) => flag.startsWith("--write-out"))]);
  const line =
    keyLine(etcdctl, words) ??
    otherCommands(words)
      ?.map((each) => `${etcdctl} ${shellLine(each)}`)
      .join(" && ");
  const unchanged = `${etcdctl} ${shellLine(words)}`;
  return (line ?? unchanged) !== unchanged || hasOldFlags ? (line ?? unchanged) : undefined;
}

function keyLine(etcdctl: string, words: readonly string[]): string | undefined {
  const program = newCommand("etcdctl").configureOutput({ writeOut: () => {}, writeErr: () => {} });
  let line: string | undefined;
  addKeyVerbs(program, (command) => {
    line = lineOfKeyCommand(etcdctl, command);
  });
  if (!program.commands.some((command) => command.name() === words[0])) return undefined;
  try {
    program.parse(normalizeArguments(program, words).argv, { from: "user" });
    return line;
  } catch (error) {
    if (!(error instanceof CommanderError || error instanceof KeyError || error instanceof CtlError)) throw error;
    // The old client would refuse this line too. Only `get` and `watch` may be meant for today's.
    return words[0] === "get" || words[0] === "watch" ? undefined : `ETCDCTL_API=2 etcdctl ${words[0]} --help`;
  }
}

function lineOfKeyCommand(etcdctl: string, { verb, method, key, form, lacksValue, program }: KeyCommand): string {
  const parsed = keyRequestOf(method, key, form);
  // API v3 does not add a slash in front of a key.
  const path = key.startsWith("/") ? parsed.path : parsed.path.slice(1);
  if (verb === "ls") return `${keyEquivalent({ ...parsed, path, recursive: true }, etcdctl)} --keys-only`;
  const line = keyEquivalent({ ...parsed, path, value: lacksValue ? "VALUE" : parsed.value }, etcdctl);
  return program.length > 0 ? `${line} -- ${shellLine(program)}` : line;
}

function otherCommands(words: readonly string[]): readonly (readonly string[])[] | undefined {
  const text = { type: "string" } as const;
  const options = { "backup-dir": text, roles: text, path: text };
  const { values, positionals } = parseArgs({ args: [...words], options, strict: false });
  const [group = "", verb = "", name = "NAME", urls] = positionals;
  if (words[0] === "--version" || words[0] === "-v") return [["version"]];
  if (group === "cluster-health") return [["endpoint", "health", "--cluster"]];
  if (group === "backup")
    return [["snapshot", "save", `${String(values["backup-dir"] ?? "backup").replace(/\/$/, "")}.db`]];
  // Both copied keys between the stores of old releases. Keys of API v2 are v3 keys already.
  if (group === "migrate" || group === "import") return [["get", "--prefix", `${reservedPrefix}/`]];
  if (group === "member" && (verb === "add" || verb === "update") && urls !== undefined && words.length === 4) {
    return [[group, verb, name, `--peer-urls=${urls}`]];
  }
  if ((group === "user" || group === "role") && verb === "remove") return [[group, "delete", name]];
  if (verb !== "grant" && verb !== "revoke") return undefined;
  const { roles, path } = values;
  if (group === "user" && typeof roles === "string")
    return roles.split(",").map((role) => [group, `${verb}-role`, name, role]);
  if (group !== "role" || typeof path !== "string") return undefined;
  const isForV2 = process.env["ETCDCTL_API"] === "2";
  const key = `${isForV2 ? reservedPrefix : ""}${path.replace(/\*$/, "")}`;
  const reads = "read" in values;
  // A write of API v2 also reads its key.
  const type = "write" in values ? (reads || isForV2 ? "readwrite" : "write") : reads ? "read" : "readwrite";
  const prefix = path.endsWith("*") ? ["--prefix"] : [];
  // A node of API v2 has one key as a file and another as a directory.
  const keys = isForV2 && prefix.length === 0 ? [key, `${key}/`] : [key];
  return keys.map((each) => [group, `${verb}-permission`, name, ...(verb === "grant" ? [type] : []), each, ...prefix]);
}
