/*
 * The steps that control other faults: one begins a fault at a critical moment, and two end all faults.
 */
import { oneOfTexts, trueOrFalse, wholeNumber } from "../../shape.ts";
import { interruptKinds, milliseconds, naming, several } from "./fault-fields.ts";
import { abilitiesAt, momentNames } from "./moments.ts";
import { member, row } from "./row.ts";

/** Random faults of etcd's members never use `syncStarted`, because their log and their backend have moments of their own. */
const moment = Object.assign(oneOfTexts(momentNames), { choices: momentNames.filter((it) => it !== "syncStarted") });
const interruptKind = oneOfTexts(interruptKinds);

export const controlFaults = {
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
    /** As for the fault `kill`. */
    optional: { tears: trueOrFalse },
    phrase: ({ members, detail }) =>
      members === "" ? `a fault ${detail}` : `${members} triggers a fault as ${detail}`,
    needs: "processes",
    alsoNeeds: ({ after }) => abilitiesAt(after),
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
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
