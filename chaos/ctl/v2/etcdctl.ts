/*
 * etcdctl with ETCDCTL_API=2. A command line that only API v3 understands still runs with API v3, because the variable
 * is often set for a whole shell.
 */

import { type Command, Option } from "commander";
import { messageOf } from "../../../core/text.ts";
import { newCommand } from "../../../reports/host/command.ts";
import { withoutNeedlessBrackets } from "../../client/endpoints.ts";
import { readCertificateFile } from "../../client/text-file.ts";
import { listOf } from "../../member/flags/urls.ts";
import { etcdVersion } from "../../member/version.ts";
import { runTool } from "../etcdctl/arguments.ts";
import { timeMs } from "../etcdctl/global-flags.ts";
import { readPassword } from "../etcdctl/input.ts";
import { endpointsFrom } from "../etcdctl/srv-endpoints.ts";
import { isPlain } from "../raw-text.ts";
import type { BackupFlags } from "./backup.ts";
import { V2Client, V2Disabled, v2Error, v2Exit } from "./client.ts";
import { splitCommandLine, todaysCommand, withTwoDashes } from "./hints.ts";
import { addKeyVerbs } from "./key-verbs.ts";
import { type Output, outputs, runKeyCommand } from "./keys.ts";
import { type Act, addMemberVerbs } from "./members.ts";

type TextFlag = "endpoints" | "endpoint" | "peers" | "discoverySrv" | "caFile" | "certFile" | "keyFile" | "username";
type GlobalFlags = { readonly [Name in TextFlag]?: string } & {
  readonly output: Output;
  readonly timeout?: number;
  readonly totalTimeout?: number;
  readonly insecureDiscovery?: boolean;
  readonly debug?: boolean;
};

/** Leaves the command line to API v3. */
class NotV2 extends Error {}

/**
 * @param today the program for API v3
 * @returns the exit code; undefined if `today` must run the command line
 */
export async function runV2(today: Command, argv: readonly string[]): Promise<number | undefined> {
  let exitCode = 0;
  const program = newProgram();
  const { words, hasOldFlags } = splitCommandLine(today, argv);
  const [verb = "help"] = words;
  const isVerbOfToday = verb !== "help" && today.commands.some((command) => command.name().startsWith(verb));
  const act: Act = async (body) => {
    try {
      if (!argv.every(isPlain)) throw new V2Disabled("API v2 supports only keys and values in UTF-8");
      const ended = await body(await clientOf(program.opts<GlobalFlags>()));
      exitCode = typeof ended === "number" ? ended : 0;
    } catch (error) {
      if (!(error instanceof V2Disabled)) throw error;
      if (!isVerbOfToday || hasOldFlags)
        throw v2Error(`${error.message}; with API v3 use: ${todaysCommand(today, argv)}`);
      process.stderr.write(`Warning: ${error.message}; using API v3\n`);
      throw new NotV2();
    }
  };
  addKeyVerbs(program, (command) =>
    act((client) => runKeyCommand(client, command, program.opts<GlobalFlags>().output)),
  );
  addMemberVerbs(program, act);
  addBackupVerb(program);
  // `m` or `u` abbreviate other commands in API v3, and `user --help` is its help.
  if (isVerbOfToday && !program.commands.some((command) => command.name() === verb)) return undefined;
  const onWrongUsage = async (): Promise<undefined> => {
    if (isVerbOfToday) throw new NotV2();
  };
  try {
    return await runTool(program, withTwoDashes(argv), () => exitCode, onWrongUsage);
  } catch (error) {
    if (error instanceof NotV2) return undefined;
    throw error;
  }
}

