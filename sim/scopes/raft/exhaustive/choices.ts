/*
 * Encodes choices as integers. A path stores one integer for each step, and a state stores the used part of all budgets
 * in one. A code contains the member and the kind of choice; for a delivery, it contains the number of the message.
 */
import { memberIdOf } from "../../../../core/index.ts";
import type { SmallBudgets } from "../../../../scenarios/catalog/small/small-scenario.ts";
import type { Messages } from "./messages.ts";
import type { Choice } from "./small-member.ts";

/** One choice at one member. */
export type Code = number;

const kinds = ["timeout", "heartbeat", "persist", "crash", "write", "read", "transfer", "wipe"] as const;
type LocalKind = (typeof kinds)[number];

/** Budgets in the order in which they are packed, with four bits each. */
const budgetNames: readonly (keyof SmallBudgets)[] = [
  "timeouts",
  "heartbeats",
  "crashes",
  "writes",
  "reads",
  "copies",
  "transfers",
  "wipes",
];
/** The highest value of a budget. */
export const budgetMax = 15;

const deliverBase = 1 << 16;
const copyBase = 1 << 30;

/** The used part of a budget. */
export const used = (packed: number, name: keyof SmallBudgets): number =>
  (packed >>> (4 * budgetNames.indexOf(name))) & budgetMax;

/** @param argument number of the write or read, or slot of the next leader for a transfer; otherwise 0 */
export const codeAt = (kind: LocalKind, slot: number, argument = 0): Code =>
  (kinds.indexOf(kind) << 8) | (slot << 4) | argument;
export const codeOfDelivery = (message: number): Code => deliverBase + message;
/** Delivers the message and leaves a copy in flight. */
export const codeOfCopy = (message: number): Code => copyBase + message;

export interface Move {
  readonly kind: LocalKind | "deliver" | "copy";
  /** Position of the member that makes the step. */
  readonly slot: number;
  readonly choice: Choice;
  /** Number of the delivered message; undefined for other choices. */
  readonly message: number | undefined;
  /** Added to the packed used budgets. */
  readonly cost: number;
  /** Equal for choices with the same effect on the member. */
  readonly effect: number;
}

/** Decodes choices. */
export class Codebook {
  readonly #messages: Messages;
  readonly #steps = new Map<Code, Move>();

  constructor(messages: Messages) {
    this.#messages = messages;
  }

  stepOf(code: Code): Move {
    const known = this.#steps.get(code);
    if (known !== undefined) return known;
    const step = code >= deliverBase ? this.#arrival(code) : atMember(code);
    this.#steps.set(code, step);
    return step;
  }

  #arrival(code: Code): Move {
    const isCopy = code >= copyBase;
    const message = code - (isCopy ? copyBase : deliverBase);
    return {
      kind: isCopy ? "copy" : "deliver",
      slot: this.#messages.slotOf(message),
      choice: { type: "deliver", message: this.#messages.at(message) },
      message,
      cost: isCopy ? costOf("copies") : 0,
      effect: codeOfDelivery(message),
    };
  }
}

function atMember(code: Code): Move {
  const kind = kinds[code >> 8] ?? "timeout";
  const cost = kind === "persist" ? 0 : costOf(kind === "crash" ? "crashes" : `${kind}s`);
  return { kind, slot: (code >> 4) & 15, message: undefined, effect: code, choice: choiceOf(kind, code & 15), cost };
}

function choiceOf(type: LocalKind, argument: number): Choice {
  if (type === "write") return { type, write: argument };
  if (type === "read") return { type, read: argument };
  return type === "transfer" ? { type, to: memberIdOf(BigInt(argument + 1)) } : { type };
}

const costOf = (name: keyof SmallBudgets): number => 1 << (4 * budgetNames.indexOf(name));
