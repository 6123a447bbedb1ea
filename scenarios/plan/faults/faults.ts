/*
 * The faults of both worlds, one row each. The type `Fault`, the reader of plans, `faultline list faults` and the
 * decision whether a drill can make a fault all follow from the rows. If a world cannot make a fault, it records it in
 * the history as "skipped".
 */
import {
  byTag,
  type Fields,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  type ValuesOf,
  wholeNumber,
} from "../../shape.ts";
import { type Ability, abilities, type DrilledTargets } from "./abilities.ts";
import {
  bytesPerSecond,
  damageKinds,
  driftPpm,
  type FaultField,
  failpointName,
  fileCalls,
  interruptKinds,
  linkParameters,
  milliseconds,
  naming,
  several,
  signedMs,
  site,
  version,
} from "./fault-fields.ts";
import { type CountedKind, type FaultHarm, type FaultTraits, peerPartitionText } from "./fault-traits.ts";
import { abilitiesAt, momentNames } from "./moments.ts";

export type { FaultTarget, LinkParameters } from "./fault-fields.ts";

type FaultFields = { readonly [field: string]: FaultField };

/** What a history records of a fault that was made. */
export interface RecordedFault {
  readonly names: readonly string[];
  /** The names as a text: "n1", or "n1 and n2". `are` is the verb that fits them. */
  readonly members: string;
  readonly are: "is" | "are";
  readonly detail: string;
  readonly started?: readonly string[];
  readonly isUnfinished?: true;
  readonly isOfThread?: true;
}

interface FaultRow<Own extends FaultFields = FaultFields, Optional = FaultFields> {
  /** One sentence for lists and reports. */
  readonly meaning: string;
  readonly fields: Own;
  /** The fields that a plan may leave out. */
  readonly optional?: Optional;
  /** One plain sentence for a step of a report. The values of the fields are absent if only the history is known. */
  phrase(made: RecordedFault & Partial<ValuesOf<Own>>): string;
  /** What a drill must be able to do. The ability says which targets have it. */
  readonly needs: Ability;
  /** Further abilities, which depend on the values of the fields. */
  alsoNeeds?(fault: ValuesOf<Own>): readonly Ability[];
  /** The fault that ends this one. Absent: it ends by itself, or only with `healAll`, or never. */
  readonly repair?: "restart" | "resume" | "healNetwork" | "mendDisk";
  /** It ends other faults and breaks nothing. */
  readonly isRepair?: true;
  /** It may end a process. Faults that make a member lose state do not count. */
  readonly mayStop?: true;
  readonly traits: FaultTraits;
  readonly harm: FaultHarm;
  /** With some values of its fields, the fault tests something else, and counts as this kind. */
  readonly variant?: { readonly kind: CountedKind; when(fault: Partial<ValuesOf<Own>>): boolean };
}

const row = <Own extends FaultFields, Optional extends FaultFields = Record<never, never>>(
  described: FaultRow<Own, Optional>,
): FaultRow<Own, Optional> => described;

const moment = oneOfTexts(momentNames);
const interruptKind = oneOfTexts(interruptKinds);
const diskError = oneOfTexts(["EIO", "ENOSPC"]);
const failpointAction = oneOfTexts(["panic", "sleep"]);
const stalledPlaces = oneOfTexts(["waiting"]);
const damageKind = oneOfTexts(damageKinds);
const seed = wholeNumber({ min: 0, max: 2 ** 32 - 1 });
const target = naming("target");
const clientPort = wholeNumber({ min: 1, max: 65_535 });
const member = naming("member");
const joiner = naming("joiner");

const percent = (ppm: number): string => `${Number((ppm / 10_000).toPrecision(3))} %`;
function fileCallText(member: string, call = "any", file = "any"): string {
  // A server may have no snapshot at all.
  const files = file === "snapshot" ? "any snapshot file" : `the ${file === "any" ? "files" : file}`;
  return `${call === "any" ? "change" : call} of ${files} of ${member}`;
}

