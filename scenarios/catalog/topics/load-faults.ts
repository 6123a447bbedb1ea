/*
 * Faults for runs under heavy load. They follow each other without long quiet times, and most last only as long as a
 * process needs to restart.
 */

import type { PlannedFault } from "../../plan/faults/faults.ts";
import type { CriticalMoment } from "../../plan/faults/moments.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import type { FaultClass } from "../../search/generate/sequence.ts";
import { anyMember } from "../../search/generate/swarm.ts";

/** Kills a member, and sometimes all of them. */
export const crashes = ({ powerLoss }: { readonly powerLoss: boolean }): FaultClass => ({
  name: "crashes",
  generate: ({ fromMs, untilMs }, context) => [
    {
      atMs: fromMs,
      fault: withProbability(context.random, powerLoss ? 50 : 10)
        ? { fault: "killAll", powerLoss }
        : { fault: "kill", target: anyMember(context), powerLoss },
    },
    at(untilMs).restart("all"),
  ],
});

export const shutdowns: FaultClass = {
  name: "shutdowns",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).terminate(anyMember(context)), at(untilMs).restart("all")],
};

/** etcd needs up to a request timeout for a leadership transfer, and another one for its open watches. */
const shutdownLimitMs = ({ config }: GenerationContext): number => 3 * config.requestTimeoutMs;

export const orderlyShutdowns: FaultClass = {
  name: "orderlyShutdowns",
  generate: ({ fromMs, untilMs }, context) => [
    at(fromMs).shutDown(anyMember(context), { withinMs: shutdownLimitMs(context) }),
    at(untilMs).restart("all"),
  ],
};

/** A leader tries to transfer its leadership before it ends. It must also end if no other member answers. */
export const isolatedShutdowns: FaultClass = {
  name: "isolatedShutdowns",
  generate: ({ fromMs, untilMs }, context) => {
    const target = context.members[0] ?? "leader";
    return [
      at(fromMs).transferLeader(target),
      at(fromMs).isolate(target),
      at(fromMs).shutDown(target, { withinMs: shutdownLimitMs(context) }),
      at(untilMs).healNetwork(),
      at(untilMs).restart("all"),
    ];
  },
};

/** Makes one of these events happen at a member, which fails at a random step of its work on it. */
export const faultsAtEvents: FaultClass = {
  name: "faultsAtEvents",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const target = anyMember(context);
    const midMs = (fromMs + untilMs) >> 1;
    const replacingFiles = ["renameStarted", "renamed", "directorySyncStarted", "backendSyncStarted"] as const;
    const { moments, events } = oneOf<{ moments: Moments; events: readonly PlannedFault[] }>(random, [
      {
        moments: [...replacingFiles, "snapshotWritten", "snapshotChunkReceived", "snapshotInstalled"],
        events: [at(fromMs).isolate(target), at(midMs).healNetwork()],
      },
      { moments: replacingFiles, events: [at(fromMs + 50).defragment(target)] },
      { moments: ["voteRequested", "leaderElected"], events: [at(fromMs + 50).transferLeader("follower")] },
      // The load causes these.
      { moments: ["logSyncStarted", "backendSynced", "logCompacted", "compactionStarted"], events: [] },
    ]);
    const by = oneOf(random, ["kill", "powerLoss", "powerLoss", "powerLossOfAll", "terminate", "defragment"]);
    return [
      at(fromMs).interrupt({ after: oneOf(random, moments), by, forMs: 20 }),
      ...events,
      at(untilMs).restart("all"),
    ];
  },
};
type Moments = readonly [CriticalMoment, ...CriticalMoment[]];

/** In turn, a step with which a member replaces its backend, and one of its everyday work. */
const fileSteps = [
  ["snapshotWritten", "segmentsChanged"],
  ["renameStarted", "backendSyncStarted"],
  ["snapshotSynced", "fileRemoved"],
  ["renamed", "backendSynced"],
  ["directorySyncStarted", "logSyncStarted"],
] as const;

/**
 * Crashes at each step in turn, from a random one on. Random choices would need several runs to meet all of them. A
 * complete defragmentation precedes each crash in everyday work, which then shows whether its result is durable.
 */
