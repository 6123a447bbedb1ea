/*
 * Describes a fault of a history in plain words.
 */
import type { FaultEvent, FlagEvent } from "./history.ts";

/** The fields of a planned fault that a history does not record. */
export interface FaultValues {
  readonly fault?: string;
  readonly powerLoss?: boolean;
  readonly byMs?: number;
  readonly ppm?: number;
}

type Phrase = (members: string, values: FaultValues) => string;

const phrases: { readonly [fault: string]: Phrase } = {
  kill: (member, { powerLoss }) => `${member} ${powerLoss ? "loses power" : "is killed"}`,
  killAll: (_all, { powerLoss }) => `all members ${powerLoss ? "lose power" : "are killed"}`,
  restart: (members) => (members === "" ? "restart" : `restart of ${members}`),
  pause: (member) => `${member} is paused`,
  resume: (members) => (members === "" ? "resume" : `the pause of ${members} ends`),
  isolate: (member) => `${member} is cut off from the other members`,
  cutOneWay: (pair) => `messages from ${pair.replace(", ", " to ")} are lost`,
  partition: () => "the members are partitioned",
  healNetwork: () => "all links work again",
  linkLaw: () => "the delay and loss of the links change",
  clogLinks: (member) => `the links of ${member} hold all messages`,
  copyDisk: (member) => `the disk of ${member} is copied`,
  restoreDisk: (member) => `${member} is killed and gets the old copy of its disk`,
  wipeDisk: (member) => `${member} is killed and its disk is emptied`,
  clockJump: (member, { byMs }) => `the clock of ${member} jumps${byMs === undefined ? "" : ` by ${byMs} ms`}`,
  clockDrift: (member, { ppm }) => `the clock of ${member} drifts${ppm === undefined ? "" : ` by ${ppm / 10_000} %`}`,
  slowDisk: (member, { byMs }) =>
    byMs === 0 ? `the disk of ${member} is fast again` : `syncs of ${member} take${byMs ? ` ${byMs} ms` : ""} longer`,
  fillDisk: (member) => `the disk of ${member} is full`,
  failSync: (member) => `a sync of ${member} fails`,
  damageLog: (member) => `the log of ${member} is damaged`,
  flipValue: (member) => `a stored value of ${member} is damaged`,
  mendDisk: (member) => `the disk of ${member} is repaired`,
  defragment: (member) => `${member} is defragmented`,
  disarmAlarms: () => "an operator disarms the alarms",
  addMember: (member) => `an operator adds ${member}`,
  removeMember: (member) => `an operator removes ${member}`,
  promoteMember: (member) => `an operator promotes ${member}`,
  changeMembers: (members) => `an operator changes the membership of ${members}`,
  transferLeader: (member) => `an operator transfers leadership to ${member}`,
  interrupt: (member) => `a timed fault${member === "" ? "" : ` at ${member}`}`,
  changeRelease: (member) => `${member} restarts with another release`,
  enableDowngrade: () => "an operator enables a downgrade",
  terminate: (member) => `${member} is shut down`,
  shutDown: (member) => `${member} is shut down`,
  slowFile: (member) => `the disk of ${member} is slow`,
  failFile: (member) => `the disk of ${member} fails`,
  slowLinks: (members) => `the links of ${members} are slow`,
  failpoint: (member) => `a failpoint of ${member}`,
  setting: () => "a setting of the members",
  healCore: (members) => `the faults of ${members} end`,
  healAll: () => "all faults end",
};

/** A fault without a phrase, such as one of Jepsen's nemesis, keeps its name. */
export function faultText(
  { fault, members, detail }: Pick<FaultEvent, "fault" | "members" | "detail">,
  values: FaultValues = {},
): string {
  const names = members.join(", ");
  const phrase = Object.hasOwn(phrases, fault) ? phrases[fault] : undefined;
  const text = phrase?.(names, values) ?? `${fault} ${names}`.trim();
  return ["", "asked for", `started ${names}`].includes(detail) ? text : `${text}: ${detail}`;
}

export const flagText = ({ given, passed, program }: Omit<FlagEvent, "type" | "atMs">): string =>
  passed === undefined ? `${program} runs without ${given}` : `${program} gets ${passed} instead of ${given}`;
