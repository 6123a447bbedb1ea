/*
 * The faults of both worlds, as plain data. If a world cannot produce a fault, it records it in the history as
 * "skipped".
 */

/** The member that a fault affects: its name, or a role that is looked up when the fault occurs. */
export type FaultTarget = string | "leader" | "follower";

/** How a link carries messages. Delays are one-way; probabilities are in parts per million. */
export interface LinkParameters {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly lossPpm: number;
  readonly duplicatePpm: number;
  /** Probability that a message is delayed by up to ten times maxDelayMs, so that later messages overtake it. */
  readonly reorderPpm: number;
}

/** The outputs of a member at which an `interrupt` can happen. Each text continues "A member …". */
export const criticalMoments = {
  recoveryAsked: "asks another member what it may have lost",
  voteRequested: "requests a vote",
  voteAnswered: "answers a vote request",
  leaderElected: "becomes leader",
  transferStarted: "tells its successor to campaign",
  appendSent: "sends entries to a follower",
  appendAccepted: "acknowledges entries",
  appendRejected: "rejects entries",
  logWritten: "writes to its log",
  segmentsChanged: "creates, truncates or removes a log segment",
  logCompacted: "compacts its log",
  backendSyncStarted: "starts a sync of its backend",
  writeForwarded: "forwards a write to the leader",
  readForwarded: "asks the leader for a read index",
  renewalForwarded: "forwards a lease renewal to the leader",
  replySent: "sends a successful reply",
  snapshotChunkSent: "sends a snapshot chunk",
  snapshotChunkReceived: "acknowledges a snapshot chunk",
  snapshotInstalled: "has installed a snapshot",
  membersChanged: "applies a membership change",
  alarmsChanged: "applies a change of alarms",
} as const;
export type CriticalMoment = keyof typeof criticalMoments;

export const interruptKinds = ["kill", "powerLoss", "pause", "isolate", "clogLinks", "slowDisk"] as const;

/** A fault that waits for a critical moment at any member and repairs itself. `healAll` and `healCore` cancel it. */
export interface Interrupt {
  readonly fault: "interrupt";
  readonly after: CriticalMoment;
  /** 1: the next such moment, 2: the one after it, and so on. */
  readonly count: number;
  readonly by: (typeof interruptKinds)[number];
  /** "self" is the member at which the moment occurs. */
  readonly target: FaultTarget | "self";
  /** Time from the moment to the fault. With 0, a crash of "self" loses the remaining outputs of the same step. */
  readonly delayMs: number;
  /**
   * Time from the fault to its repair. A repair of links heals all links. `slowDisk` delays each sync by this time, but at
   * most by 500 ms.
   */
  readonly forMs: number;
}

