/*
 * The setup and the steps of the raft scope in plain words.
 */
import { unreachable } from "../../../core/raft-only.ts";
import { counted } from "../../../core/text.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { FinalCheck, RaftSetup } from "./plan/setup.ts";
import type { MemberChange, MemberStep, MessageStep, RaftStep } from "./plan/step.ts";

type Told = Pick<StoryStep, "kind" | "text">;

const fault = (text: string): Told => ({ kind: "fault", text });
const call = (text: string): Told => ({ kind: "call", text });
const other = (text: string): Told => ({ kind: "step", text });

export function setupText({ voters, learners, slowDisks, config }: RaftSetup): string {
  return [
    `the cluster starts with ${counted(voters, "voter")}${learners > 0 ? ` and ${counted(learners, "learner")}` : ""}`,
    ...(slowDisks ? ["slow disks"] : []),
    ...(config.preVote ? [] : ["no pre-vote"]),
    ...(config.checkQuorum ? [] : ["no check-quorum"]),
    ...(config.leaseReads ? ["lease reads"] : []),
    `an election timeout of ${config.electionTicks} ticks`,
  ].join(", ");
}

const finalDuties: { readonly [Check in FinalCheck]: string } = {
  none: "the run ends",
  "minority-down": "the faults end, and the cluster must work while a minority is down",
  requests: "the faults end, and the cluster must elect a leader and answer requests",
  transfer: "the faults end, and the cluster must work and then transfer leadership",
  disturbance: "the faults end, and the leader must stay in office while links outside its quorum fail",
  "lost-leader": "the faults end, and the cluster must work and then replace a leader that is cut off",
  "stalled-disk": "the faults end, and the cluster must work while one disk stalls",
  removal: "the faults end, and the cluster must work and then remove a member",
};

export const finishText = ({ finalCheck }: RaftSetup): string => finalDuties[finalCheck];

export function tell(step: RaftStep): Told {
  switch (step.step) {
    case "deliver":
      return other(`${step.to} receives ${messageText(step)}`);
    case "drop":
      return fault(`${messageText(step)} to ${step.to} is lost`);
    case "duplicate":
      return fault(`${step.to} receives ${messageText(step)}, and a copy stays in flight`);
    case "redeliver":
      return fault(`${step.to} receives ${messageText(step)} again`);
    case "partition":
      return fault(`the links between ${step.members.join(", ") || "no member"} and the other members are cut`);
    case "heal":
      return fault("all links work again");
    case "settle":
      return other("all messages arrive and all writes finish");
    case "run":
      return other(`all members run for ${counted(step.ticks, "tick")}`);
    default:
      // All other steps affect one member.
      return tellAtMember(step);
  }
}

function tellAtMember(step: MemberStep): Told {
  const { member } = step;
  switch (step.step) {
    case "tick":
      return other(`the clock of ${member} advances by ${counted(step.ticks, "tick")}`);
    case "sync":
      return other(`the disk of ${member} finishes up to ${counted(step.writes, "write")}`);
    case "batch":
      return other(`${member} handles its next ${counted(step.inputs, "input")} together`);
    case "start":
      return other(`${member} starts`);
    case "connect":
      return other(`${member} connects to ${step.to}`);
    case "compact":
      return other(`${member} compacts its log`);
    case "sendSnapshot":
      return other(`${member} sends a snapshot to ${step.to}`);
    case "sendEntries":
      return other(
        `${member} sends ${step.to} up to ${counted(step.entries, "entry", "entries")}, from ${step.back} before the end of its log`,
      );
    case "write":
      return call(`a client writes ${counted(step.commands, "command")} at ${member}`);
    case "read":
      return call(`a client reads at ${member}`);
    case "change":
      return call(`an operator asks ${member} to ${step.changes.map(changeText).join(" and ")}`);
    case "transfer":
      return call(`an operator asks ${member} to transfer leadership to ${step.to}`);
    case "cut":
      return fault(`messages from ${member} to ${step.to} are lost from now on`);
    case "pause":
      return fault(`${member} is paused for ${counted(step.ticks, "tick")}`);
    case "crash":
      return fault(`${member} loses power`);
    case "crashAfter":
      return fault(`${member} will lose power after ${counted(step.outputs, "more output")}`);
    case "setClockBack":
      return fault(`the wall clock of ${member} is set back`);
    case "copyDisk":
      return fault(`the disk of ${member} is copied`);
    case "restoreDisk":
    case "restoreFiles":
      return fault(`${member} gets an old copy of its disk`);
    case "wipeDisk":
      return fault(`the disk of ${member} is emptied`);
    case "damageLog":
      return fault(`a bit flips in the log of ${member}`);
    case "probeCrash":
      return fault(`the log of ${member} is read as after a power loss`);
    case "probeDamage":
      return fault(`the log of ${member} is read with a flipped bit`);
    default:
      return unreachable(step);
  }
}

const messageText = ({ type, from }: MessageStep): string =>
  `the message "${type.replace(/[A-Z]/g, " $&").toLowerCase()}" from ${from}`;

function changeText({ change, member }: MemberChange): string {
  if (change === "addLearner") return `add ${member} as a learner`;
  return change === "addVoter" ? `add ${member} as a voter` : `${change} ${member}`;
}
