/*
 * The flags that all commands of etcdctl share, on the command line or as `ETCDCTL_` variables: endpoints, time limits,
 * user, output format and TLS.
 */
import { type Command, Option } from "commander";
import { endpointsOf } from "../../client/endpoints.ts";
import { Transport, TransportError } from "../../client/transport.ts";
import { durationMs } from "../../member/flags/durations.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { switchOf } from "./arguments.ts";
import { type Format, formats, type GlobalFlags } from "./session.ts";

export function addGlobalFlags(program: Command): void {
  const options = [
    new Option(
      "--endpoints <list>",
      "comma-separated host:port, http://host:port or https://host:port; the first one that answers is used",
    )
      .default(["127.0.0.1:2379"])
      .argParser(lists()),
    new Option("-w, --write-out <format>", `output format: ${formats.join(", ")}`)
      .default("simple")
      .argParser(formatOf),
    new Option("--hex <bool>", "print keys and values as hexadecimal bytes")
      .default(false)
      .argParser((text) => switchOf("--hex", text)),
    new Option("--command-timeout <duration>", "time limit of a command").default(5_000, "5s").argParser(timeMs),
    new Option("--dial-timeout <duration>", "time limit for connecting; counts towards --command-timeout")
      .default(2_000, "2s")
      .argParser(timeMs),
    new Option("--keepalive-time <duration>", "idle time of a connection before a keep-alive ping")
      .default(2_000, "2s")
      .argParser(timeMs),
    new Option("--keepalive-timeout <duration>", "time limit for the answer to a keep-alive ping")
      .default(6_000, "6s")
      .argParser(timeMs),
    new Option("--max-request-bytes <n>", "maximum size of a request in bytes; 0: 2 MiB")
      .default(0)
      .argParser(bytesMax),
    new Option("--max-recv-bytes <n>", "maximum size of an answer in bytes; 0: no limit")
      .default(0)
      .argParser(bytesMax),
    new Option("--user <user>", "user name, or name:password; without a password, the terminal asks for it"),
    new Option("--password <password>", "password of the user; --user is then the name only"),
    new Option("--auth-jwt-token <token>", "token to send instead of a login with --user").argParser(tokenOf),
    new Option("--cacert <file>", "PEM file with the certificate authority of the members"),
    new Option("--cert <file>", "PEM file with the client certificate"),
    new Option("--key <file>", "PEM file with the key of the client certificate"),
    new Option(
      "--insecure-transport <bool>",
      "use plain text for endpoints without a scheme, unless another TLS flag is set",
    ).default("true"),
    new Option("--insecure-skip-tls-verify <bool>", "do not verify the certificates of members").default("false"),
    new Option("-d, --discovery-srv <domain>", "domain whose SRV records list the endpoints").default(""),
    new Option("--discovery-srv-name <name>", "suffix of the service name in the SRV query").default(""),
    new Option("--insecure-discovery <bool>", "accept endpoints without TLS from SRV records").default("true"),
    new Option("--debug <bool>", "print the flags and each call to standard error")
      .default(false)
      .argParser((text) => switchOf("--debug", text)),
  ];
  for (const option of options) {
    const variable = variableOf(option.long ?? "");
    // An empty variable counts as not set.
    program.addOption(process.env[variable] === "" ? option : option.env(variable));
  }
}

const variableOf = (long: string): string => `ETCDCTL_${long.slice(2).toUpperCase().replaceAll("-", "_")}`;

/** The flags as variables, one line each, without secrets. */
export const variablesText = (program: Command): string =>
  program.options
    .filter(({ long }) => long !== undefined && long !== "--version")
    .map((option) => {
      const value: unknown = program.getOptionValue(option.attributeName());
      const isSecret = ["--password", "--user", "--auth-jwt-token"].includes(option.long ?? "");
      return `${variableOf(option.long ?? "")}=${value === undefined ? "" : isSecret ? "…" : String(value)}\n`;
    })
    .join("");

/** Returns a parser: the first list replaces the default, later ones are added. */
function lists(): (text: string, before: readonly string[]) => string[] {
  let isFirst = true;
  return (text, before) => {
    const added = endpointsOf(text);
    if (added.length === 0) throw badArguments(`--endpoints: "${text}" names no endpoint`);
    const kept = isFirst ? [] : before;
    isFirst = false;
    return [...kept, ...added];
  };
}

function tokenOf(text: string): string {
  if (/^[ -~]*$/.test(text.trim())) return text.trim();
  throw badArguments("--auth-jwt-token contains a line break or a character that is not ASCII; copy the token again");
}

function formatOf(text: string): Format {
  const found = formats.find((format) => format === text);
  if (found !== undefined) return found;
  throw new CtlError(`unsupported output format "${text}"; use ${formats.join(", ")}`, ctlExit.badFeature);
}

/** A number without a unit means milliseconds. */
export function timeMs(text: string): number {
  const given = /^\d+$/.test(text) ? Number(text) : durationMs(text);
  if (given === undefined || given < 0)
    throw badArguments(`invalid duration "${text}"; use for example 5s, 1m30s or 500ms`);
  return given;
}

function bytesMax(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw badArguments(`invalid number of bytes "${text}"; use a whole number`);
}

/**
 * @throws CtlError when a flag and its variable are both set, for an invalid boolean, and for files that cannot be used
 */
export function transportOf(program: Command): Transport {
  for (const option of program.options) {
    const { envVar, long } = option;
    if (envVar === undefined || (process.env[envVar] ?? "") === "") continue;
    if (program.getOptionValueSource(option.attributeName()) !== "cli") continue;
    throw badArguments(
      `conflicting environment variable "${envVar}" is shadowed by corresponding command-line flag (either unset environment variable or disable flag): ${long}`,
    );
  }
  const flags = program.opts<GlobalFlags>();
  return newTransport(flags);
}

/** @throws CtlError for an invalid boolean, and for files that cannot be used */
export function newTransport(flags: Partial<GlobalFlags>): Transport {
  try {
    return new Transport({
      ...flags,
      insecureTransport: switchOf("--insecure-transport", flags.insecureTransport ?? "true"),
      insecureSkipTlsVerify: switchOf("--insecure-skip-tls-verify", flags.insecureSkipTlsVerify ?? "false"),
    });
  } catch (error) {
    if (error instanceof TransportError) throw badArguments(error.message);
    throw error;
  }
}
