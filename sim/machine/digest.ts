/*
 * 64-bit hash over every event of a run, computed as two 32-bit integers: the same on every JavaScript engine, and fast
 * enough for each event. It distinguishes runs; it does not resist deliberate collisions.
 */
import {
  type CompactionHash,
  type Configuration,
  type Entry,
  type FieldVisitor,
  type KnownMatch,
  type Lineage,
  type LogIndex,
  type MemberId,
  type PeerMessage,
  type Registration,
  type Term,
  visitFields,
} from "../../core/index.ts";
import { hashName } from "./random.ts";

const twoTo32 = 4_294_967_296;

export class Digest implements FieldVisitor {
  #low = 0x243f6a88;
  #high = 0x13198a2e;

  /** Adds a whole number; beyond 32 bits both halves count. */
  add(value: number): void {
    const word = value | 0;
    this.#mix(word);
    if (word !== value) this.#mix(Math.floor(value / twoTo32));
  }

  addBytes(bytes: Uint8Array): void {
    const length = bytes.length;
    let low = this.#low;
    let high = this.#high;
    for (let position = 0; position < length; position++) {
      const byte = bytes[position] as number;
      low = Math.imul(low ^ byte, 0x01000193);
      high = (Math.imul(high, 31) + byte) | 0;
    }
    this.#low = low;
    this.#high = high;
    this.#mix(length);
  }

  addText(text: string): void {
    this.#mix(hashName(text));
    this.#mix(text.length);
  }

  /** Adds every field of a message. Sender and receiver are not included: the caller adds them. */
  addMessage(message: PeerMessage): void {
    this.addText(message.type);
    visitFields(this, message);
  }

  count(_name: string, value: number): void {
    this.add(value);
  }

  signed(_name: string, value: number): void {
    this.add(value);
  }

  maybeSigned(_name: string, value: number | undefined): void {
    this.#mix(value === undefined ? 0 : 1);
    if (value !== undefined) this.add(value);
  }

  flag(_name: string, value: boolean): void {
    this.#mix(value ? 1 : 0);
  }

  id(_name: string, value: bigint): void {
    const isSmall = value >= 0n && value <= 0x7fffffffn;
    this.#mix(Number(isSmall ? value : BigInt.asIntN(32, value)));
    this.#mix(isSmall ? 0 : Number(BigInt.asIntN(32, value >> 32n)));
  }

  text(_name: string, value: string): void {
    this.addText(value);
  }

  position(_name: string, index: LogIndex, term: Term): void {
    this.add(index);
    this.add(term);
  }

  entries(entries: readonly Entry[]): void {
    this.#mix(entries.length);
    for (const entry of entries) {
      this.add(entry.index);
      this.add(entry.term);
      this.#mix(entry.kind === "command" ? 1 : entry.kind === "empty" ? 2 : 3);
      this.addBytes(entry.data);
    }
  }

  configuration(_name: string, { voters, outgoing, learners }: Configuration): void {
    this.#ids(voters);
    this.#ids(outgoing);
    this.#ids(learners);
  }

  lineage(lineage: Lineage | undefined): void {
    this.#mix(lineage?.length ?? 0);
    // The last mark stands for the whole log.
    this.add(lineage?.at(-1)?.mark ?? 0);
  }

  registrations(registrations: readonly Registration[]): void {
    this.#mix(registrations.length);
    for (const { memberId, incarnation } of registrations) {
      this.id("member", memberId);
      this.add(incarnation);
    }
  }

  round(round: number, flag: string | undefined): void {
    this.add(round);
    if (flag !== undefined) this.add(1);
  }

  knownMatch(match: KnownMatch | undefined): void {
    this.#mix(match === undefined ? 0 : 1);
    if (match === undefined) return;
    this.id("member", match.memberId);
    this.position("match", match.index, match.term);
  }

  byteStrings(_name: string, values: readonly Uint8Array[]): void {
    this.#mix(values.length);
    for (const value of values) this.addBytes(value);
  }

  byteString(_name: string, value: Uint8Array): void {
    this.addBytes(value);
  }

  chunk(bytes: Uint8Array): void {
    this.addBytes(bytes);
  }

  compactions(compactions: readonly CompactionHash[]): void {
    this.#mix(compactions.length);
    for (const { revision, hash } of compactions) {
      this.add(revision);
      this.add(hash);
    }
  }

  /** 32 bits of the state, for comparing two runs event by event. */
  get word(): number {
    return this.#low ^ this.#high;
  }

  /** 16 hex digits. */
  toString(): string {
    const hex = (value: number): string => (value >>> 0).toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }

  #ids(ids: readonly MemberId[]): void {
    this.#mix(ids.length);
    for (const id of ids) this.id("member", id);
  }

  #mix(word: number): void {
    let low = Math.imul(this.#low ^ word, 0x85ebca6b);
    low ^= low >>> 15;
    const high = this.#high ^ Math.imul(word, 0x9e3779b1);
    this.#low = low;
    this.#high = (Math.imul((high << 13) | (high >>> 19), 5) + (low ^ 0x52dce729)) | 0;
  }
}
