/*
 * Exercises use the parts of a member that a history does not record, and check the answers themselves. Each runs beside
 * the load, under the faults, and again with stricter checks on the healed cluster. Only drills run them.
 */
import { listOf, objectOf, oneOfTexts, type ValueOf, wholeNumber } from "../shape.ts";

/** `writesKeys`: beside the load, it adds revisions that the history lacks. */
export const exercises = {
  records: { writesKeys: false, meaning: "users, roles and leases change just before background tasks begin" },
  reads: { writesKeys: false, meaning: "all forms of a range, and hashes, agree at one revision" },
  watches: { writesKeys: false, meaning: "many watches share a stream, with own ids, filters and fragments" },
  backups: { writesKeys: false, meaning: "snapshots are downloaded, abandoned, and compared with the store" },
  monitoring: { writesKeys: false, meaning: "probes, metrics and the status describe the member" },
  administration: { writesKeys: false, meaning: "alarms, peer URLs, leadership and downgrades change" },
  rights: { writesKeys: false, meaning: "authentication is enabled, and every interface obeys the rights" },
  keys: { writesKeys: true, meaning: "unusual keys, values and options of writes" },
  leases: { writesKeys: true, meaning: "leases share a keep-alive stream, move their keys, and expire" },
  queues: { writesKeys: true, meaning: "locks and elections, with cancelled calls and observers" },
  v2: { writesKeys: true, meaning: "files, directories, conditions, expiry and watches of API v2" },
} as const;
export type ExerciseName = keyof typeof exercises;
export const exerciseNames = Object.keys(exercises) as readonly ExerciseName[];

/** What an operator does with the whole cluster at the end of a run. The replicated state must stay the same. */
export const procedures = {
  restart: "shuts all members down, and starts them again",
  crash: "kills all members, and starts them again",
  defragment: "defragments all members, kills them, and starts them again",
  restore: "saves a snapshot, and restores all members from it",
  forceNewCluster: "kills all members, and starts one with --force-new-cluster",
} as const;
export type Procedure = keyof typeof procedures;
export const procedureNames = Object.keys(procedures) as readonly Procedure[];

const names = listOf(oneOfTexts(exerciseNames));

export const plannedExercises = objectOf({
  /** Beside the load. If one of them writes keys, the plan must have no check that explains every revision. */
  during: names,
  /** After the final reads. */
  after: names,
  /** Mean pause between two steps of an exercise beside the load. */
  pauseMs: wholeNumber({ min: 1, max: 60_000 }),
  /** The share of their calls that goes through the JSON gateway. */
  gatewayPercent: wholeNumber({ min: 0, max: 100 }),
  procedures: listOf(oneOfTexts(procedureNames)),
});
export type PlannedExercises = ValueOf<typeof plannedExercises>;