export function everyFileStep(context: GenerationContext): PlannedFault[] {
  const { random, safetyMs } = context;
  const faults: PlannedFault[] = [];
  const crashAt = (ms: number, after: CriticalMoment): PlannedFault =>
    at(ms).interrupt({ after, by: oneOf(random, ["kill", "powerLoss", "powerLoss"]), forMs: 1 });
  let turn = random.below(fileSteps.length);
  for (let fromMs = 150; fromMs < safetyMs; fromMs += between(random, { min: 700, max: 800 })) {
    const [replacing, everyday] = fileSteps[turn++ % fileSteps.length] ?? fileSteps[0];
    const target = anyMember(context);
    faults.push(
      crashAt(fromMs, replacing),
      at(fromMs).defragment(target),
      at(fromMs + 50).restart("all"),
      at(fromMs + 200).defragment(target),
      crashAt(fromMs + 400, everyday),
      at(fromMs + 550).restart("all"),
    );
  }
  return faults;
}

/** Kills the member at a random time in the first part of its next compaction. */
export const crashesInCompactions: FaultClass = {
  name: "crashesInCompactions",
  generate: ({ fromMs }, { random }) => [
    at(fromMs).interrupt({ after: "compactionStarted", by: "kill", delayMs: random.below(120), forMs: 10 }),
  ],
};

/** Kills a member before it has committed anything else to its new backend. */
export const crashesAfterDefragment = ({ powerLoss }: { readonly powerLoss: boolean }): FaultClass => ({
  name: "crashesAfterDefragment",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyMember(context);
    return [
      at(fromMs).defragment(target),
      { atMs: fromMs, fault: { fault: "kill", target, powerLoss } },
      at(untilMs).restart("all"),
    ];
  },
});

/** Faults that meet a member while it catches up, from this time on. */
export type Disturbance = (target: string, fromMs: number, context: GenerationContext) => readonly PlannedFault[];

export const undisturbed: Disturbance = () => [];

export const crashWhileCatchingUp: Disturbance = (target, fromMs, { random }) => {
  const crashMs = fromMs + random.below(400);
  return [at(crashMs).powerLoss(target), at(crashMs).restart("all")];
};

/**
 * The sender and the receiver of the snapshot defragment. A slow disk lets that overlap with the transfer. The restart
 * shows which backend is on the disk.
 */
export const defragmentsWhileCatchingUp: Disturbance = (target, fromMs, { random }) => {
  const byMs = oneOf(random, [20, 50, 100]);
  const untilMs = fromMs + 300 + 6 * byMs;
  return [
    at(fromMs).slowFile(target, { file: "snapshot", call: "sync", byMs }),
    at(fromMs).interrupt({ after: "snapshotChunkSent", by: "defragment" }),
    at(fromMs).interrupt({ after: "snapshotChunkReceived", by: "defragment", delayMs: oneOf(random, [0, 0, byMs]) }),
    at(untilMs).mendDisk(target),
    at(untilMs).kill(target),
    at(untilMs).restart("all"),
  ];
};

/** A slow link stretches the transfer of the snapshot, so that a fault of its sender or receiver meets the middle of it. */
export const faultsInTransfer: Disturbance = (target, fromMs, { random }) => {
  const faultAfter = (after: CriticalMoment): PlannedFault => {
    const by = withProbability(random, 65) ? "defragment" : oneOf(random, ["kill", "powerLoss", "terminate"]);
    return at(fromMs).interrupt({ after, by, delayMs: random.below(200), forMs: 20 });
  };
  return [
    at(fromMs).slowLinks(target, { bytesPerSecond: oneOf(random, [4_000_000, 8_000_000]) }),
    faultAfter("snapshotChunkSent"),
    faultAfter("snapshotChunkReceived"),
    at(fromMs + 1_200).healNetwork(),
    at(fromMs + 1_200).restart("all"),
  ];
};

