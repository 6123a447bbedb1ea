/*
 * What the faults of programs and their kinds do, for `faultline list faults`. The types demand a row for each.
 */
import type { FaultName } from "../plan/faults.ts";
import type { ProgramFault } from "./faults.ts";
import type { ProgramFaultKind } from "./seeds/program-faults.ts";

export const programFaultMeanings: { readonly [Name in Exclude<ProgramFault["fault"]["fault"], FaultName>]: string } = {
  cutOff: "The messages of a client are held without an error, and arrive after the repair.",
  disconnect: "The connections of a client break, and new ones are refused.",
  loseReply: "The next call of a client takes effect, but its connection breaks before the reply.",
  slowClient: "Each message of a client takes longer, in both directions.",
  killProcess: "A process of the program is killed (SIGKILL).",
  restartProcess: "A process of the program runs again from its beginning.",
  pauseProcess: "A process of the program stops running while time goes on (SIGSTOP).",
  resumeProcess: "A paused process of the program continues.",
  moveClock: "The wall clock of a process of the program jumps.",
  stallProcess: "Goroutines of a Go package sleep before the locks, sends and selects of some functions.",
  compact: "An operator compacts at the current revision.",
};

export const faultKindMeanings: { readonly [Kind in ProgramFaultKind]: string } = {
  partitions: "Members are cut off from each other, or a client from all members.",
  crashes: "One member or all crash or lose power, and restart.",
  pauses: "A member stops running for a while.",
  lostReplies: "Calls take effect, but their replies are lost.",
  compactions: "An operator compacts again and again.",
  criticalMoments: "A client is disconnected or cut off just before or after a request, a reply or an event.",
  processCrashes: "A process of the program is killed and restarted.",
  processPauses: "A process of the program is paused for a while.",
  clockJumps:
    "The wall clock of a process of the program is ahead or behind for a while; in faultline run only for a Go package.",
  slowClients: "The messages of a client take longer for a while.",
  slowDisks: "The syncs of a member take longer for a while.",
  stalls: "Goroutines of a Go package in virtual time sleep at locks, sends and selects.",
};
