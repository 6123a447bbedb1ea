/*
 * The actions of an operator: changes of the membership and of the release, and maintenance.
 */
import { name, trueOrFalse } from "../../shape.ts";
import { naming, several, version } from "./fault-fields.ts";
import { member, row, target } from "./row.ts";

const joiner = naming("joiner");

export const operatorFaults = {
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
  /** Operations wait for each other. Other faults do not wait for them. */
  operation: row({
    meaning: "An operator runs an operation that the store file defines, such as a snapshot.",
    fields: { target, name },
    phrase: ({ members, name }) => `an operator runs ${name ?? "an operation"} at ${members}`,
    needs: "operations",
    traits: { kind: "operation", stores: true, effect: "made", blame: "operation", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
};