const rows = {
  /** SIGKILL. With powerLoss, unsynced data may be lost, torn or replaced by zeros. */
  kill: row({
    meaning: "A node is killed (SIGKILL). In a power loss, it can also lose the data that it has not synced.",
    fields: { target, powerLoss: trueOrFalse },
    phrase: ({ members, powerLoss }) => `${members} ${powerLoss ? "loses power" : "is killed"}`,
    needs: "processes",
    alsoNeeds: ({ powerLoss }) => (powerLoss ? ["powerLoss"] : []),
    repair: "restart",
    mayStop: true,
    traits: { kind: "kill", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: false },
    variant: { kind: "powerLoss", when: ({ powerLoss }) => powerLoss === true },
  }),
  killAll: row({
    meaning: "All nodes are killed, or lose power, at the same time.",
    fields: { powerLoss: trueOrFalse },
    phrase: ({ powerLoss }) => `all members ${powerLoss ? "lose power" : "are killed"}`,
    needs: "processes",
    alsoNeeds: ({ powerLoss }) => (powerLoss ? ["powerLoss"] : []),
    repair: "restart",
    mayStop: true,
    traits: { kind: "kill", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
    variant: { kind: "powerLoss", when: ({ powerLoss }) => powerLoss === true },
  }),
  restart: row({
    meaning: "Nodes that are down restart from their disks.",
    fields: { target: naming("target or all") },
    phrase: ({ members, are }) => `${members} ${are} started again`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: false },
  }),
  pause: row({
    meaning: "A node stops running until it is resumed (SIGSTOP).",
    fields: { target },
    phrase: ({ members }) => `${members} is paused`,
    needs: "processes",
    repair: "resume",
    traits: { kind: "pause", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "paused", disk: "none", clock: false, mayStallLeader: true },
  }),
  resume: row({
    meaning: "A paused node continues (SIGCONT).",
    fields: { target: naming("target or all") },
    phrase: ({ members }) => `the pause of ${members} ends`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Clients still reach the member. */
  isolate: row({
    meaning: "A node is partitioned from all other nodes. Clients still reach it.",
    fields: { target },
    phrase: ({ members }) => `${members} is cut off from the other members`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "partition", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  cutOneWay: row({
    meaning: "Messages from one node to another are lost. The opposite direction still works.",
    fields: { from: target, to: target },
    phrase: ({ names }) => `messages from ${names.join(" to ")} are lost`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "cutOneWay", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  partition: row({
    meaning: "The nodes are split into groups that cannot reach each other.",
    fields: { groups: several(several(target)) },
    phrase: ({ members, detail }) =>
      detail === peerPartitionText
        ? `${members} ${detail}`
        : `the members are partitioned${detail && ` into ${detail}`}`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "partition", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  healNetwork: row({
    meaning: "All links work again.",
    fields: {},
    phrase: () => "all links work again",
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  linkLaw: row({
    meaning: "Links delay, lose, repeat and reorder messages.",
    fields: { law: linkParameters },
    phrase: ({ law }) =>
      law === undefined
        ? "the delay and the loss of the links change"
        : `the links delay messages by up to ${law.maxDelayMs} ms and lose ${percent(law.lossPpm)} of them`,
    needs: "processes",
    alsoNeeds: ({ law }) => (law.lossPpm > 0 ? ["loss"] : law.maxDelayMs > 0 ? ["delay"] : []),
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  copyDisk: row({
    meaning: "A member's disk is copied, so that a later fault can restore it.",
    fields: { target, label: name },
    phrase: ({ members }) => `the disk of ${members} is copied`,
    needs: "oldDisk",
    traits: { kind: "none", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Kills the member and restores the labelled copy of its own disk. The member stays down. */
  restoreDisk: row({
    meaning: "A member is killed, and its files are replaced with an old copy.",
    fields: { label: name },
    phrase: ({ members }) => `${members} is killed and gets the old copy of its disk`,
    needs: "oldDisk",
    traits: { kind: "lostDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "oldCopy", clock: false, mayStallLeader: true },
  }),
  /** As `restoreDisk`, but the files keep their identities, as after the rollback of a virtual machine. */
  rollBackDisk: row({
    meaning: "A member is killed, and its whole disk is rolled back, as with a snapshot of a virtual machine.",
    fields: { label: name },
    phrase: ({ members }) => `${members} is killed and its whole disk is rolled back`,
    needs: "oldDisk",
    traits: { kind: "lostDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "oldCopy", clock: false, mayStallLeader: true },
  }),
  /** Kills the member and empties its disk. The member stays down. */
  wipeDisk: row({
    meaning: "A member is killed, and its disk is emptied.",
    fields: { target },
    phrase: ({ members }) => `${members} is killed and its disk is emptied`,
    needs: "oldDisk",
    traits: { kind: "lostDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "emptied", clock: false, mayStallLeader: true },
  }),
  clockJump: row({
    meaning: "A node's clock jumps ahead or back.",
    fields: { target, byMs: signedMs },
    phrase: ({ members, byMs }) =>
      `the clock of ${members} jumps${byMs ? ` ${byMs < 0 ? "back" : "ahead"} by ${Math.abs(byMs)} ms` : ""}`,
    needs: "clockJump",
    traits: { kind: "clockAhead", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: true, mayStallLeader: true },
    variant: { kind: "clockBack", when: ({ byMs = 0 }) => byMs < 0 },
  }),
  /** From now on the member's clock runs at (1 + ppm/10^6) times its normal speed. */
  clockDrift: row({
    meaning: "A node's clock runs fast or slow.",
    fields: { target, ppm: driftPpm },
    phrase: ({ members, ppm }) =>
      `the clock of ${members} ${ppm ? `runs ${percent(Math.abs(ppm))} ${ppm < 0 ? "slower" : "faster"}` : ppm === 0 ? "runs at its normal speed" : "changes its speed"}`,
    needs: "clockDrift",
    traits: { kind: "clockDrift", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: true, mayStallLeader: true },
  }),
  /** Each sync takes that much longer. */
  slowDisk: row({
    meaning: "Each sync of a node's disk takes longer.",
    fields: { target, byMs: milliseconds },
    phrase: ({ members, byMs }) =>
      byMs === undefined
        ? `the disk of ${members} changes its speed`
        : `each sync of ${members} ${byMs === 0 ? "is fast again" : `takes ${byMs} ms longer`}`,
    needs: "slowSync",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "slow", clock: false, mayStallLeader: true },
  }),
  /** Only the space reserved for the log is left, so the backend cannot commit. */
  fillDisk: row({
    meaning: "A node's disk is full.",
    fields: { target },
    phrase: ({ members }) => `the disk of ${members} is full`,
    needs: "fullDisk",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "fullDisk", stores: true, effect: "write", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** The file shrinks to its contents. */
  defragment: row({
    meaning: "A member's backend file is defragmented.",
    fields: { target },
    phrase: ({ members, isUnfinished }) =>
      isUnfinished
        ? `a defragmentation of ${members}, which began earlier, does not finish`
        : `${members} is defragmented`,
    needs: "processes",
    traits: { kind: "defragment", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Disarms all NOSPACE alarms, and those raised within the next seconds. Members with an alarm get free space. */
  disarmAlarms: row({
    meaning: "An operator disarms the alarms that stop writes.",
    fields: {},
    phrase: () => "an operator disarms the alarms",
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The next sync fails. With persistent, every sync does until the disk is repaired. */
  failSync: row({
    meaning: "A sync of a node's disk fails. The data that it should have synced may be lost.",
    fields: { target, persistent: trueOrFalse },
    phrase: ({ members, persistent }) =>
      persistent === undefined
        ? `the disk of ${members} begins to fail syncs`
        : `${persistent ? "every" : "the next"} sync of ${members} fails`,
    needs: "failingSync",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedSync", stores: true, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** Kills the member and flips one bit anywhere in its log. The member stays down. */
  damageLog: row({
    meaning: "A member is killed, and one bit of its write-ahead log flips.",
    fields: { target },
    phrase: ({ members }) => `${members} is killed and a bit of its log flips`,
    needs: "logDamage",
    traits: { kind: "damageDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "damaged", clock: false, mayStallLeader: true },
  }),
  /** The member keeps running until it reads that record. */
  damageRecord: row({
    meaning: "One bit of a record in a member's backend flips, so that its checksum is wrong.",
    fields: { target },
    phrase: ({ members }) => `a bit of a stored record of ${members} flips`,
    needs: "valueFlip",
    traits: { kind: "damageDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "damaged", clock: false, mayStallLeader: true },
  }),
  /** As after a flip in memory, before the checksum was computed. The member keeps running. */
  flipValue: row({
    meaning: "One bit of a stored value flips while the member runs, and its checksum matches the new value.",
    fields: { target },
    phrase: ({ members }) => `a bit of a stored value of ${members} flips`,
    needs: "valueFlip",
    traits: { kind: "damageDisk", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "damaged", clock: false, mayStallLeader: true },
  }),
  /** There is free space again, and syncs succeed at full speed. The process is not restarted. */
  mendDisk: row({
    meaning: "A node's disk has free space again, and works at full speed without errors.",
    fields: { target },
    phrase: ({ members }) => `the disk of ${members} is repaired`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Links from and to the member hold all messages, up to a bound, until they are healed. */
  clogLinks: row({
    meaning: "The links of a node hold all messages back, and deliver them at once when the network heals.",
    fields: { target },
    phrase: ({ members }) => `the links of ${members} hold all messages`,
    needs: "clog",
    repair: "healNetwork",
    traits: { kind: "clogLinks", stores: true, effect: "made", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The member's process starts once it is added. */
  addMember: row({
    meaning: "An operator adds a member to the running cluster, as a voter or as a learner.",
    fields: { target: joiner, learner: trueOrFalse },
    phrase: ({ members, learner }) => `an operator adds ${members}${learner ? " as a learner" : ""}`,
    needs: "processes",
    traits: { kind: "membership", stores: false, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The member's process ends by itself. */
  removeMember: row({
    meaning: "An operator removes a member from the cluster for good.",
    fields: { target },
    phrase: ({ members }) => `an operator removes ${members}`,
    needs: "processes",
    mayStop: true,
    traits: { kind: "membership", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The operator waits until the learner has caught up. */
  promoteMember: row({
    meaning: "An operator promotes a learner to voter.",
    fields: { target: member },
    phrase: ({ members }) => `an operator promotes ${members}`,
    needs: "processes",
    traits: { kind: "membership", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  changeMembers: row({
    meaning: "An operator adds, removes, promotes and demotes several members in one step.",
    fields: {
      add: several(joiner),
      addLearners: several(joiner),
      remove: several(target),
      promote: several(member),
      demote: several(target),
    },
    phrase: ({ members }) => `an operator changes the membership of ${members}`,
    needs: "manyChanges",
    mayStop: true,
    traits: { kind: "membership", stores: false, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  transferLeader: row({
    meaning: "An operator asks the leader to transfer leadership to another member.",
    fields: { target },
    phrase: ({ members }) => `an operator transfers leadership to ${members}`,
    needs: "processes",
    traits: { kind: "transferLeader", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: false },
  }),
  /** It waits at all members and repairs itself. `healAll` and `healCore` cancel it. */
  interrupt: row({
    meaning: "A fault waits for a critical moment, such as a vote, an append or a snapshot.",
    fields: {
      after: moment,
      /** 1: the next such moment, 2: the one after it, and so on. */
      count: wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }),
      by: interruptKind,
      /** "self" is the member at which the moment occurs. */
      target: naming("target or self"),
      /** Time from the moment to the fault. With 0, a crash of "self" loses the remaining outputs of the same step. */
      delayMs: milliseconds,
      /**
       * Time from the fault to its repair. A repair of links heals all links. `slowDisk` delays each sync by this time,
       * but at most by 500 ms. With `stallDisk`, the disk answers no call until the repair. With `failDisk`, its next
       * call fails with EIO: at a moment before a call, that call. The member may stop, and stays down then.
       */
      forMs: milliseconds,
    },
    phrase: ({ members, detail }) =>
      members === "" ? `a fault ${detail}` : `${members} triggers a fault as ${detail}`,
    needs: "processes",
    alsoNeeds: ({ after }) => abilitiesAt(after),
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /**
   * Restarts a running member with another release, such as 3.6.0. A lower release is skipped unless the member's log
   * is empty, or a downgrade to that release has lowered the cluster version. A drill needs a binary of that release.
   */
  changeRelease: row({
    meaning: "A member restarts with another release, as in an upgrade or a downgrade.",
    fields: { target, version },
    phrase: ({ members, version }) =>
      `${members} restarts with ${version === undefined ? "another release" : `release ${version}`}`,
    needs: "otherRelease",
    mayStop: true,
    traits: { kind: "changeRelease", stores: false, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The operator asks the leader once. */
  enableDowngrade: row({
    meaning: "An operator enables a downgrade of the cluster version.",
    fields: { version },
    phrase: ({ version }) => `an operator enables a downgrade${version === undefined ? "" : ` to ${version}`}`,
    needs: "otherRelease",
    traits: { kind: "changeRelease", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A drill kills a member that takes longer than two seconds. The simulator kills it at once. */
  terminate: row({
    meaning: "A node is asked to shut down (SIGTERM), and is killed if it takes too long.",
    fields: { target },
    optional: { withinMs: milliseconds },
    phrase: ({ members }) => `${members} is shut down`,
    needs: "processes",
    repair: "restart",
    mayStop: true,
    traits: { kind: "shutDown", stores: true, effect: "stop", blame: "period", isDelay: false, starts: true },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A drill fails if the member reports an error, or is late; etcd gets more time. The simulator kills it at once. */
  shutDown: row({
    meaning: "A node is asked to shut down (SIGTERM), and must end within a time limit and without an error.",
    fields: { target, withinMs: milliseconds },
    phrase: ({ members }) => `${members} is shut down`,
    needs: "processes",
    repair: "restart",
    mayStop: true,
    traits: { kind: "shutDown", stores: true, effect: "stop", blame: "period", isDelay: false, starts: true },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A delayed call has no effect before its delay ends. The simulator delays syncs instead. */
  slowFile: row({
    meaning: "A node's writes, syncs or renames of some files take longer.",
    fields: { target, ...fileCalls, byMs: milliseconds },
    phrase: ({ members, call, file, byMs }) =>
      byMs === undefined
        ? `the disk of ${members} changes its speed`
        : `each ${fileCallText(members, call, file)} takes ${byMs} ms longer`,
    needs: "fileCalls",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "slow", clock: false, mayStallLeader: true },
  }),
  /** Each call is late with the probability `percent`, by a random time up to `byMs`. Synchronous calls never are. */
  lateFileCalls: row({
    meaning: "Some asynchronous file calls of a node with inProcess begin late, so later calls can overtake them.",
    fields: { target, byMs: wholeNumber({ min: 1, max: 60_000 }), percent: wholeNumber({ min: 1, max: 100 }) },
    phrase: ({ members, byMs }) =>
      `some asynchronous file calls of ${members} begin ${byMs ? `up to ${byMs} ms ` : ""}late, so later ones can overtake them`,
    needs: "threadPool",
    repair: "mendDisk",
    traits: { kind: "slowDisk", stores: true, effect: "slowCall", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The next such call fails, or with persistent each one. The simulator makes a sync fail instead. */
  failFile: row({
    meaning: "A node's writes, syncs or renames of some files fail with EIO or ENOSPC.",
    fields: { target, ...fileCalls, error: diskError, persistent: trueOrFalse },
    phrase: ({ members, call, file, error, persistent }) =>
      error === undefined
        ? `the disk of ${members} begins to report errors`
        : `${persistent ? "each" : "the next"} ${fileCallText(members, call, file)} fails with ${error}`,
    needs: "fileCalls",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedWrite", stores: true, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
    variant: { kind: "failedSync", when: ({ call }) => call === "sync" },
  }),
  failRead: row({
    meaning: "A node's next read of a file fails with EIO.",
    fields: { target },
    phrase: ({ members }) => `the next read of ${members} fails with EIO`,
    needs: "reads",
    repair: "mendDisk",
    mayStop: true,
    traits: { kind: "failedRead", stores: false, effect: "failedCall", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "errors", clock: false, mayStallLeader: true },
  }),
  /** The delay and the limit apply to each link from and to the member. The simulator skips it. */
  slowLinks: row({
    meaning: "The links of a node have a long delay or a limited bandwidth.",
    fields: { target: naming("target or all"), delayMs: milliseconds, bytesPerSecond },
    phrase: ({ members }) => `the links of ${members} become slow`,
    needs: "slowLinks",
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A firewall that loses its state does this. No repair ends it, so the members must reconnect. */
  silenceConnections: row({
    meaning:
      "The open connections between a node and its peers, or one of them, drop all further data. New connections work.",
    fields: { target },
    /** Only the connection at this position among the open ones, modulo their number. Only simulated stores have it. */
    optional: { connection: wholeNumber({ min: 0, max: 1_000_000 }) },
    phrase: ({ members, names }) =>
      names.length === 2
        ? `an open connection from ${names.join(" to ")} falls silent, while new ones work`
        : `the open connections of ${members} fall silent`,
    needs: "silence",
    traits: { kind: "silenceConnections", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated etcd members have it. */
  delayLink: row({
    meaning: "Messages from one node to another are delayed. The opposite direction keeps its speed.",
    fields: { from: target, to: target, delayMs: milliseconds },
    phrase: ({ names, delayMs }) =>
      `messages from ${names.join(" to ")} are delayed${delayMs === undefined ? "" : ` by ${delayMs} ms`}`,
    needs: "oneWayDelay",
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated stores and stock etcd have it. Each direction of a connection lags with the probability `percent`. */
  lagConnections: row({
    meaning:
      "Open connections between a node and its peers hold their data back until the network heals. New connections work.",
    fields: { target, percent: wholeNumber({ min: 1, max: 100 }) },
    phrase: ({ members, percent = 100 }) =>
      `${percent < 100 ? "some" : "all"} open connections of ${members} hold their data back, while new ones work`,
    needs: "oneWayDelay",
    repair: "healNetwork",
    traits: { kind: "lagConnections", stores: true, effect: "lag", blame: "period", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only the points of a folder have this fault and the next, because they know the port. */
  dropReply: row({
    meaning: "The next reply on one connection is lost, and that connection is reset. Both nodes keep running.",
    fields: { from: target, to: target, clientPort },
    phrase: ({ names }) => `the reply from ${names.join(" to ")} is lost, and its connection is reset`,
    needs: "connections",
    repair: "healNetwork",
    traits: { kind: "lostReply", stores: false, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  delayRequest: row({
    meaning: "One connection holds its requests back until the network heals, so a retry can overtake them.",
    fields: { from: target, to: target, clientPort },
    phrase: ({ names }) => `the request from ${names.join(" to ")} is held back, while other connections work`,
    needs: "connections",
    repair: "healNetwork",
    traits: { kind: "lateRequest", stores: false, effect: "lag", blame: "period", isDelay: true, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated stores and stock etcd have it. A history has one event for each site at which a goroutine has stalled. */
  stall: row({
    meaning: "A node's goroutines sleep before some locks, sends and selects, or its threads before some system calls.",
    fields: {
      target: naming("target or all"),
      firstSite: site,
      lastSite: site,
      /** A goroutine sleeps between half of this time and all of it. */
      byMs: wholeNumber({ min: 1, max: 60_000 }),
      /** The mean time after which the same site stalls again. */
      restMs: milliseconds,
      /** The time after which the fault ends by itself. */
      forMs: milliseconds,
      /** A site that a goroutine passes during the first `watchMs` of the fault never stalls. So only rare steps stall. */
      watchMs: milliseconds,
      /** The share of the sites that stall. Each site decides once. */
      percent: wholeNumber({ min: 1, max: 100 }),
    },
    optional: {
      /**
       * "waiting": only those that wait for work sleep, once at each site. They wake between `byMs` and `byMs + forMs`
       * after the fault has begun. `restMs` and `watchMs` have no effect, and `percent` falls after the first eight sites.
       */
      where: stalledPlaces,
    },
    phrase: ({ members, detail, isOfThread }) =>
      `a ${isOfThread ? "thread" : "goroutine"} of ${members} stalls for ${detail}`,
    needs: "goroutines",
    traits: { kind: "stall", stores: true, effect: "made", blame: "none", isDelay: true, starts: false },
    harm: { node: "stalled", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** It acts once, and a member that panics restarts after `forMs`. The simulator skips it. */
  failpoint: row({
    meaning: "A member panics or sleeps at a failpoint. This needs an etcd that was built with gofail.",
    /** If several failpoints match `point`, the drill picks one at random. */
    fields: { target, point: failpointName, action: failpointAction, forMs: milliseconds },
    phrase: ({ members, detail }) => `${members} gets a failpoint (${detail})`,
    needs: "failpoints",
    mayStop: true,
    traits: { kind: "failpoint", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /**
   * Kills the member, which stays down. It is skipped if the damaged members of the run would be no minority. `seed`
   * chooses the file and the place.
   */
  damageDisk: row({
    meaning: "A node is killed. Then one bit of a file flips, a file is truncated, or its disk is emptied.",
    fields: { target, how: damageKind, seed },
    phrase: ({ members, detail }) => `${members} is killed, and ${detail || "its files are damaged"}`,
    needs: "diskDamage",
    traits: { kind: "damageDisk", stores: true, effect: "made", blame: "damage", isDelay: false, starts: false },
    harm: { node: "none", disk: "damaged", clock: false, mayStallLeader: true },
  }),
  /** It waits up to `forMs` for the send with the number `count` to the target. The next fault waits meanwhile. */
  dropClient: row({
    meaning: "A client closes its connection just after it has sent a request, and does not read the answer.",
    fields: { target: naming("target or all"), count: wholeNumber({ min: 1, max: 1_000 }), forMs: milliseconds },
    phrase: ({ members }) => `a client of ${members} leaves during its call`,
    needs: "clients",
    traits: { kind: "dropClient", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Operations wait for each other. Other faults do not wait for them. */
  operation: row({
    meaning: "An operator runs an operation that the store file defines, such as a snapshot.",
    fields: { target, name },
    phrase: ({ members, name }) => `an operator runs ${name ?? "an operation"} at ${members}`,
    needs: "operations",
    traits: { kind: "operation", stores: true, effect: "made", blame: "operation", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /**
   * The named members run and work again, and so do the links among them. All other members stay down, paused, isolated
   * or slow. Two things are repaired everywhere: full disks have free space, and alarms are disarmed. One full disk
   * stops the writes of the whole cluster by design.
   */
  healCore: row({
    meaning: "The faults of a quorum of members end. The other members keep theirs.",
    fields: { members: several(member) },
    phrase: ({ members }) => `the faults of ${members} end`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: false, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: false },
  }),
  healAll: row({
    meaning: "All nodes, links and disks are repaired.",
    fields: {},
    phrase: ({ started }) =>
      started === undefined ? "all faults end" : `all faults end, which starts ${started.join(", ")} again`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: false },
  }),
};

export type FaultName = keyof typeof rows;
/** The faults with these names. */
export type FaultOf<Names extends FaultName> = {
  [Name in Names]: ValuesOf<{ fault: Shape<Name> } & (typeof rows)[Name]["fields"]> &
    Partial<ValuesOf<NonNullable<(typeof rows)[Name]["optional"]>>>;
}[Names];
/** One fault as plain data. `fault` names it, and `faultline list faults` explains it. */
export type Fault = FaultOf<FaultName>;
/** A fault that waits for a critical moment at a member, and repairs itself. */
export type Interrupt = FaultOf<"interrupt">;

/** A fault with its time from the start of the run. */
export interface PlannedFault {
  readonly atMs: number;
  readonly fault: Fault;
  /** In a user's scenario: Faultline has generated this fault, so it gets no warning if it does nothing. */
  readonly isRandom?: boolean;
  /** In a user's scenario: a role in a repair means the node of the fault that has the same number. */
  readonly pair?: number;
}

export const faultTable: { readonly [Name in FaultName]: FaultRow } = rows;
export const faultNames = Object.keys(rows) as readonly FaultName[];

/** Histories also name faults that have no row, such as those of clients. */
export const isFaultName = (text: string): text is FaultName => Object.hasOwn(rows, text);

/** Returns undefined for the name of a fault that has no row. */
export const traitsOfFault = (name: string): FaultTraits | undefined =>
  isFaultName(name) ? rows[name].traits : undefined;

/** Returns undefined for the name of a fault that has no row. */
export const harmOfFault = (name: string): FaultHarm | undefined => (isFaultName(name) ? rows[name].harm : undefined);

/** The names of the faults whose traits pass the test. */
export const faultsWith = (test: (traits: FaultTraits) => boolean): readonly FaultName[] =>
  faultNames.filter((fault) => test(rows[fault].traits));

/** The names of the faults whose harm passes the test. */
export const faultsThatHarm = (test: (harm: FaultHarm) => boolean): readonly FaultName[] =>
  faultNames.filter((fault) => test(rows[fault].harm));

/** By the name of the fault. */
export const faultShapes: Fields = Object.fromEntries(
  faultNames.map((fault) => [
    fault,
    objectOf({ fault: oneOfTexts(faultNames), ...faultTable[fault].fields }, faultTable[fault].optional ?? {}),
  ]),
);
export const faultShape = byTag("fault", faultShapes);

/** The members on which a drill can make the fault. */
export const drilledOn = (fault: FaultName): DrilledTargets => abilities[faultTable[fault].needs].on;

/** What a drill must be able to do in order to make the fault. For an interrupt, see `allAbilitiesOf`. */
export function abilitiesOf(fault: Fault): readonly Ability[] {
  const described = faultTable[fault.fault];
  return [described.needs, ...(described.alsoNeeds?.(fault) ?? [])];
}

/** The fault that ends this one, and with it all others of its kind. A disk is repaired only at the fault's target. */
export function repairOf(fault: Fault): Fault | undefined {
  const { repair } = faultTable[fault.fault];
  if (repair === undefined) return undefined;
  if (repair === "healNetwork") return { fault: repair };
  return { fault: repair, target: repair === "mendDisk" && "target" in fault ? fault.target : "all" };
}

/** Whether it only ends other faults. A disk that is slower by 0 ms is a repaired one. */
export const isRepair = (fault: Fault): boolean =>
  faultTable[fault.fault].isRepair === true || (fault.fault === "slowDisk" && fault.byMs === 0);

/** As {@link isRepair}, for the name in a history. */
export const isRepairName = (name: string): boolean => isFaultName(name) && faultTable[name].isRepair === true;

/** Whether the fault makes a read fail. A correct program may then report that its data is wrong. */
export const failsRead = (fault: Fault): boolean => faultTable[fault.fault].traits.kind === "failedRead";

/** Whether the fault may end a process. Faults that make a member lose state do not count. */
export function mayStopMember(fault: Fault): boolean {
  const made = fault.fault === "interrupt" ? fault.by : fault.fault;
  return isFaultName(made) ? faultTable[made].mayStop === true : made.startsWith("powerLoss");
}
