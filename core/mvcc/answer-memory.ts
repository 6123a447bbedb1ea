/*
 * Limits the memory of the answers that a member builds or has not sent yet. A request of a few bytes can ask for the
 * whole store a hundred times. Its answer is given up at the limit, and the client gets an error.
 *
 * The limit is not replicated: members have different heaps and different clients. So it never changes the effect of a
 * write.
 */
import type { MemberConfig } from "../config.ts";
import type { Answer, KeyValue } from "../request.ts";

/** Heap of the objects of one key-value in an answer, beside its bytes. */
const objectBytes = 400;
/** Answers up to this size are built even while others fill the limit. One value of the largest default size fits. */
const smallBytesMax = 2 * 1024 * 1024;

/** The memory of the key-values in an answer. */
export function memoryOfAnswer(answer: Answer): number {
  if (answer.type === "range") return memoryOf(answer.keyValues);
  if (answer.type === "deleteRange") return memoryOf(answer.prevKvs);
  if (answer.type === "txn") return answer.responses.reduce((sum, inner) => sum + memoryOfAnswer(inner.answer), 0);
  return answer.type === "put" && answer.prevKv !== undefined ? memoryOfOne(answer.prevKv) : 0;
}

/** The memory that these key-values take in an answer. */
export function memoryOf(keyValues: readonly KeyValue[]): number {
  let bytes = 0;
  for (const keyValue of keyValues) bytes += memoryOfOne(keyValue);
  return bytes;
}

export const memoryOfOne = ({ key, value }: { readonly [Part in "key" | "value"]: { length: number } }): number =>
  objectBytes + key.length + value.length;

/** The share of one answer. */
export interface AnswerRoom {
  /** True when the answer will not be sent. Nothing more is read for it, and what was read is incomplete. */
  readonly isClosed: boolean;
  /** Counts further bytes, or fewer if negative. Returns false when the room is closed. */
  take(bytes: number): boolean;
  /** The answer is complete, or is given up. */
  release(): void;
}

/** For an answer whose size has another bound. */
export const unlimitedRoom: AnswerRoom = { isClosed: false, take: () => true, release() {} };
/** For a write whose caller does not wait at this member. */
export const noCaller: AnswerRoom = { isClosed: true, take: () => false, release() {} };

/**
 * Returns the memory of the complete answers that the world still holds. If that exceeds `bytesMax`, the world may first
 * give up answers that their clients do not read. It must not step the member meanwhile.
 */
export type UnsentAnswerBytes = (bytesMax: number) => number;

export class AnswerMemory {
  readonly #bytesMax: number;
  readonly #smallBytesMax: number;
  readonly #unsentBytes: UnsentAnswerBytes;
  /** Of the answers that are being built. */
  takenBytes = 0;

  constructor({ answerBytesMax }: Pick<MemberConfig, "answerBytesMax">, unsentBytes: UnsentAnswerBytes = () => 0) {
    this.#bytesMax = answerBytesMax;
    this.#smallBytesMax = Math.min(smallBytesMax, answerBytesMax / 4);
    this.#unsentBytes = unsentBytes;
  }

  newRoom(): AnswerRoom {
    return new LimitedRoom(this);
  }

  /** Whether an answer that has taken so much may continue. */
  allows(ownBytes: number): boolean {
    if (ownBytes <= this.#smallBytesMax) return true;
    const leftBytes = this.#bytesMax - this.takenBytes;
    return leftBytes >= 0 && this.#unsentBytes(leftBytes) <= leftBytes;
  }
}

class LimitedRoom implements AnswerRoom {
  readonly #memory: AnswerMemory;
  #bytes = 0;
  isClosed = false;

  constructor(memory: AnswerMemory) {
    this.#memory = memory;
  }

  take(bytes: number): boolean {
    this.#bytes += bytes;
    this.#memory.takenBytes += bytes;
    this.isClosed ||= !this.#memory.allows(this.#bytes);
    return !this.isClosed;
  }

  release(): void {
    this.#memory.takenBytes -= this.#bytes;
    this.#bytes = 0;
  }
}
