/*
 * Translates a plan into one for a whole cluster with clients: the same members, similar settings, and the same faults in
 * the same order. Steps for single messages have no counterpart, so each attempt uses other links and timings.
 */

import type { MemberConfig, Random } from "../../core/raft-only.ts";
import { scenario } from "../../scenarios/authoring/define-scenario.ts";
import { generatePlan } from "../../scenarios/generate/generate-plan.ts";
import { mix } from "../../scenarios/generate/workload/mix.ts";
import { gets, puts } from "../../scenarios/generate/workload/register.ts";
import type { Fault, PlannedFault } from "../../scenarios/plan/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { combine32, SimRandom } from "../random.ts";
import { slotOfName } from "./member/configuration.ts";
import { memberCount, memberNames, type RaftSetup } from "./plan/setup.ts";
import type { MemberChange, RaftStep } from "./plan/step.ts";

const faultsMax = 40;
const tickMs = 100;
/** Long enough for an election and for the recovery of a member. */
const quietMs = 4_000;

export function toCluster(plan: StepPlan<RaftSetup, RaftStep>, attempt: number): Plan {
  const { setup, steps } = plan;
  const seed = combine32(plan.seed, attempt);
  const random = new SimRandom(seed);
  const faults = timelineOf(plan, random.fork("timeline"));
  const durationMs = (faults.at(-1)?.atMs ?? 0) + quietMs;
  const compacts = steps.some(({ step }) => step === "compact" || step === "sendSnapshot");
  const similar = scenario({
    name: "raft-scope",
    why: "Shows what clients see under the faults of a run of the raft scope.",
    worlds: ["sim"],
    cluster: {
      voters: setup.voters,
      spares: setup.learners + setup.spares,
      swarm: false,
      config: { ...configOf(setup), ...(compacts ? { snapshotEntries: 10 } : {}) },
    },
    workload: mix({
      clients: 5,
      operationsPerSecond: 30,
      keys: 2,
      watchers: 0,
      sources: [puts(1), gets(1)],
      swarm: false,
    }),
    faults,
    healAllAtOnce: true,
    durationMs,
    checks: ["linearizable", "replicas", "durable", "progress"],
  });
  return generatePlan(similar, { seed, random, world: "sim" });
}

/** Raises the sizes that a real member refuses, or with which it could not keep up with its clients. */
const configOf = ({ config }: RaftSetup): Partial<MemberConfig> => ({
  ...config,
  tickMs,
  electionTicks: Math.max(config.electionTicks, 5),
  proposalsMax: Math.max(config.proposalsMax, 100),
  appendBytesMax: Math.max(config.appendBytesMax, 200),
  uncommittedBytesMax: Math.max(config.uncommittedBytesMax, 1_024),
  snapshotChunkBytes: Math.max(config.snapshotChunkBytes, 1_024),
  segmentBytesMax: Math.max(config.segmentBytesMax, 1_024),
});

const stateLosses = ["restoreDisk", "restoreFiles", "wipeDisk", "damageLog"] as const;
const isStateLoss = (step: RaftStep): step is RaftStep & { readonly step: (typeof stateLosses)[number] } =>
  stateLosses.some((name) => name === step.step);

function timelineOf({ setup, steps }: StepPlan<RaftSetup, RaftStep>, random: Random): PlannedFault[] {
  const names = memberNames.slice(0, memberCount(setup));
  const timeline: PlannedFault[] = [];
  const add = (fault: Fault, afterMs = random.below(800)): void => {
    timeline.push({ atMs: (timeline.at(-1)?.atMs ?? 1_000) + afterMs, fault });
  };
  for (const target of names.slice(setup.voters, setup.voters + setup.learners))
    add({ fault: "addMember", target, learner: true });
  // A cluster run cannot end at a limit of recovery. So one member loses state, once, while the others work.
  let mayLose = setup.recovery && setup.voters >= 3 && steps.every(({ step }) => step !== "change");
  for (const step of steps) {
    if (timeline.length >= faultsMax || !namesIn(step).every((name) => names.includes(name))) continue;
    if (!isStateLoss(step)) {
      for (const fault of faultsOf(step, names, setup)) add(fault);
    } else if (mayLose && slotOfName(step.member) < setup.voters) {
      mayLose = false;
      const target = step.member;
      add({ fault: "copyDisk", target, label: target });
      add({ fault: "healAll" });
      const restore = step.step === "restoreDisk" ? "rollBackDisk" : "restoreDisk";
      add(step.step === "damageLog" ? { fault: "damageLog", target } : { fault: restore, label: target }, quietMs);
      add({ fault: "restart", target });
      add({ fault: "healAll" }, quietMs);
    }
  }
  if (setup.finalCheck === "lost-leader") add({ fault: "isolate", target: "leader" });
  else if (setup.finalCheck === "transfer") add({ fault: "transferLeader", target: "follower" });
  return timeline;
}

const namesIn = (step: RaftStep): string[] => [
  ...("member" in step ? [step.member] : []),
  ...("to" in step ? [step.to] : []),
  ...("changes" in step ? step.changes.map(({ member }) => member) : []),
];

function faultsOf(step: RaftStep, names: readonly string[], setup: RaftSetup): Fault[] {
  switch (step.step) {
    case "crash":
    case "crashAfter":
      return [{ fault: "kill", target: step.member, powerLoss: true }];
    case "probeCrash":
      return [
        { fault: "kill", target: step.member, powerLoss: true },
        { fault: "restart", target: step.member },
      ];
    case "start":
      return [{ fault: "restart", target: step.member }];
    case "pause":
      return [
        { fault: "pause", target: step.member },
        { fault: "resume", target: step.member },
      ];
    case "cut":
      return step.member === step.to ? [] : [{ fault: "cutOneWay", from: step.member, to: step.to }];
    case "partition": {
      const groups = [true, false].map((isInside) => names.filter((name) => step.members.includes(name) === isInside));
      return groups.some(({ length }) => length === 0) ? [] : [{ fault: "partition", groups }];
    }
    case "heal":
      return [{ fault: "healNetwork" }];
    case "transfer":
      return [{ fault: "transferLeader", target: step.to }];
    case "change":
      return changeOf(step.changes, setup);
    default:
      // All other steps are requests, ticks, messages and writes, which a cluster produces by itself.
      return [];
  }
}

function changeOf(changes: readonly MemberChange[], { voters }: RaftSetup): Fault[] {
  // A cluster plan can add and promote only members that are not initial voters.
  const possible = changes.filter(
    ({ change, member }) => change === "remove" || change === "demote" || slotOfName(member) >= voters,
  );
  const all = (kind: MemberChange["change"]): string[] =>
    possible.filter(({ change }) => change === kind).map(({ member }) => member);
  if (possible.length === 0) return [];
  return [
    {
      fault: "changeMembers",
      add: all("addVoter"),
      addLearners: all("addLearner"),
      remove: all("remove"),
      promote: all("promote"),
      demote: all("demote"),
    },
  ];
}
