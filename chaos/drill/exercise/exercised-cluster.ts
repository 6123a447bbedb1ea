/*
 * What exercises need from the cluster of a drill.
 */

import type { FaultResult } from "../../../scenarios/drive/fault-effect.ts";
import { shutdownResultOf } from "../../../scenarios/drive/faults.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import type { MemberAddresses } from "../../cluster/member-flags.ts";
import type { OpenTarget, Target } from "../targets/target.ts";

export interface ExercisedCluster {
  readonly addresses: readonly MemberAddresses[];
  /** Those of root, if the plan has users. */
  readonly certificates: Certificates | undefined;
  /** The members are Faultline's. */
  readonly isOwn: boolean;
  /** For temporary files. */
  readonly directory: string;
  /** The members whose processes run, including learners. */
  running(): readonly string[];
  isVoter(name: string): boolean;
  /** Finds the learners that became voters unnoticed: automatically, or by a request whose reply was lost. */
  notePromotions(): Promise<void>;
  /** The drill must no longer disarm alarms by itself. */
  stopDisarming(): Promise<void>;
  readonly kill: (name: string) => Promise<unknown>;
  /** Kills a member that is late. The result has a broken rule then, and also if it ends with an error. */
  readonly shutDown: (name: string, withinMs: number) => Promise<FaultResult>;
  /** @param flags for this start only */
  start(name: string, flags?: readonly string[]): Promise<void>;
  /** Deletes the member's data directory, and lets `create` make a new one. */
  replaceDisk(name: string, create: (member: MemberAddresses) => Promise<void>): Promise<void>;
}

const statusTimeoutMs = 5_000;

/** Returns undefined if the drill did not start the members, or if they are not etcd's or Faultline's. */
export function exercisedClusterOf(
  { cluster, processes }: OpenTarget,
  facilities: Target["facilities"],
): ExercisedCluster | undefined {
  const { names } = cluster;
  if (processes === undefined || !facilities.includes("exercises")) return undefined;
  return {
    addresses: processes.addresses,
    certificates: processes.certificates?.ofUser.get("root") ?? processes.certificates,
    isOwn: facilities.includes("ownMember"),
    directory: processes.directory,
    running: () =>
      names.filter((name) => processes.stateOf(name) === "running" && processes.membershipOf(name) === "now"),
    isVoter: (name) => cluster.servesClients(names.indexOf(name)),
    notePromotions: async () => {
      // Unlike a read, the status needs no leader.
      for (const name of names.filter(cluster.isLearner)) {
        const status = await cluster.status(names.indexOf(name), statusTimeoutMs);
        if (status?.isLearner === false) processes.promote(name);
      }
    },
    stopDisarming: () => cluster.stopDisarming(),
    kill: (name) => processes.kill(name),
    shutDown: async (name, withinMs) =>
      shutdownResultOf(name, await processes.shutDown(name, withinMs), { target: name, withinMs }),
    start: (name, flags) => processes.startMember(name, undefined, flags),
    replaceDisk: async (name, create) => {
      await processes.wipeDisk(name);
      await processes.changeFiles(name, { kills: false }, () => create(processes.addressOf(name)));
    },
  };
}