export type Fault =
  | Interrupt
  /** SIGKILL. With powerLoss, unsynced data may be lost, torn or replaced by zeros. */
  | { readonly fault: "kill"; readonly target: FaultTarget; readonly powerLoss: boolean }
  | { readonly fault: "killAll"; readonly powerLoss: boolean }
  /** Starts the named member, or all members that are down. */
  | { readonly fault: "restart"; readonly target: FaultTarget | "all" }
  | { readonly fault: "pause"; readonly target: FaultTarget }
  | { readonly fault: "resume"; readonly target: FaultTarget | "all" }
  /** Cuts the links between the member and all other members in both directions. Clients still reach it. */
  | { readonly fault: "isolate"; readonly target: FaultTarget }
  /** Messages in this direction are lost; the other direction works. */
  | { readonly fault: "cutOneWay"; readonly from: FaultTarget; readonly to: FaultTarget }
  /** Members in different groups cannot exchange messages. */
  | { readonly fault: "partition"; readonly groups: readonly (readonly string[])[] }
  | { readonly fault: "healNetwork" }
  | { readonly fault: "linkLaw"; readonly law: LinkParameters }
  /** Stores a copy of the member's current disk under that label. */
  | { readonly fault: "copyDisk"; readonly target: FaultTarget; readonly label: string }
  /** Kills the member and restores the labelled copy of its own disk. The member stays down. */
  | { readonly fault: "restoreDisk"; readonly label: string }
  /** Kills the member and empties its disk. The member stays down. */
  | { readonly fault: "wipeDisk"; readonly target: FaultTarget }
  | { readonly fault: "clockJump"; readonly target: FaultTarget; readonly byMs: number }
  /** From now on the member's clock runs at (1 + ppm/10^6) times its normal speed. */
  | { readonly fault: "clockDrift"; readonly target: FaultTarget; readonly ppm: number }
  /** Each sync takes that much longer. */
  | { readonly fault: "slowDisk"; readonly target: FaultTarget; readonly byMs: number }
  /**
   * The member's disk is full until it is repaired. Only the space reserved for the log is left, so the backend cannot
   * commit.
   */
  | { readonly fault: "fillDisk"; readonly target: FaultTarget }
  /** The member's backend file shrinks to its contents. */
  | { readonly fault: "defragment"; readonly target: FaultTarget }
  /**
   * An operator disarms all NOSPACE alarms, and those raised within the next seconds. Members with an alarm get free
   * space.
   */
  | { readonly fault: "disarmAlarms" }
  /**
   * The next sync of the member's disk reports an error. With persistent, every sync does until the disk is repaired.
   */
  | { readonly fault: "failSync"; readonly target: FaultTarget; readonly persistent: boolean }
  /** Kills the member and flips one bit anywhere in its log. The member stays down. */
  | { readonly fault: "damageLog"; readonly target: FaultTarget }
  /** Flips one bit of a value in the member's backend. The member is not notified and keeps running. */
  | { readonly fault: "flipValue"; readonly target: FaultTarget }
  /**
   * The member's disk works normally again: there is free space, and syncs succeed at full speed. The process is not
   * restarted.
   */
  | { readonly fault: "mendDisk"; readonly target: FaultTarget }
  /** Links from and to the member hold all messages, up to a bound, until they are healed. Then all of them arrive. */
  | { readonly fault: "clogLinks"; readonly target: FaultTarget }
  /** An operator adds a member whose plan says `joins`. Its process starts once it is added. */
  | { readonly fault: "addMember"; readonly target: string; readonly learner: boolean }
  /** An operator removes a member for good. Its process ends by itself. */
  | { readonly fault: "removeMember"; readonly target: FaultTarget }
  /** An operator promotes a learner to voter as soon as it has caught up. */
  | { readonly fault: "promoteMember"; readonly target: string }
  /** An operator makes several membership changes in one step. */
  | {
      readonly fault: "changeMembers";
      readonly add: readonly string[];
      readonly addLearners: readonly string[];
      readonly remove: readonly FaultTarget[];
      readonly promote: readonly string[];
      readonly demote: readonly FaultTarget[];
    }
  /** An operator asks the leader to transfer leadership to that member. */
  | { readonly fault: "transferLeader"; readonly target: FaultTarget }
  /**
   * Restarts a running member with another release, such as 3.6.0. A lower release is skipped unless the member's log is
   * empty, or its backend shows that a downgrade to that release has lowered the cluster version.
   */
  | { readonly fault: "changeRelease"; readonly target: FaultTarget; readonly version: string }
  /** An operator asks the leader once to enable a downgrade to that version. */
  | { readonly fault: "enableDowngrade"; readonly version: string }
  /**
   * The named members run and work again, and so do the links among them. All other members stay down, paused, isolated
   * or slow.
   *
   * Two things are repaired everywhere: full disks have free space, and alarms are disarmed. One full disk stops the
   * writes of the whole cluster by design.
   */
  | { readonly fault: "healCore"; readonly members: readonly string[] }
  /** Everything is repaired, resumed and started. */
  | { readonly fault: "healAll" };

export type FaultName = Fault["fault"];
export interface PlannedFault {
  readonly atMs: number;
  readonly fault: Fault;
}

