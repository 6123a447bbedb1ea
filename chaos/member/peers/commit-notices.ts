/*
 * Saves the messages that only announce a new commit index. After each commit, the leader sends an append without entries
 * to every follower, and the follower replies. With one client, these are half of all messages, and each wakes a process.
 *
 * While writes follow each other closely, such a notice waits for the next append, which carries the commit index too. It
 * leaves after 1 ms if no append follows. Notices do not wait after a pause in the writes, or if the follower has forwarded
 * a request. To Raft, a notice that waits is a late message, and a replaced one is a lost message.
 */
import type { MemberId, PeerMessage } from "../../../core/index.ts";

/** Longest wait of a notice. An append within this time after a notice shows that writes follow each other closely. */
const waitMs = 1;
/** For this time after a forwarded request, a client of the follower may be waiting for the commit index. */
const forwardedMs = 1_000;

interface Follower {
  waiting: PeerMessage | undefined;
  /** Runs from the last notice that had to wait. */
  timer: NodeJS.Timeout | undefined;
  noticeAtMs: number;
  forwardedAtMs: number;
  expectsAppend: boolean;
}

export class CommitNotices {
  readonly #send: (message: PeerMessage) => void;
  readonly #nowMs: () => number;
  /** One entry for each member that this incarnation has led. */
  readonly #followers = new Map<MemberId, Follower>();

  constructor(send: (message: PeerMessage) => void, nowMs: () => number = () => performance.now()) {
    this.#send = send;
    this.#nowMs = nowMs;
  }

  /** Sends any message of this member. Messages to one member keep their order. */
  send(message: PeerMessage): void {
    if (message.type !== "append") {
      this.#release(this.#followers.get(message.to));
      this.#send(message);
      return;
    }
    const follower = this.#followerOf(message.to);
    const nowMs = this.#nowMs();
    const replaces = follower.waiting !== undefined;
    follower.waiting = undefined;
    if (message.entries.length > 0) {
      follower.expectsAppend = replaces || nowMs - follower.noticeAtMs <= waitMs;
      this.#send(message);
      return;
    }
    follower.noticeAtMs = nowMs;
    if (replaces || !follower.expectsAppend || nowMs - follower.forwardedAtMs < forwardedMs) {
      this.#send(message);
      return;
    }
    follower.waiting = message;
    follower.timer ??= setTimeout(() => this.#release(follower), waitMs).unref();
    follower.timer.refresh();
  }

  /** Call with each message from another member. */
  noteReceived({ type, from }: PeerMessage): void {
    if (type !== "propose" && type !== "proposeConfiguration" && type !== "readIndex") return;
    const follower = this.#followers.get(from);
    if (follower === undefined) return;
    follower.forwardedAtMs = this.#nowMs();
    this.#release(follower);
  }

  #release(follower: Follower | undefined): void {
    if (follower?.waiting === undefined) return;
    this.#send(follower.waiting);
    follower.waiting = undefined;
  }

  #followerOf(memberId: MemberId): Follower {
    let follower = this.#followers.get(memberId);
    if (follower === undefined) {
      const never = Number.NEGATIVE_INFINITY;
      follower = {
        waiting: undefined,
        timer: undefined,
        noticeAtMs: never,
        forwardedAtMs: never,
        expectsAppend: false,
      };
      this.#followers.set(memberId, follower);
    }
    return follower;
  }
}
