/*
 * The background jobs of a member, as features of a combined run. The search brings each pair of features together, and
 * the jobs of a run overlap: each is either nearly always at work, or begins in the same rounds at the same member.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { abilitiesAt, type CriticalMoment } from "../../plan/faults/moments.ts";
import { at } from "../../plan/faults/timeline.ts";
import { anyMagnitude, between, oneOf, someOf, withProbability } from "../../random-values.ts";
import type { Feature } from "../../search/generate/recipe.ts";
import { sequence } from "../../search/generate/sequence.ts";
import { anyMember } from "../../search/generate/swarm.ts";
import type { Topic } from "../../search/generate/topic.ts";
import { closeCompactions } from "../../search/generate/workload/costly.ts";
import { leases } from "../../search/generate/workload/lease.ts";
import type { OperationSource } from "../../search/generate/workload/source.ts";
import { statusQueries } from "../../search/generate/workload/status-queries.ts";
import { fromThePast, oneKeyFromFarBack } from "../../search/generate/workload/watch-kinds.ts";

interface Job {
  /** Returns the faults that start the job at that member and time. */
  readonly begin: (member: string, atMs: number, random: Random) => readonly PlannedFault[];
  /** The steps of the job. A crash at one of them leaves files that the next round finds. */
  readonly moments?: readonly CriticalMoment[];
  readonly topic?: Topic;
}

/** The time that a job may need before its round, for example to let a member fall behind. */
const leadMs = 700;

function inRounds(name: string, { begin, moments = [], topic }: Job): Feature {
  const editFaults: Topic["editFaults"] = (planned, context) => {
    // All jobs get the same stream here, and so the same rounds.
    const shared = { ...context, random: context.random.fork("rounds") };
    const random = context.random.fork(`job/${name}`);
    const member = anyMember(shared);
    const own = sequence({
      firstMs: leadMs + 100,
      endMs: context.safetyMs,
      fill: ({ fromMs }) => {
        const atMs = fromMs + anyMagnitude(random, { min: 1, max: 128 });
        const crashes = someOf(random, moments, withProbability(random, 30) ? 1 : 0).map((after) =>
          at(atMs - 1).interrupt({ after, by: oneOf(random, ["kill", "powerLoss"]), forMs: 20 }),
        );
        const items = withProbability(random, 80) ? [...crashes, ...begin(member, atMs, random)] : [];
        return { items, nextMs: fromMs + leadMs + between(shared.random, { min: 300, max: 900 }) };
      },
    });
    return [...planned, ...own];
  };
  return {
    needs: moments.flatMap(abilitiesAt),
    fits: ({ excludesFaults }) => excludesFaults !== true,
    generate: () => ({ ...topic, editFaults }),
  };
}

const replacingFiles = ["snapshotWritten", "snapshotSynced", "renameStarted", "renamed"] as const;

const begunJobs: { readonly [name: string]: Job } = {
  defragmentation: { begin: (member, atMs) => [at(atMs).defragment(member)], moments: replacingFiles },
  snapshot: {
    begin: (member, atMs) => [at(atMs - leadMs).isolate(member), at(atMs).healNetwork()],
    moments: [...replacingFiles, "snapshotInstalled"],
    topic: { config: { snapshotEntries: 8, snapshotCatchUpEntries: 2 } },
  },
  transfer: { begin: (member, atMs, random) => [at(atMs).transferLeader(oneOf(random, [member, "follower"]))] },
  shutdown: { begin: (member, atMs) => [at(atMs).terminate(member), at(atMs + 100).restart("all")] },
  start: { begin: (member, atMs) => [at(atMs - 100).kill(member), at(atMs - 50).restart("all")] },
  // Makes the other jobs last longer.
  slowDisk: {
    begin: (member, atMs, random) => [
      at(atMs - 130).slowDisk(member, anyMagnitude(random, { min: 10, max: 200 })),
      at(atMs + 400).slowDisk(member, 0),
    ],
  },
};

const calling = (callsPerSecond: number, source: OperationSource): Topic => ({
  load: { groups: [{ clients: 2, callsPerSecond, sources: [source] }] },
});

const lastingJobs: { readonly [name: string]: (random: Random) => Topic } = {
  compaction: (random) => ({
    ...calling(3, closeCompactions(1, { backMax: oneOf(random, [0, 5, 20]), physical: withProbability(random, 30) })),
    config: { compactionEntriesPerTickMax: oneOf(random, [1, 2, 8]), compactionPauseMs: oneOf(random, [5, 20]) },
  }),
  hashing: (random) => ({
    ...calling(10, statusQueries(1)),
    config: oneOf<Partial<MemberConfig>>(random, [{}, { corruptCheckMs: 300 }, { compactHashCheckMs: 300 }]),
  }),
  expiry: () => calling(16, leases({ weight: 1, ttlSeconds: { min: 1, max: 2 }, uses: { min: 1, max: 3 } })),
  catchingUp: () => ({ load: { watchers: [fromThePast, fromThePast, oneKeyFromFarBack] } }),
};

export const jobs: { readonly [name: string]: Feature } = Object.fromEntries([
  ...Object.entries(begunJobs).map(([name, job]) => [name, inRounds(name, job)]),
  ...Object.entries(lastingJobs).map(([name, generate]) => [name, { generate }]),
  ["backup", { needs: ["exercises"], generate: () => ({ exercises: ["backups"] }) } satisfies Feature],
]);