function newProgram(): Command {
  return newCommand("faultline etcdctl")
    .description("the client for API v2; members need --enable-v2. All other commands, such as user, use API v3")
    .version(`etcdctl version: ${etcdVersion}\nAPI version: 2`, "-v, --version", "print the version")
    .option("--endpoints <urls>", "comma-separated URLs of members (default: http://127.0.0.1:2379)")
    .option("-C, --peers <urls>", "the same as --endpoints")
    .option("--endpoint <urls>", "the same as --endpoints")
    .option("-D, --discovery-srv <domain>", "domain whose SRV records list the endpoints")
    .option("--insecure-discovery", "accept endpoints without TLS from SRV records")
    .option("--no-sync", "has no effect: only the given endpoints are used")
    .addOption(new Option("-o, --output <format>", "output format").choices(outputs).default("simple"))
    .option("--ca-file <file>", "PEM file with the certificate authority of the members")
    .option("--cert-file <file>", "PEM file with the client certificate")
    .option("--key-file <file>", "PEM file with the key of the client certificate")
    .option("-u, --username <user>", "user name, or name:password")
    .option("--timeout <duration>", "time limit for connecting (default: 2s)", timeMs)
    .option("--total-timeout <duration>", "time limit for an answer (default: 5s)", timeMs)
    .option("--debug", "print each request as a curl command");
}

function addBackupVerb(program: Command): void {
  program
    .command("backup")
    .description("copy the data directory of a running or stopped member")
    .requiredOption("--data-dir <directory>", "data directory of the member")
    .requiredOption("--backup-dir <directory>", "new data directory")
    .option("--wal-dir <directory>", "the separate directory of the log, if the member has one")
    .option("--backup-wal-dir <directory>", "separate directory for the copy of the log")
    .option("--with-v3", "has no effect: the copy always contains all data")
    .action(async (flags: BackupFlags) => (await import("./backup.ts")).backup(flags));
}

/** Returns the first of these `ETCDCTL_` variables that is set. */
const variable = (...names: readonly string[]): string | undefined =>
  names.map((name) => process.env[`ETCDCTL_${name}`]).find((value) => value !== undefined && value !== "");

async function clientOf(flags: GlobalFlags): Promise<V2Client> {
  const ca = readPem("--ca-file", flags.caFile ?? variable("CA_FILE", "CACERT"));
  const cert = readPem("--cert-file", flags.certFile ?? variable("CERT_FILE", "CERT"));
  const key = readPem("--key-file", flags.keyFile ?? variable("KEY_FILE", "KEY"));
  const given = flags.endpoints ?? flags.endpoint ?? flags.peers ?? variable("ENDPOINTS", "ENDPOINT", "PEERS");
  const found = await endpointsFrom({
    endpoints: listOf(given ?? "127.0.0.1:2379"),
    discoverySrv: flags.discoverySrv ?? variable("DISCOVERY_SRV") ?? "",
    discoverySrvName: variable("DISCOVERY_SRV_NAME") ?? "",
    insecureDiscovery: String(flags.insecureDiscovery ?? variable("INSECURE_DISCOVERY") ?? false),
  });
  if (found.some((url) => /^unixs?:/.test(url))) throw new V2Disabled("the client for API v2 supports no Unix sockets");
  const scheme = (ca ?? cert) === undefined ? "http" : "https";
  const endpoints = found.map((url) =>
    withoutNeedlessBrackets(url.includes("://") ? url : `${scheme}://${url}`).replace(/\/$/, ""),
  );
  const user = flags.username ?? variable("USERNAME", "USER");
  const auth =
    user === undefined || user.includes(":")
      ? user
      : `${user}:${variable("PASSWORD") ?? (await readPassword("Password: "))}`;
  const connectMs = flags.timeout ?? timeMs(variable("DIAL_TIMEOUT") ?? "2s");
  const totalMs = flags.totalTimeout ?? timeMs(variable("COMMAND_TIMEOUT") ?? "5s");
  return new V2Client({ endpoints, ca, cert, key, auth, connectMs, totalMs, debug: flags.debug === true });
}

function readPem(flag: string, path: string | undefined): Buffer | undefined {
  try {
    return path === undefined ? undefined : readCertificateFile(path);
  } catch (error) {
    throw v2Error(`${flag}: ${messageOf(error)}`, v2Exit.badArguments);
  }
}