/** The member falls behind again while it installs a snapshot. */
export const slowWhileCatchingUp: Disturbance = (target, fromMs, { random }) => [
  at(fromMs).slowDisk(target, oneOf(random, [30, 100, 300])),
  at(fromMs + 600).slowDisk(target, 0),
];

/** Delays one kind of file operation, so that other steps overtake it. */
export const slowStepWhileCatchingUp: Disturbance = (target, fromMs, { random }) => {
  const file = oneOf(random, ["log", "backend", "backend", "snapshot"]);
  const call = file === "log" ? "sync" : oneOf(random, ["sync", "rename"]);
  const byMs = between(random, { min: 200, max: 2_000 });
  return [at(fromMs).slowFile(target, { file, call, byMs }), at(fromMs + byMs).mendDisk(target)];
};

/** The time that an operator mostly needs for a leadership transfer. */
const transferMs = 120;

/**
 * A member misses entries twice in a row, and needs a snapshot each time. etcd keeps its whole log for 30 s after it has
 * sent a snapshot, so the second absence has another leader. A restart of all members ends those 30 s, and shows what the
 * disks hold.
 */
export const relapses = (disturbance: Disturbance): FaultClass => ({
  name: "relapses",
  generate: ({ fromMs, untilMs }, context) => {
    const { random, members } = context;
    const target = anyMember(context);
    const [first = target, second = first] = members.filter((member) => member !== target);
    const healedMs = untilMs + transferMs;
    const againMs = healedMs + between(random, { min: 200, max: 450 });
    const backMs = againMs + untilMs - fromMs;
    const endMs = backMs + between(random, { min: 400, max: 1_600 });
    return [
      at(fromMs).transferLeader(first),
      at(fromMs + transferMs).isolate(target),
      at(healedMs).healNetwork(),
      ...disturbance(target, healedMs, context),
      at(againMs - 50).transferLeader(second),
      at(againMs).isolate(target),
      at(backMs).healNetwork(),
      at(endMs).killAll(),
      at(endMs).restart("all"),
    ];
  },
});

/** A member misses entries. Mostly its process and its watches stay alive. */
export const absences = (disturbance: Disturbance): FaultClass => ({
  name: "absences",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyMember(context);
    const absence = withProbability(context.random, 85)
      ? [at(fromMs).isolate(target), at(untilMs).healNetwork()]
      : [at(fromMs).kill(target), at(untilMs).restart("all")];
    return [...absence, ...disturbance(target, untilMs, context)];
  },
});

/**
 * The first member leads. Then slow links make the others repeat their requests, and the leader or its messages are held
 * up until it is deposed. Afterwards old messages meet new requests.
 */
export const lateLeaders: FaultClass = {
  name: "lateLeaders",
  generate: ({ fromMs, untilMs }, { random, link, members }) => {
    const delayMs = between(random, { min: 150, max: 500 });
    const heldMs = fromMs + Math.floor(0.45 * (untilMs - fromMs));
    const [hold, release] = withProbability(random, 25)
      ? [at(heldMs).pause("leader"), at(untilMs).resume("all")]
      : [at(heldMs).clogLinks("leader"), at(untilMs).healNetwork()];
    return [
      at(fromMs).transferLeader(members[0] ?? "follower"),
      at(fromMs).links({ ...link, minDelayMs: delayMs, maxDelayMs: delayMs }),
      hold,
      at(heldMs).links(link),
      release,
    ];
  },
};

/** All links delay by seconds for a moment. Later messages queue behind the delayed ones. */
export const longDelays: FaultClass = {
  name: "longDelays",
  generate: ({ fromMs, untilMs }, { random, link }) => [
    at(fromMs).links({ ...link, minDelayMs: 500, maxDelayMs: untilMs - fromMs }),
    at(fromMs + between(random, { min: 50, max: 500 })).links(link),
  ],
};

/** All logs are slow to write and sync, which widens the time in which an early answer can be lost. */
export const slowDisksThroughout = ({ members, random }: GenerationContext): PlannedFault[] => {
  const byMs = oneOf(random, [5, 10, 20]);
  return members.map((member) => at(0).slowFile(member, { file: "log", byMs }));
};
