/*
 * Drops forwarded proposals that arrive twice, because appending one twice would apply it twice. Each sender numbers
 * its messages. For its own term, a leader keeps a sliding window of these numbers for each sender. The term rules drop
 * copies that arrive in another term. Source of the window: RFC 4303 §3.4.3.
 */
import { reached } from "../coverage/reached.ts";
import type { MemberId } from "../ids.ts";

/** A message that arrives later than this many newer ones of its sender is dropped as a duplicate. */
const windowSizeMax = 4_096;

interface Sender {
  readonly id: MemberId;
  incarnation: number;
  /** Highest sequence received. */
  highest: number;
  /** For sequences in (highest − windowSize, highest], at the position of their remainder: 1 if received. */
  readonly seen: Uint8Array;
}

export class DuplicateFilter {
  /** One for each member that forwarded a proposal in this term. */
  private readonly senders: Sender[] = [];
  private readonly windowSize: number;

  constructor(thresholdMax = windowSizeMax) {
    this.windowSize = Math.min(windowSizeMax, thresholdMax);
  }

  /**
   * Returns true for a new message; false for a duplicate, for one of an earlier incarnation, and for one that is too
   * late.
   */
  take(message: { readonly from: MemberId; readonly incarnation: number; readonly sequence: number }): boolean {
    const sender = this.senderOf(message.from, message.incarnation);
    const { incarnation, sequence } = message;
    const { windowSize } = this;
    reached("proposal/of-previous-incarnation", incarnation < sender.incarnation);
    if (incarnation < sender.incarnation) return false;
    if (incarnation > sender.incarnation) {
      sender.incarnation = incarnation;
      sender.highest = 0;
      sender.seen.fill(0);
    }
    if (sequence <= sender.highest - windowSize) return false;
    reached("proposal/duplicate-dropped", sequence <= sender.highest && sender.seen[sequence % windowSize] === 1);
    if (sequence > sender.highest) {
      if (sequence - sender.highest >= windowSize) sender.seen.fill(0);
      else for (let next = sender.highest + 1; next < sequence; next++) sender.seen[next % windowSize] = 0;
      sender.highest = sequence;
    } else if (sender.seen[sequence % windowSize] === 1) {
      return false;
    }
    reached("proposal/arrived-out-of-order", sequence < sender.highest);
    sender.seen[sequence % windowSize] = 1;
    return true;
  }

  private senderOf(id: MemberId, incarnation: number): Sender {
    for (const sender of this.senders) if (sender.id === id) return sender;
    const sender = { id, incarnation, highest: 0, seen: new Uint8Array(this.windowSize) };
    this.senders.push(sender);
    return sender;
  }
}
