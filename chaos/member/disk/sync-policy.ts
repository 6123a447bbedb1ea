/*
 * Decides whether a sync of the log runs on a thread or blocks the event loop. A thread lets the member work during the
 * sync, but it must be woken and must wake the loop again. On a fast disk, that costs a single client a quarter of its time.
 *
 * A sync therefore blocks if it is expected to be short and the member has no other request to work on.
 */
import type { Input } from "../../../core/index.ts";

const blockingBytesMax = 64 * 1024;
const blockingAverageMsMax = 2;
/** Weight of the newest sync in the average. One sync of more than 16 ms moves the next ones to a thread. */
const newestWeight = 1 / 8;

export class SyncPolicy {
  readonly #isCommitDue: () => boolean;
  /** Requests since the last sync began. */
  #requests = 0;
  /** Begins above the limit, so that only a disk that has proved to be fast can block the loop. */
  #averageMs = 2 * blockingAverageMsMax;

  /**
   * @param isCommitDue whether the next commit of the backend will wait for the disk of the log. Only then may a sync
   *   block: a disk that hangs would stop the loop at that commit in any case.
   */
  constructor(isCommitDue: () => boolean) {
    this.#isCommitDue = isCommitDue;
  }

  noteInputs(inputs: readonly Input[]): void {
    for (let position = 0; position < inputs.length; position++)
      this.#requests += requestsIn(inputs[position] as Input);
  }

  /** Call once before each sync, with the number of bytes that it makes durable. */
  choose(bytes: number): "block" | "thread" {
    const isShort = bytes <= blockingBytesMax && this.#averageMs <= blockingAverageMsMax;
    const isSingle = this.#requests <= 1;
    this.#requests = 0;
    return isShort && isSingle && this.#isCommitDue() ? "block" : "thread";
  }

  noteSync(durationMs: number): void {
    this.#averageMs += newestWeight * (durationMs - this.#averageMs);
  }
}

function requestsIn(input: Input): number {
  if (input.type === "clientRequest" || input.type === "streamRequest") return 1;
  if (input.type !== "peerMessage") return 0;
  const { message } = input;
  if (message.type === "propose") return message.commands.length;
  // A single entry may be the request that this follower has counted and forwarded.
  if (message.type === "append") return message.entries.length > 1 ? message.entries.length : 0;
  return message.type === "readIndex" ? 1 : 0;
}
