/*
 * The faults of single messages. Only cores have them, because only there does the simulator see whole messages.
 */
import { trueOrFalse, wholeNumber } from "../../shape.ts";
import { milliseconds, naming } from "./fault-fields.ts";
import { type RecordedFault, row } from "./row.ts";

/** An end of a message that stands for each client, and one that stands for each node. */
export const anyClient = "client";
export const anyNode = "all";

/** Whether the end that a fault names stands for this node, or for a client. */
export const fitsEnd = (named: string, end: string): boolean =>
  named === end || (named === anyNode && end !== anyClient);

const ends = { from: naming("end of a message"), to: naming("end of a message") };
/** Without `forMs`, the fault hits the next message between its ends, after `skip` of them have passed. */
const choice = {
  skip: wholeNumber({ min: 0, max: 1_000_000 }),
  /** For this time, it hits that share of the messages. Their delays then vary, up to `byMs`. */
  forMs: milliseconds,
  percent: wholeNumber({ min: 1, max: 100 }),
  /** It spares the frequent types of messages, such as heartbeats. */
  onlyRare: trueOrFalse,
};
const common = {
  optional: choice,
  // The world describes the message that it has hit.
  phrase: ({ detail }: RecordedFault) => detail,
  needs: "messages",
  harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
} as const;
const traits = { stores: true, effect: "made", blame: "none", isDelay: false, starts: false } as const;

export const messageFaults = {
  loseMessage: row({
    ...common,
    meaning: "One message of a core or of its client is lost.",
    fields: ends,
    traits: { ...traits, kind: "lostMessage" },
  }),
  delayMessage: row({
    ...common,
    meaning: "One message of a core or of its client arrives late, so later ones overtake it.",
    fields: { ...ends, byMs: milliseconds },
    traits: { ...traits, kind: "lateMessage" },
  }),
  repeatMessage: row({
    ...common,
    meaning: "One message of a core or of its client arrives a second time.",
    fields: { ...ends, byMs: milliseconds },
    traits: { ...traits, kind: "repeatedMessage" },
    variant: { kind: "repeatedRequest", when: ({ from }) => from === anyClient },
  }),
};
