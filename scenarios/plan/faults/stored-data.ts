/*
 * The faults that take stored data from a node, or change it. No repair undoes them.
 */
import { name, oneOfTexts, wholeNumber } from "../../shape.ts";
import { damageKinds } from "./fault-fields.ts";
import { row, target } from "./row.ts";

const damageKind = oneOfTexts(damageKinds);
const seed = wholeNumber({ min: 0, max: 2 ** 32 - 1 });

export const storedDataFaults = {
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
};
