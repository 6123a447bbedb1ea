/*
 * Writes the fields of a peer message as bytes. parts.ts reads them.
 */
import { ByteWriter } from "../bytes/byte-io.ts";
import type { LogIndex, MemberId, Term } from "../ids.ts";
import type { CompactionHash } from "../mvcc/hash.ts";
import { writeLineage } from "../raft/lineage.ts";
import type { Configuration, Entry, KnownMatch, Lineage, Registration } from "../raft/message.ts";
import { type FieldVisitor, type RoundFlag, roundFlags } from "./fields.ts";

export class MessageWriter implements FieldVisitor {
  readonly #bytes: ByteWriter;

  /** @param space for the expected result: enough of it saves a copy */
  constructor(space: Uint8Array) {
    this.#bytes = new ByteWriter(space);
  }

  get length(): number {
    return this.#bytes.length;
  }

  finish(): Uint8Array {
    return this.#bytes.finish();
  }

  byte(value: number): void {
    this.#bytes.byte(value);
  }

  count(_name: string, value: number): void {
    this.#bytes.varint(value);
  }

  signed(_name: string, value: number): void {
    this.#bytes.signed(value);
  }

  maybeSigned(_name: string, value: number | undefined): void {
    this.#flag(value !== undefined);
    if (value !== undefined) this.#bytes.signed(value);
  }

  flag(_name: string, value: boolean): void {
    this.#flag(value);
  }

  id(_name: string, value: bigint): void {
    this.#bytes.id(value);
  }

  text(_name: string, value: string): void {
    this.#bytes.text(value);
  }

  position(_name: string, index: LogIndex, term: Term): void {
    this.#bytes.varint(index);
    this.#bytes.varint(term);
  }

  entries(entries: readonly Entry[]): void {
    const bytes = this.#bytes;
    bytes.varint(entries.length);
    for (const entry of entries) {
      bytes.varint(entry.index);
      bytes.varint(entry.term);
      bytes.byte(entry.kind === "command" ? 1 : entry.kind === "configuration" ? 2 : 0);
      bytes.byteString(entry.data);
    }
  }

  configuration(_name: string, { voters, outgoing, learners }: Configuration): void {
    this.#ids(voters);
    this.#ids(outgoing);
    this.#ids(learners);
  }

  registrations(registrations: readonly Registration[]): void {
    this.#bytes.varint(registrations.length);
    for (const { memberId, incarnation } of registrations) {
      this.#bytes.id(memberId);
      this.#bytes.varint(incarnation);
    }
  }

  round(round: number, flag: RoundFlag | undefined): void {
    this.#bytes.varint(flag === undefined ? round : round + roundFlags[flag]);
  }

  knownMatch(match: KnownMatch | undefined): void {
    this.#flag(match !== undefined);
    if (match === undefined) return;
    this.#bytes.id(match.memberId);
    this.#bytes.varint(match.index);
    this.#bytes.varint(match.term);
  }

  byteStrings(_name: string, values: readonly Uint8Array[]): void {
    this.#bytes.varint(values.length);
    for (const value of values) this.#bytes.byteString(value);
  }

  byteString(_name: string, value: Uint8Array): void {
    this.#bytes.byteString(value);
  }

  chunk(bytes: Uint8Array): void {
    this.#bytes.byteString(bytes);
  }

  compactions(compactions: readonly CompactionHash[]): void {
    this.#bytes.varint(compactions.length);
    for (const { revision, hash } of compactions) {
      this.#bytes.varint(revision);
      this.#bytes.varint(hash);
    }
  }

  lineage(lineage: Lineage = []): void {
    writeLineage(this.#bytes, lineage);
  }

  #flag(value: boolean): void {
    this.#bytes.byte(value ? 1 : 0);
  }

  #ids(ids: readonly MemberId[]): void {
    this.#bytes.varint(ids.length);
    for (const id of ids) this.#bytes.id(id);
  }
}
