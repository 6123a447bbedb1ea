/*
 * Runs the exercises of a plan on the real processes of a drill.
 */

import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import type { Random } from "../../../core/index.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { restoreWordsOf } from "../../../scenarios/targets/etcd/exercise/backups.ts";
import { ExerciseRun } from "../../../scenarios/targets/etcd/exercise/exercise-run.ts";
import type { ExercisedCluster } from "../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";
import { freePorts } from "../../cluster/link/free-ports.ts";
import { runProgram } from "../../cluster/process/run-program.ts";
import { basicEnvironment, faultlineCommand } from "../../cluster/programs.ts";
import { workOf } from "../load/work-promises.ts";
import type { OpenTarget, Target } from "../target.ts";
import { linkTo } from "./member-link.ts";

type Processes = NonNullable<OpenTarget["processes"]>;

interface Options extends Pick<ExercisedCluster, "makeFault"> {
  readonly operator: ExercisedCluster["operator"] | undefined;
  readonly facilities: Target["facilities"];
  readonly random: Random;
  /** The time of the history. */
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
}

/** Returns undefined if the plan has none, the drill did not start the members, or they are not etcd's or Faultline's. */
export function beginExercises(plan: Plan, target: OpenTarget, options: Options): ExerciseRun | undefined {
  const [{ exercises }, { cluster, processes }, { facilities, random, signal, nowMs, operator, makeFault }] = [
    plan,
    target,
    options,
  ];
  if (!exercises || !processes || !operator || !facilities.includes("exercises")) return undefined;
  const { names } = cluster;
  const certificates = processes.certificates?.ofUser.get("root") ?? processes.certificates;
  const exercised: ExercisedCluster = {
    ...realHost,
    ...controlOf(processes),
    ...{ nowMs, later: cluster.later, operator, makeFault },
    links: processes.addresses.map((member) => linkTo(member, certificates)),
    hasCertificates: certificates !== undefined,
    isOwn: facilities.includes("ownMember"),
    running: () =>
      names.filter((name) => processes.stateOf(name) === "running" && processes.membershipOf(name) === "now"),
    isVoter: (name) => cluster.servesClients(names.indexOf(name)),
  };
  const run = new ExerciseRun({ plan: { ...plan, exercises }, cluster: exercised, random });
  signal.addEventListener("abort", run.interrupt, { signal: cluster.closing });
  if (signal.aborted) run.interrupt();
  return run.begin();
}

const onLoopback = (url: string): boolean => url.includes("//127.0.0.1:");

export const realHost = {
  hasWebSockets: true,
  busyMs: () => performance.eventLoopUtilization().active,
  sha256: (bytes) => createHash("sha256").update(bytes).digest(),
  aliasOf: (url) => (url.startsWith("http:") && onLoopback(url) ? url.replace("127.0.0.1", "localhost") : undefined),
} satisfies Partial<ExercisedCluster>;

function controlOf(processes: Processes) {
  const write = async (name: string, content: string | Uint8Array): Promise<string> => {
    const file = `${processes.directory}/${name}`;
    await writeFile(file, content);
    return file;
  };
  const restore = async (name: string, snapshot: Uint8Array): Promise<string | undefined> => {
    const file = await write("backup.db", snapshot);
    const { command, args } = faultlineCommand("etcdutl", ...restoreWordsOf(file, processes.addressOf(name)));
    let error: string | undefined;
    await processes.wipeDisk(name);
    await processes.changeFiles(name, { kills: false }, async () => {
      const { exitCode, stderr } = await runProgram([command, ...args], { env: basicEnvironment() });
      if (exitCode !== 0) error = stderr.trim();
    });
    return error;
  };
  return {
    kill: (name) => workOf(() => processes.kill(name)),
    shutDown: (name, withinMs) => workOf(() => processes.shutDown(name, withinMs)),
    start: (name, flags) => workOf(() => processes.startMember(name, undefined, flags)),
    writeFile: (name, text) => workOf(() => write(name, text)),
    *movedPeerUrl(name) {
      const { peerUrl } = processes.addressOf(name);
      // In a network namespace the drill cannot tell which ports are free.
      return onLoopback(peerUrl) ? peerUrl.replace(/\d+$/, String(yield* workOf(() => freePorts(1)))) : undefined;
    },
    restore: (name, snapshot) => workOf(() => restore(name, snapshot)),
  } satisfies Partial<ExercisedCluster>;
}
