/*
 * Builds planned faults that read as sentences: `at(2_000).isolate("leader")`.
 */
import { lastSite } from "./fault-fields.ts";
import type { FaultName, FaultOf, FaultTarget, Interrupt, LinkParameters, PlannedFault } from "./faults.ts";

type MemberChanges = Omit<FaultOf<"changeMembers">, "fault">;
/** The fields of a fault apart from its target. All but the needed ones are optional. */
type Options<Name extends FaultName, Needed extends keyof FaultOf<Name> = never> = Pick<FaultOf<Name>, Needed> &
  Partial<Omit<FaultOf<Name>, "fault" | "target">>;

function methodsAt(atMs: number) {
  const planned = <Name extends FaultName>(fault: { readonly fault: Name } & NoInfer<FaultOf<Name>>) => ({
    atMs,
    fault,
  });
  return {
    kill: (target: FaultTarget) => planned({ fault: "kill", target, powerLoss: false }),
    /** The member's machine loses power, and unsynced data is lost too. */
    powerLoss: (target: FaultTarget) => planned({ fault: "kill", target, powerLoss: true }),
    killAll: () => planned({ fault: "killAll", powerLoss: false }),
    powerLossOfAll: () => planned({ fault: "killAll", powerLoss: true }),
    /** In a scenario of a user, a role means the node that was stopped in that role. `resume` and `mendDisk` are alike. */
    restart: (target: FaultTarget | "all") => planned({ fault: "restart", target }),
    pause: (target: FaultTarget) => planned({ fault: "pause", target }),
    resume: (target: FaultTarget | "all") => planned({ fault: "resume", target }),
    isolate: (target: FaultTarget) => planned({ fault: "isolate", target }),
    cutOneWay: (ends: { readonly from: FaultTarget; readonly to: FaultTarget }) =>
      planned({ fault: "cutOneWay", ...ends }),
    /**
     * Each group lists names or roles, and each "follower" is another node. With a role, the remaining nodes form one further
     * group, as in `partition(["leader", "follower"])`. With only names, each remaining node is cut off from all others.
     */
    partition: (...groups: (readonly FaultTarget[])[]) => planned({ fault: "partition", groups }),
    healNetwork: () => planned({ fault: "healNetwork" }),
    links: (law: LinkParameters) => planned({ fault: "linkLaw", law }),
    copyDisk: (target: FaultTarget, label: string) => planned({ fault: "copyDisk", target, label }),
    restoreDisk: (label: string) => planned({ fault: "restoreDisk", label }),
    rollBackDisk: (label: string) => planned({ fault: "rollBackDisk", label }),
    wipeDisk: (target: FaultTarget) => planned({ fault: "wipeDisk", target }),
    clockJump: (target: FaultTarget, byMs: number) => planned({ fault: "clockJump", target, byMs }),
    wrongClock: (target: FaultTarget, byMs: number) => planned({ fault: "wrongClock", target, byMs }),
    clockDrift: (target: FaultTarget, ppm: number) => planned({ fault: "clockDrift", target, ppm }),
    slowDisk: (target: FaultTarget, byMs: number) => planned({ fault: "slowDisk", target, byMs }),
    fillDisk: (target: FaultTarget) => planned({ fault: "fillDisk", target }),
    defragment: (target: FaultTarget) => planned({ fault: "defragment", target }),
    disarmAlarms: () => planned({ fault: "disarmAlarms" }),
    failSync: (target: FaultTarget, how: { readonly persistent: boolean }) =>
      planned({ fault: "failSync", target, ...how }),
    damageLog: (target: FaultTarget) => planned({ fault: "damageLog", target }),
    damageRecord: (target: FaultTarget) => planned({ fault: "damageRecord", target }),
    flipValue: (target: FaultTarget) => planned({ fault: "flipValue", target }),
    mendDisk: (target: FaultTarget) => planned({ fault: "mendDisk", target }),
    clogLinks: (target: FaultTarget) => planned({ fault: "clogLinks", target }),
    addVoter: (target: string) => planned({ fault: "addMember", target, learner: false }),
    addLearner: (target: string) => planned({ fault: "addMember", target, learner: true }),
    removeMember: (target: FaultTarget) => planned({ fault: "removeMember", target }),
    promoteMember: (target: string) => planned({ fault: "promoteMember", target }),
    /** Several changes in one step; absent lists are empty. */
    changeMembers: (change: Partial<MemberChanges>) =>
      planned({ fault: "changeMembers", add: [], addLearners: [], remove: [], promote: [], demote: [], ...change }),
    transferLeader: (target: FaultTarget) => planned({ fault: "transferLeader", target }),
    /** By default at the next such moment, without delay, at the member where it occurs, and for one second. */
    interrupt: ({ after, by, ...rest }: Pick<Interrupt, "after" | "by"> & Partial<Omit<Interrupt, "fault">>) =>
      planned({ fault: "interrupt", after, by, target: "self", count: 1, delayMs: 0, forMs: 1_000, ...rest }),
    changeRelease: (target: FaultTarget, version: string) => planned({ fault: "changeRelease", target, version }),
    enableDowngrade: (version: string) => planned({ fault: "enableDowngrade", version }),
    terminate: (target: FaultTarget) => planned({ fault: "terminate", target }),
    shutDown: (target: FaultTarget, how: Options<"shutDown", "withinMs">) =>
      planned({ fault: "shutDown", target, ...how }),
    /** By default all calls on all files. */
    slowFile: (target: FaultTarget, how: Options<"slowFile", "byMs">) =>
      planned({ fault: "slowFile", target, call: "any", file: "any", ...how }),
    /** By default a quarter of the calls. */
    lateFileCalls: (target: FaultTarget, how: Options<"lateFileCalls", "byMs">) =>
      planned({ fault: "lateFileCalls", target, percent: 25, ...how }),
    /** By default the next call on any file fails with EIO. */
    failFile: (target: FaultTarget, how: Options<"failFile"> = {}) =>
      planned({ fault: "failFile", target, call: "any", file: "any", error: "EIO", persistent: false, ...how }),
    /** By default without a delay and without a limit. */
    slowLinks: (target: FaultTarget | "all", how: Options<"slowLinks">) =>
      planned({ fault: "slowLinks", target, delayMs: 0, bytesPerSecond: 0, ...how }),
    /** By default all of them. */
    silenceConnections: (target: FaultTarget, how: Options<"silenceConnections"> = {}) =>
      planned({ fault: "silenceConnections", target, ...how }),
    delayLink: (link: Omit<FaultOf<"delayLink">, "fault">) => planned({ fault: "delayLink", ...link }),
    /** `from` has opened the connection: a node, "all" or "client". By default, nothing of the message arrives. */
    breakConnection: (how: Omit<FaultOf<"breakConnection">, "fault">) => planned({ fault: "breakConnection", ...how }),
    /** `from` and `to` are a node, "all" or "client". Only a core gets this fault and the next two. */
    loseMessage: (message: Omit<FaultOf<"loseMessage">, "fault">) => planned({ fault: "loseMessage", ...message }),
    delayMessage: (message: Omit<FaultOf<"delayMessage">, "fault">) => planned({ fault: "delayMessage", ...message }),
    repeatMessage: (message: Omit<FaultOf<"repeatMessage">, "fault">) =>
      planned({ fault: "repeatMessage", ...message }),
    /** By default all of them. */
    lagConnections: (target: FaultTarget, how: Options<"lagConnections"> = {}) =>
      planned({ fault: "lagConnections", target, percent: 100, ...how }),
    /** By default at every site, each time, and for one second. */
    stall: (target: FaultTarget | "all", how: Options<"stall", "byMs">) =>
      planned({
        fault: "stall",
        target,
        firstSite: 1,
        lastSite,
        restMs: 0,
        forMs: 1_000,
        watchMs: 0,
        percent: 100,
        ...how,
      }),
    /** By default the member panics at a random failpoint, and restarts after one second. */
    failpoint: (target: FaultTarget, how: Options<"failpoint"> = {}) =>
      planned({ fault: "failpoint", target, point: "*", action: "panic", forMs: 1_000, ...how }),
    damageDisk: (target: FaultTarget, how: Options<"damageDisk", "how">) =>
      planned({ fault: "damageDisk", target, seed: 0, ...how }),
    operation: (target: FaultTarget, name: string) => planned({ fault: "operation", target, name }),
    /** By default at the next send within one second. */
    dropClient: (target: FaultTarget | "all", how: Options<"dropClient"> = {}) =>
      planned({ fault: "dropClient", target, count: 1, forMs: 1_000, ...how }),
    healAll: () => planned({ fault: "healAll" }),
  };
}

type Methods = ReturnType<typeof methodsAt>;
/** If a fault has no method, the compiler reports its name as a missing property of `at`. Only phases and points plan the others. */
type WithoutMethod = Exclude<
  FaultName,
  ReturnType<Methods[keyof Methods]>["fault"]["fault"] | "healCore" | "dropReply" | "delayRequest" | "failRead"
>;

/** The faults that can be planned for one moment. */
export type Moment = { [Method in keyof Methods]: (...fields: Parameters<Methods[Method]>) => PlannedFault } & {
  [Name in WithoutMethod]: never;
};

/** A time in milliseconds after the start of the run, rounded down. */
export const at = (ms: number): Moment => methodsAt(Math.max(0, Math.floor(ms)));
