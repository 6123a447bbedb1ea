/*
 * `faultline etcd join` and `faultline etcd leave`. The flags for TLS and the user are those of etcdctl.
 */
import { type Command, Option } from "commander";
import { hexOf } from "../../../core/index.ts";
import { newCommand, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { endpointsOf } from "../../client/endpoints.ts";
import { findMember } from "../../client/member-names.ts";
import { AdminClient, type CallError, within } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { type Contact, listMembers, remove } from "../../cluster/membership/changes.ts";
import { becomeVoter, startJoined } from "../../cluster/membership/join.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import type { MemberSetup, RunningMember } from "../../member/lifecycle.ts";
import { StartError } from "../../member/start-error.ts";
import { reportClusterError } from "./members-command.ts";

interface Flags {
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly user?: string;
  readonly timeout: number;
  readonly learner?: boolean;
}

/** Runs a member with etcd's flags until it ends, and returns the exit code. */
type Serve = (argv: readonly string[], start: (setup: MemberSetup) => Promise<RunningMember>) => Promise<number>;

const joinHelp = `
Without flags the member gets the next free name (m2, m3, …), the directory NAME.etcd and free ports of 127.0.0.1.
The same command with its --name restarts it.

Examples:
  faultline etcd join localhost:2379
  faultline etcd join http://10.0.0.1:2379 --name m2 --listen-peer-urls http://10.0.0.2:2380 \\
    --listen-client-urls http://10.0.0.2:2379 --advertise-client-urls http://10.0.0.2:2379
`;

/** @param argv after `join` */
export function runJoin(argv: readonly string[], serve: Serve): Promise<number> {
  const program = clientCommand("join")
    .description("run a member in a running cluster: it joins as a learner and is promoted when it has caught up")
    .argument("<url>", "client URLs of the cluster, separated by commas")
    .argument("[flags...]", "flags of the member; see faultline etcd --help")
    .option("--learner", "stay a learner")
    .allowUnknownOption()
    .addHelpText("after", joinHelp);
  return runVerb(program, argv, (urls: string, memberFlags: string[], flags: Flags) => {
    if (urls.startsWith("-")) throw new UsageError(`give the URL first: faultline etcd join URL ${urls} …`);
    return withClient(flags, (client) =>
      serve(memberFlags, (setup) => join(setup, { client, endpoints: endpointsOf(urls) }, flags)),
    );
  });
}

/** @param argv after `leave` */
export function runLeave(argv: readonly string[]): Promise<number> {
  const program = clientCommand("leave")
    .description("remove a member from its cluster; its process ends, and its data directory stays")
    .argument("[member]", "its client URL, name or id (default: the member at --endpoints)")
    .addOption(new Option("--endpoints <list>", "client URLs").default("127.0.0.1:2379").env("ETCDCTL_ENDPOINTS"));
  return runVerb(program, argv, (member: string | undefined, flags: Flags & { readonly endpoints: string }) => {
    const [name, urls] = member?.includes(":") ? [undefined, member] : [member, flags.endpoints];
    const limit = { timeoutMs: flags.timeout * 1_000 };
    return withClient(flags, (client) =>
      within(limit, (signal) => leave(name, { client, endpoints: endpointsOf(urls), signal })),
    );
  });
}

function clientCommand(name: string): Command {
  return newCommand(`faultline etcd ${name}`)
    .addOption(new Option("--cacert <file>", "certificate authority of the cluster").env("ETCDCTL_CACERT"))
    .addOption(new Option("--cert <file>", "client certificate").env("ETCDCTL_CERT"))
    .addOption(new Option("--key <file>", "key of the client certificate").env("ETCDCTL_KEY"))
    .addOption(new Option("--user <name:password>", "a user with the role root").env("ETCDCTL_USER"))
    .option(
      "--timeout <seconds>",
      "time for the cluster to accept the change",
      wholeNumber({ min: 1, max: 86_400 }),
      30,
    );
}

async function withClient(flags: Flags, work: (client: AdminClient) => Promise<number>): Promise<number> {
  const [name, password = process.env["ETCDCTL_PASSWORD"]] = flags.user?.split(/:(.*)/s) ?? [];
  if (name && !password)
    throw new UsageError(`--user ${name} has no password; use ${name}:PASSWORD or ETCDCTL_PASSWORD`);
  const user = name && password ? { name, password } : undefined;
  let client: AdminClient | undefined;
  try {
    client = new AdminClient({ caFile: flags.cacert, certFile: flags.cert, keyFile: flags.key, user });
    return await work(client);
  } catch (error) {
    return reportClusterError(error);
  } finally {
    client?.close();
  }
}

async function join(setup: MemberSetup, cluster: Omit<Contact, "signal">, flags: Flags): Promise<RunningMember> {
  const { log } = setup;
  const contact = { ...cluster, onRetry: oncePerReason((reason) => log.info("waiting for the cluster", { reason })) };
  // Without this, Ctrl-C could leave a learner in the cluster that no data directory belongs to.
  const interruption = new Interruption();
  const limit = { timeoutMs: flags.timeout * 1_000, signal: interruption.signal };
  const member = await within(limit, (signal) => startJoined(setup, { ...contact, signal }))
    .catch((error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      throw new StartError("cannot join", interruption.signal.aborted ? "interrupted" : error.message);
    })
    .finally(() => interruption.close());
  if (interruption.signal.aborted) member.stop("SIGINT");
  if (flags.learner === true) return member;
  // The promotion has no time limit, because a large store takes long to copy.
  const running = new AbortController();
  const end = (): void => running.abort();
  member.ended.then(end, end);
  becomeVoter(member, { ...contact, signal: running.signal }).then(
    () =>
      log.info("joined the cluster as a voter", {
        name: member.flags.name,
        endpoints: member.flags.advertiseClientUrls,
      }),
    (error: Error) =>
      log.warn("the join is not complete; start this member again with its --name", { error: error.message }),
  );
  return member;
}

async function leave(name: string | undefined, cluster: Contact): Promise<number> {
  if (name === undefined && cluster.endpoints.length !== 1) {
    throw new UsageError(`"${cluster.endpoints.join(",")}" is not one member; name it: faultline etcd leave NAME`);
  }
  const contact = { ...cluster, onRetry: oncePerReason((reason) => process.stderr.write(`waiting: ${reason}\n`)) };
  const { members, header } = await listMembers(contact, false);
  const found = findMember(name ?? hexOf(header.memberId), members);
  if (found.type !== "found") throw new UsageError(found.problem);
  const { memberId, name: listedName } = found.member;
  await remove(contact, memberId, members);
  process.stdout.write(
    `Member ${hexOf(memberId)} (${listedName || "unstarted"}) left cluster ${hexOf(header.clusterId)}\n`,
  );
  return 0;
}

function oncePerReason(report: (text: string) => void): (failure: CallError) => void {
  const reported = new Set<string>();
  return ({ reason, message }) => {
    if (!reported.has(reason)) report(message);
    reported.add(reason);
  };
}
