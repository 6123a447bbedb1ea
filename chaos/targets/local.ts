/*
 * Opens a target whose members the drill starts on this machine. All faults of processes, links, disks and clocks then
 * work, whatever program the members run.
 */

import { withProbability } from "../../scenarios/random-values.ts";
import { showsBugAtStart } from "../../scenarios/run/process-exit.ts";
import { ClusterError, LateStartError, RecurringError } from "../cluster/cluster-error.ts";
import { retryTakenPorts } from "../cluster/link/free-ports.ts";
import { lastLogLines } from "../cluster/process/crash-reason.ts";
import type { ProcessEnd } from "../cluster/process/supervisor.ts";
import { fileBehindEnd, type UnsupportedFile, unsupportedFileText } from "../drill/disk/unsupported-files.ts";
import { LoadClient } from "../drill/load/load-client.ts";
import { Cluster, type Connections } from "../drill/members/cluster.ts";
import type { ClusterOptions } from "../drill/members/cluster-options.ts";
import { MemberProcesses, type MemberSetup } from "../drill/members/member-processes.ts";
import { StartCrash } from "../drill/members/start-crash.ts";
import type { OpenTarget } from "../drill/target.ts";

export interface LocalSetup extends MemberSetup, Pick<Connections, "mayLackLeader"> {
  /** Returns other clients for members that serve; undefined if those for etcd will do. */
  readonly connect?: (processes: MemberProcesses) => Promise<Connections["clients"] | undefined>;
  /** Tells the user how to leave out the faults that need the drill's file system. */
  readonly withoutDiskFaults?: string;
}

/** Two large responses exhaust it, so that streams wait for their connection and not only for their own window. */
const smallWindowBytes = 96 * 1024;

/** Creates the cluster when the members have their addresses, before any of them runs. */
type Create = (processes: MemberProcesses) => Cluster | Promise<Cluster>;

/** For members with etcd's API. */
export function openLocal(setup: LocalSetup, options: ClusterOptions): Promise<OpenTarget> {
  return openMembers(setup, options, (processes) => {
    const { addresses, certificates } = processes;
    const connectAs = (user: string, windowBytes?: number) =>
      addresses.map(
        ({ clientUrl }) => new LoadClient(clientUrl, certificates?.ofUser.get(user) ?? certificates, windowBytes),
      );
    const hasSmallWindow = withProbability(options.random.fork("windows"), 50);
    const clients = connectAs("root", hasSmallWindow ? smallWindowBytes : undefined);
    return new Cluster(processes, { ...setup, clients, connectAs }, options);
  });
}

export const openMembers = (setup: LocalSetup, options: ClusterOptions, create: Create): Promise<OpenTarget> =>
  retryTakenPorts(() => start(setup, options, create));

async function start(setup: LocalSetup, options: ClusterOptions, create: Create): Promise<OpenTarget> {
  const ends: { readonly member: string; readonly atMs: number }[] = [];
  const onEnd = (end: ProcessEnd): void => {
    if (!end.expected) ends.push({ member: end.name, atMs: performance.now() });
    options.onEnd?.(end);
  };
  const processes = new MemberProcesses(setup, { ...options, onEnd });
  let unsupported: readonly UnsupportedFile[] = [];
  const refusal = (text: string, file: UnsupportedFile): RecurringError =>
    new RecurringError(`${unsupportedFileText(file, setup.withoutDiskFaults)}\n${text}`);
  let cluster: Cluster | undefined;
  const close = async () => {
    await cluster?.close();
    await processes.close();
  };
  try {
    await processes.prepare();
    if (processes.hasServedDisks) unsupported = processes.servedDisks.unsupported;
    cluster = await create(processes);
    await startAll(cluster, processes);
    const clients = await setup.connect?.(processes);
    if (clients !== undefined) {
      await cluster.close();
      cluster = new Cluster(processes, { ...setup, clients }, options);
    }
    await processes.watch?.endFirstStart();
    const pids = () => processes.names.flatMap((name) => processes.pidsOf(name));
    const readyMs = performance.now();
    const closeRun = async () => {
      await close();
      const file = fileBehindEnd(unsupported, { readyMs, ends });
      if (file === undefined) return {};
      throw refusal(`node ${file.member} has ended; see ${processes.logFileOf(file.member)}`, file);
    };
    return { cluster, pids, processes, close: closeRun };
  } catch (error) {
    await close();
    const excess = processes.watch?.budgets.excess;
    if (excess !== undefined) throw new RecurringError(`in its start, ${excess.text}; ${excess.remedy}`);
    const file = options.signal.aborted ? undefined : unsupported.at(-1);
    throw file !== undefined && error instanceof ClusterError ? refusal(error.message, file) : error;
  }
}

/** Starts the initial members, and waits until they serve. */
async function startAll(cluster: Cluster, processes: MemberProcesses): Promise<void> {
  const { logFileOf } = processes;
  const initial = cluster.names.filter(cluster.isMember);
  await Promise.all(initial.map((name) => processes.startMember(name)));
  const late = await cluster.untilReady(() => {
    const dead = initial.find((name) => processes.stateOf(name) === "down");
    if (dead === undefined) return;
    const reason = `(${processes.lastEndOf(dead)?.how}): ${processes.crashReason(dead) ?? "its log is empty"}`;
    const message = `node ${dead} ended while the cluster started ${reason}; see ${logFileOf(dead)}${lastLogLines(logFileOf(dead))}`;
    const [end] = processes.endsOf(dead);
    const isBugOfStore = showsBugAtStart(end) && processes.setup.output !== undefined;
    throw isBugOfStore ? new StartCrash(message, dead, end) : new ClusterError(message);
  });
  if (late !== undefined)
    throw new LateStartError(late.problem + lastLogLines(logFileOf(late.silent[0] ?? initial[0] ?? "")));
}
