/*
 * The situations that a drill can observe. A run that holds says little unless it met the situation that its scenario is
 * about.
 */

/** What each situation means. */
export const situations = {
  leaderChanged: "a new leader was elected",
  snapshotInstalled: "a member installed a snapshot of the leader",
  memberRestarted: "a member served again after its process had ended",
  pauseTookEffect: "a paused member stopped answering",
  historyCompacted: "a compaction succeeded",
  watchCompacted: "a compaction cancelled a watch",
} as const;

/** Something that a drill must observe to show that it tested what its scenario is for. */
export type Situation = keyof typeof situations;

/** How often a run met each situation. Absent: the drill could not observe it. */
export type SituationCounts = { readonly [Name in Situation]?: number };