const stopping: readonly string[] = [
  "kill",
  "powerLoss",
  "killAll",
  "failSync",
  "fillDisk",
  "removeMember",
  "changeMembers",
  "changeRelease",
];

/** Whether the fault may end a process. Faults that make a member lose state do not count. */
export const mayStopMember = (fault: Fault): boolean =>
  stopping.includes(fault.fault === "interrupt" ? fault.by : fault.fault);

/**
 * Which members a drill can apply the fault to. "any": also etcd's. "any in netns": also etcd's, if each member has a
 * network and a disk of its own (`--network netns`). "own": only Faultline's, because it needs their fault points or
 * knowledge of what they synced. "none": only the simulator can make it.
 */
export const drilledOn: { readonly [Name in FaultName]: "any" | "any in netns" | "own" | "none" } = {
  kill: "any",
  killAll: "any",
  restart: "any",
  pause: "any",
  resume: "any",
  isolate: "any",
  cutOneWay: "any",
  partition: "any",
  healNetwork: "any",
  linkLaw: "any",
  copyDisk: "any",
  restoreDisk: "any",
  wipeDisk: "any",
  clockJump: "own",
  clockDrift: "own",
  slowDisk: "own",
  fillDisk: "any in netns",
  disarmAlarms: "any",
  failSync: "own",
  flipValue: "own",
  damageLog: "own",
  mendDisk: "any",
  clogLinks: "any",
  addMember: "any",
  removeMember: "any",
  promoteMember: "any",
  changeMembers: "own",
  transferLeader: "any",
  defragment: "any",
  interrupt: "none",
  changeRelease: "none",
  enableDowngrade: "none",
  healCore: "any",
  healAll: "any",
};

/** What each fault does, for `faultline list faults`. */
export const faultMeanings: { readonly [Name in FaultName]: string } = {
  kill: "A member's process is killed; with power loss its unsynced data is lost too.",
  killAll: "The processes of all members are killed.",
  restart: "Members that are down restart from their disks.",
  pause: "A member stops running for a while (SIGSTOP).",
  resume: "A paused member continues.",
  isolate: "A member can neither send to nor receive from any other member.",
  cutOneWay: "Messages from one member to another are lost in one direction only.",
  partition: "Groups of members cannot exchange messages.",
  healNetwork: "All links work again.",
  linkLaw: "Links delay, lose, repeat and reorder messages.",
  copyDisk: "A copy of a member's disk is stored.",
  restoreDisk: "A member's disk is restored from an old copy.",
  wipeDisk: "A member's disk is emptied.",
  clockJump: "A member's clock jumps.",
  clockDrift: "A member's clock runs fast or slow.",
  slowDisk: "A member's syncs take longer.",
  fillDisk: "A member's disk is full.",
  defragment: "A member's backend file is defragmented.",
  disarmAlarms: "An operator disarms the alarms that stop writes.",
  failSync: "A sync of a member's disk reports an error; unsynced data may be lost.",
  flipValue: "A bit of a stored value flips, and the member is not notified.",
  damageLog: "A bit of a member's log flips while the member is down.",
  mendDisk: "A member's disk is repaired.",
  clogLinks: "The links of a member hold all messages and later deliver them at once.",
  addMember: "An operator adds a member to the running cluster, as a voter or as a learner.",
  removeMember: "An operator removes a member from the cluster for good.",
  promoteMember: "An operator promotes a learner to voter.",
  changeMembers: "An operator adds, removes, promotes and demotes several members in one step.",
  transferLeader: "An operator asks the leader to transfer leadership to another member.",
  interrupt: "A fault waits for a critical moment, such as a vote, an append or a snapshot.",
  changeRelease: "A member restarts and reports another release, as in an upgrade or a downgrade.",
  enableDowngrade: "An operator enables a downgrade of the cluster version.",
  healCore: "A quorum of members is repaired; the others stay as they are.",
  healAll: "All members, links and disks are repaired.",
};
