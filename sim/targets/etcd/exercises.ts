/*
 * Runs the exercises of a plan on simulated members, in virtual time.
 */

import { createHash } from "node:crypto";
import { assert } from "../../../core/index.ts";
import type { ExerciseName } from "../../../scenarios/plan/exercises.ts";
import { buildsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import type { GrpcClientOptions } from "../../../scenarios/run/clients/grpc-client.ts";
import type { BesideLoad, MakeFault } from "../../../scenarios/run/server.ts";
import { atOnce, computed, ready } from "../../../scenarios/run/work.ts";
import { restoreWordsOf } from "../../../scenarios/targets/etcd/exercise/backups.ts";
import { ExerciseRun } from "../../../scenarios/targets/etcd/exercise/exercise-run.ts";
import type { ExercisedCluster } from "../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";
import type { EtcdOperator } from "../../../scenarios/targets/etcd/operator.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { homePath } from "../../linux/kernel/system-files.ts";
import { ipText } from "../../machine/net/network.ts";
import type { Stage } from "../../world/stage.ts";
import { peerPort } from "./addresses.ts";
import { areOwn } from "./builds.ts";
import { linkOf } from "./exercise-link.ts";
import type { EtcdMember } from "./member.ts";
import { hasUsers, storeFile } from "./users.ts";

interface Etcd {
  readonly nodes: readonly EtcdMember[];
  readonly operator: EtcdOperator;
  connectionTo(member: EtcdMember): GrpcClientOptions;
}

/** Only Faultline's member has the API v2. */
const possibleOf = (names: readonly ExerciseName[], plan: Plan) =>
  names.filter((name) => name !== "v2" || areOwn(buildsIn(plan)));

/** The parts of the plan's exercises that only a drill runs. */
export function untestedExercises(plan: Plan): readonly Untested[] {
  if (plan.exercises === undefined) return [];
  const { during, after, procedures } = plan.exercises;
  const entry = (name: string, why: string): Untested => ({ kind: "test", name, reason: `${why}; run it in a drill` });
  if (hasUsers(plan)) return [entry("exercises", "beside the users of a plan, an exercise needs a TLS certificate")];
  return [
    ...([...during, ...after].includes("v2") && !areOwn(buildsIn(plan))
      ? [entry("v2", "this exercise needs Faultline's member")]
      : []),
    ...(procedures.includes("restore") && !areOwn(buildsIn(plan))
      ? [entry("restore", "this closing step needs Faultline's member")]
      : []),
  ];
}

/** Returns undefined if the plan has none that run here. */
export function beginExercises(
  stage: Stage,
  etcd: Etcd,
  makeFault: MakeFault,
  repetition: number,
): BesideLoad | undefined {
  const { plan } = stage;
  if (plan.exercises === undefined || hasUsers(plan)) return undefined;
  const { during, after, procedures } = plan.exercises;
  const exercises = {
    ...plan.exercises,
    during: possibleOf(during, plan),
    after: possibleOf(after, plan),
    procedures: procedures.filter((name) => (name !== "restore" || areOwn(buildsIn(plan))) && repetition === 0),
  };
  const cluster = clusterOf(stage, etcd, makeFault);
  const random = stage.random.fork("exercises");
  return new ExerciseRun({ plan: { ...plan, exercises }, cluster, random, repetition }).begin();
}

function clusterOf({ nowMs, timeline, plan }: Stage, etcd: Etcd, makeFault: MakeFault): ExercisedCluster {
  const { nodes, operator } = etcd;
  const named = (name: string): EtcdMember => {
    const member = nodes.find((each) => each.name === name);
    assert(member !== undefined, "exercises name only members of the plan");
    return member;
  };
  return {
    nowMs,
    later: timeline.later,
    busyMs: () => 0,
    sha256: (bytes) => createHash("sha256").update(bytes).digest(),
    links: nodes.map((member) => linkOf(member.name, etcd.connectionTo(member))),
    hasCertificates: false,
    isOwn: areOwn(buildsIn(plan)),
    running: () =>
      nodes.filter((it) => it.isRunning && it.membership === "now" && !it.isRemoved).map(({ name }) => name),
    isVoter: (name) => !named(name).isLearner,
    makeFault,
    operator,
    skipTime: (byMs) => {
      for (const node of nodes) node.skipTime(byMs);
    },
    kill: (name) => atOnce(() => named(name).kill({ powerLoss: false })),
    shutDown: (name, withinMs) => named(name).shutDown(withinMs),
    start: (name, flags = []) => atOnce(() => named(name).startWith(flags)),
    writeFile: (name, text) =>
      computed(() => {
        for (const { machine } of nodes) storeFile(machine.disk.tree, { name, content: text });
        return `/${name}`;
      }),
    aliasOf: (url) => {
      const member = nodes.find(({ peerUrl }) => peerUrl === url);
      return member && `http://${member.name}:${peerPort}`;
    },
    movedPeerUrl: (name) => ready(`http://${ipText(named(name).machine.ip)}:${peerPort + 2}`),
    *restore(name, snapshot) {
      const member = named(name);
      member.wipe();
      storeFile(member.machine.disk.tree, { name: "backup.db", content: snapshot });
      return yield* member.runTool(restoreWordsOf("/backup.db", { name, dataDir: homePath, peerUrl: member.peerUrl }));
    },
  };
}
