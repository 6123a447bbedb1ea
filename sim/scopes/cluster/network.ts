/*
 * The simulated network between members. Each direction of a link can be cut or clogged, and link parameters determine
 * loss, delay and copies of messages. What happens to a message depends only on the seed, its link and the number of
 * messages that the link has carried, so a plan with one fault or operation less leaves all other messages as they are
 * (scenarios/plan/message-delivery.ts).
 */
import type { PeerMessage } from "../../../core/index.ts";
import type { LinkParameters } from "../../../scenarios/plan/faults/faults.ts";
import { deliveryOf } from "../../../scenarios/plan/message-delivery.ts";

const nothing: readonly number[] = [];

/** A message that a clogged link holds back. */
export interface HeldMessage {
  readonly from: number;
  readonly to: number;
  /** Process number of the receiver when the message was sent. */
  readonly processNumber: number;
  readonly message: PeerMessage;
}

/** Messages that one clogged link holds. Further ones are lost, as from a full buffer. */
const heldMessagesMax = 2_000;

export class SimNetwork {
  readonly #seed: number;
  readonly #size: number;
  readonly #plannedParameters: LinkParameters;
  #parameters: LinkParameters;
  /** 1 where a link is cut: from · size + to. */
  readonly #cut: Uint8Array;
  readonly #carried: number[];
  /** Messages held back by each link, at from · size + to; undefined where the link is not clogged. */
  readonly #held: (HeldMessage[] | undefined)[];
  #released: HeldMessage[] = [];

  constructor(options: { readonly seed: number; readonly members: number; readonly law: LinkParameters }) {
    this.#seed = options.seed;
    this.#size = options.members;
    this.#plannedParameters = options.law;
    this.#parameters = options.law;
    this.#cut = new Uint8Array(options.members * options.members);
    this.#held = new Array<HeldMessage[] | undefined>(options.members * options.members).fill(undefined);
    this.#carried = new Array<number>(options.members * options.members).fill(0);
  }

  /**
   * Returns a delay in milliseconds for each copy of the message that arrives, provided that the link is not cut in the
   * meantime.
   */
  send(from: number, to: number): readonly number[] {
    const link = from * this.#size + to;
    const count = this.#carried[link] as number;
    this.#carried[link] = count + 1;
    if (this.#cut[link] === 1) return nothing;
    return deliveryOf({ seed: this.#seed, from, to, count, parameters: this.#parameters });
  }

  isClogged(from: number, to: number): boolean {
    return this.#held[from * this.#size + to] !== undefined;
  }

  /** Keeps the message if its link is clogged; returns false if it is not. */
  hold(held: HeldMessage): boolean {
    const kept = this.#held[held.from * this.#size + held.to];
    if (kept === undefined) return false;
    if (kept.length < heldMessagesMax) kept.push(held);
    return true;
  }

  /** Returns the messages of links that are no longer clogged, each once, by link and then in the order of sending. */
  takeReleased(): readonly HeldMessage[] {
    const released = this.#released;
    if (released.length > 0) this.#released = [];
    return released;
  }

  isCut(from: number, to: number): boolean {
    return this.#cut[from * this.#size + to] === 1;
  }

  cutOneWay(from: number, to: number): void {
    if (from !== to) this.#cut[from * this.#size + to] = 1;
  }

  /** Clogs all links from and to the member. */
  clog(member: number): void {
    for (let other = 0; other < this.#size; other++) {
      if (other === member) continue;
      this.#held[member * this.#size + other] ??= [];
      this.#held[other * this.#size + member] ??= [];
    }
  }

  setParameters(law: LinkParameters): void {
    this.#parameters = law;
  }

  /** Heals the links among these members and restores the planned link parameters. */
  healAmong(members: readonly number[]): void {
    for (const from of members) {
      for (const to of members) {
        this.#cut[from * this.#size + to] = 0;
        this.#release(from * this.#size + to);
      }
    }
    this.#parameters = this.#plannedParameters;
  }

  #release(link: number): void {
    const held = this.#held[link];
    if (held === undefined) return;
    this.#held[link] = undefined;
    for (const message of held) this.#released.push(message);
  }
}
