/*
 * `faultline etcdctl`: the command-line client of etcd 3.7 with the same commands, flags, environment variables, texts
 * and exit codes. This file parses the global flags and selects the command; the commands are in `etcdctl/`.
 */

import { addCompletionVerb } from "./completion.ts";
import { addAuthVerbs, addRoleVerbs, addUserVerbs } from "./etcdctl/access.ts";
import { addVersionVerb, runTool } from "./etcdctl/arguments.ts";
import { addCheckVerbs } from "./etcdctl/checks.ts";
import { CtlCommand } from "./etcdctl/command.ts";
import { addEndpointVerbs, addMaintenanceVerbs, addSnapshotVerb } from "./etcdctl/endpoints.ts";
import { addGlobalFlags } from "./etcdctl/global-flags.ts";
import { addKeyVerbs } from "./etcdctl/keys.ts";
import { addLeaseVerbs } from "./etcdctl/leases.ts";
import { addLockVerbs } from "./etcdctl/locks.ts";
import { addMemberVerbs, addMoveLeaderVerb } from "./etcdctl/members.ts";
import { addMirrorVerb } from "./etcdctl/mirror.ts";
import { addTxnVerb } from "./etcdctl/txn.ts";
import { addWatchVerb } from "./etcdctl/watch.ts";
import { arrangeHelp } from "./etcdctl-help.ts";
import { CtlError } from "./failure.ts";
import { originalArguments } from "./raw-text.ts";

const examples = `
Examples:
  faultline etcdctl put greeting hello
  faultline etcdctl get --prefix gre -w json
  faultline etcdctl watch --prefix gre -- sh -c 'echo $ETCD_WATCH_KEY'
  faultline etcdctl endpoint status --cluster -w table
`;

/**
 * @param typed the arguments after `etcdctl`
 * @returns etcdctl's exit code
 */
export async function run(typed: readonly string[]): Promise<number> {
  let argv: readonly string[];
  try {
    argv = originalArguments(typed);
  } catch (error) {
    if (!(error instanceof CtlError)) throw error;
    process.stderr.write(`Error: ${error.message}\n`);
    return error.exitCode;
  }
  const dashes = argv.indexOf("--");
  const program = new CtlCommand("faultline etcdctl")
    .exitOverride()
    .description("read and change a cluster of Faultline or etcd");
  addGlobalFlags(program);
  program.addHelpText("after", examples);
  for (const add of commandGroups) add(program, dashes < 0 ? undefined : argv.slice(dashes + 1));
  arrangeHelp(program);
  const own = dashes < 0 || !takesCommand(argv) ? argv : argv.slice(0, dashes);
  const v2 = process.env["ETCDCTL_API"] === "2" ? await import("./v2/etcdctl.ts") : undefined;
  const hint = async () => (await import("./v2/hints.ts")).todaysCommand(program, argv);
  return (await v2?.runV2(program, argv)) ?? runTool(program, own, () => program.exitCode, hint);
}

const commandGroups: readonly ((program: CtlCommand, afterDashes: readonly string[] | undefined) => void)[] = [
  addKeyVerbs,
  addTxnVerb,
  addWatchVerb,
  addLeaseVerbs,
  addLockVerbs,
  addMemberVerbs,
  addMoveLeaderVerb,
  addEndpointVerbs,
  addMaintenanceVerbs,
  addSnapshotVerb,
  addMirrorVerb,
  addCheckVerbs,
  addAuthVerbs,
  addUserVerbs,
  addRoleVerbs,
  (program) => addVersionVerb(program, "etcdctl"),
  (program) => addCompletionVerb(program, "etcdctl"),
];

/**
 * Only `watch` and `lock` run the words after a bare "--" as a command. For other commands it marks the end of the
 * flags.
 */
const takesCommand = (argv: readonly string[]): boolean =>
  argv.some((arg) => arg.length >= 2 && ("watch".startsWith(arg) || "lock".startsWith(arg)));
