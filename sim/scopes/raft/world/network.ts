/*
 * The links between members: messages in flight, links that are cut, and delivered messages that may arrive once more.
 */

import type { RaftMessage } from "../../../../core/raft-only.ts";
import { slotOfName } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { memberNames } from "../plan/setup.ts";
import type { MessageStep } from "../plan/step.ts";

export interface Envelope {
  readonly type: RaftMessage["type"];
  readonly from: Member;
  readonly to: Member;
  readonly message: RaftMessage;
}

/** Between two steps, older messages than these are lost. */
const keptMax = 80;

export class Network {
  /** Both lists begin with the oldest message. */
  inFlight: Envelope[] = [];
  readonly delivered: Envelope[] = [];
  /** By sender: one bit for each receiver that it cannot reach. */
  readonly #cuts = memberNames.map(() => 0);

  isCut(from: Member, to: Member): boolean {
    return ((this.#cuts[from.slot] ?? 0) & (1 << to.slot)) !== 0;
  }

  /** Messages in this direction are lost. */
  cut(from: Member, to: Member): void {
    this.#cuts[from.slot] = (this.#cuts[from.slot] ?? 0) | (1 << to.slot);
  }

  heal(): void {
    this.#cuts.fill(0);
  }

  /** Returns the message that a step delivers or drops; undefined if it does not exist. */
  select(step: MessageStep): Envelope | undefined {
    const list = step.step === "redeliver" ? this.delivered : this.inFlight;
    const position = positionOf(list, step);
    const envelope = position < 0 ? undefined : list[position];
    if (envelope === undefined || step.step === "redeliver" || step.step === "duplicate") return envelope;
    // Faster than `splice`, which allocates its result.
    for (let at = position + 1; at < list.length; at++) list[at - 1] = list[at] ?? envelope;
    list.pop();
    if (step.step !== "drop") this.delivered.push(envelope);
    return envelope;
  }

  dropOldest(): void {
    if (this.inFlight.length > keptMax) this.inFlight.splice(0, this.inFlight.length - keptMax);
    if (this.delivered.length > keptMax) this.delivered.splice(0, keptMax / 4);
  }
}

function positionOf(list: readonly Envelope[], { type, from, to, skip }: MessageStep): number {
  const fromSlot = slotOfName(from);
  const toSlot = slotOfName(to);
  let found = -1;
  for (let position = 0, left = skip; position < list.length && left >= 0; position++) {
    const envelope = list[position];
    if (envelope?.from.slot !== fromSlot || envelope.to.slot !== toSlot || envelope.type !== type) continue;
    found = position;
    left -= 1;
  }
  return found;
}
