/*
 * The kinds of scheduled events, what their fields mean, and the order of events at the same time: first faults, then
 * disks, messages, clients, ticks, and last the steps of gathered inputs and of reads that continue.
 */

/** `kind` of an event. */
export const kinds = {
  /** The phase schedule or the operator wakes up. With a function as payload: a delayed fault or repair. */
  phases: 0,
  /** An armed crash that no step has triggered: slot, process number. */
  crashDeadline: 1,
  /**
   * A log sync finished: slot, process number. Number: operations that became durable. Payload: the writeId to report.
   */
  logSynced: 2,
  /**
   * A backend sync finished: slot, process number. Number: the commit. Payload: the writeId to report, or undefined.
   */
  backendSynced: 3,
  /** The member learns that its log is durable: slot, process number. Number: the writeId. */
  writeDone: 9,
  /** The member learns that its backend is durable: slot, process number. Number: the writeId. */
  backendDone: 10,
  /** A password was hashed or compared: slot, process number. Payload: the member's input without the time. */
  passwordDone: 11,
  /** The inputs gathered for a member are stepped together: slot, process number. */
  gathered: 12,
  /** Slot and process number of the receiver. Number: slot of the sender. Payload: the message. */
  peerMessage: 4,
  /** Caller to member: slot. Payload: an Arrival of client-traffic.ts. */
  arrival: 5,
  /** Member to caller: slot is the CallerId. Payload: a Result of client-traffic.ts. */
  sessionInput: 6,
  /** Slot is the CallerId of a planned session. */
  sessionWake: 7,
  /** Slot, process number. */
  tick: 8,
  /** The member continues reads that did not fit into its last step: slot, process number. */
  continued: 13,
} as const;

/** Names of the kinds by number, for traces. */
export const kindNames: readonly string[] = Object.entries(kinds)
  .sort(([, a], [, b]) => a - b)
  .map(([name]) => name);

/** Order of each kind among events at the same time. */
export const kindOrders: readonly number[] = [0, 0, 1, 1, 2, 3, 4, 4, 5, 1, 1, 1, 6, 6];
