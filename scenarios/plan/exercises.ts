/*
 * Exercises use the parts of a member that a history does not record, and check the answers themselves. They run beside
 * the load, under the faults, and again with stricter checks on the healed cluster. Drills and
 * the simulator of etcd run them.
 */
import { listOf, objectOf, oneOfTexts, trueOrFalse, type ValueOf, wholeNumber } from "../shape.ts";

/**
 * `beside`: whether it can run beside the load. "unordered": only in a plan without a check that explains every revision,
 * because the history lacks its writes. "never": it needs a healthy cluster.
 */
export const exercises = {
  records: { beside: "always", meaning: "users, roles and leases change just before background tasks begin" },
  reads: { beside: "always", meaning: "all forms of a range, and hashes, agree at one revision" },
  watches: { beside: "always", meaning: "many watches share a stream, with own ids, filters and fragments" },
  backups: { beside: "always", meaning: "snapshots are downloaded, abandoned, and compared with the store" },
  monitoring: { beside: "always", meaning: "probes, metrics and the status describe the member" },
  administration: { beside: "never", meaning: "alarms, peer URLs, leadership and downgrades change" },
  rights: { beside: "never", meaning: "authentication is enabled, and every interface obeys the rights" },
  keys: { beside: "unordered", meaning: "writes work with unusual keys, values and options" },
  leases: { beside: "unordered", meaning: "leases share a keep-alive stream, move their keys, and expire" },
  queues: { beside: "unordered", meaning: "locks and elections work with cancelled calls and with observers" },
  v2: { beside: "unordered", meaning: "the keys, directories, conditions, expiry and watches of API v2 work" },
  oddRequests: {
    beside: "never",
    meaning: "each call is sent with missing fields, boundary values and invalid values",
  },
  asRoot: { beside: "never", meaning: "other exercises run while authentication is enabled" },
  httpOptions: {
    beside: "never",
    meaning: "each method, query field and header of the HTTP interfaces of Faultline's member has its effect",
  },
} as const;
export type ExerciseName = keyof typeof exercises;
export const exerciseNames = Object.keys(exercises) as readonly ExerciseName[];

/** What an operator does with the whole cluster at the end of a run, in this order. The replicated state must stay. */
export const procedures = {
  restart: "shuts all members down, and starts them again",
  crash: "kills all members, and starts them again",
  defragment: "defragments all members, kills them, and starts them again",
  signTokens: "restarts all members with signed tokens",
  setQuota: "restarts all members with a quota that is nearly reached",
  waitMinutes: "restarts all members with the jobs that run every five minutes",
  restore: "saves a snapshot, and restores all members from it",
  forceNewCluster: "kills all members, and starts one with --force-new-cluster",
  movePeerPort: "moves a member to another peer port",
} as const;
export type Procedure = keyof typeof procedures;
export const procedureNames = Object.keys(procedures) as readonly Procedure[];

const names = listOf(oneOfTexts(exerciseNames));

export const plannedExercises = objectOf(
  {
    /** Beside the load. */
    during: names,
    /** After the final reads. */
    after: names,
    /** Mean pause between two steps of an exercise beside the load. */
    pauseMs: wholeNumber({ min: 1, max: 60_000 }),
    /** The share of their calls that goes through the JSON gateway. */
    gatewayPercent: wholeNumber({ min: 0, max: 100 }),
    procedures: listOf(oneOfTexts(procedureNames)),
  },
  {
    /** For a world in which calls are costly: the stories have fewer keys and rounds, and seldom a large request. */
    isSmall: trueOrFalse,
    /** For a world with few runs: the stories leave none of their costly steps to a later run. */
    isThorough: trueOrFalse,
  },
);
export type PlannedExercises = ValueOf<typeof plannedExercises>;
