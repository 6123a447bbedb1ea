/*
 * The printed form of peer messages in interaction files, traces and reports. Log positions are printed as term/index,
 * members by the hexadecimal form of their ids.
 */
import { hexOf, type LogIndex, type Term } from "../ids.ts";
import type { CompactionHash } from "../mvcc/hash.ts";
import { describeConfiguration, describeData, describeEntry } from "../raft/describe.ts";
import type { Configuration, Entry, KnownMatch, Registration } from "../raft/message.ts";
import { type FieldVisitor, type RoundFlag, visitFields } from "./fields.ts";
import type { PeerMessage } from "./message.ts";

/** `1→2 append term=1 prev=1/3 commit=3 to-incarnation=1 entries=[1/4 "put"]`. */
export function describeMessage(message: PeerMessage): string {
  const printer = new FieldPrinter();
  visitFields(printer, message);
  return [`${hexOf(message.from)}→${hexOf(message.to)} ${message.type}`, ...printer.fields].join(" ");
}

/** Fields that are absent, false without another name, or empty lists of registrations are not printed. */
class FieldPrinter implements FieldVisitor {
  readonly fields: string[] = [];

  count(name: string, value: number): void {
    this.#print(name, value);
  }

  signed(name: string, value: number): void {
    this.#print(name, value);
  }

  maybeSigned(name: string, value: number | undefined): void {
    if (value !== undefined) this.#print(name, value);
  }

  flag(name: string, value: boolean, otherwise?: string): void {
    if (value) this.fields.push(name);
    else if (otherwise !== undefined) this.fields.push(otherwise);
  }

  id(name: string, value: bigint): void {
    this.#print(name, hexOf(value));
  }

  text(name: string, value: string): void {
    this.#print(name, value);
  }

  position(name: string, index: LogIndex, term: Term): void {
    this.#print(name, `${term}/${index}`);
  }

  entries(entries: readonly Entry[]): void {
    this.#print("entries", `[${entries.map(describeEntry).join(", ")}]`);
  }

  configuration(name: string, configuration: Configuration): void {
    this.#print(name, `[${describeConfiguration(configuration)}]`);
  }

  registrations(registrations: readonly Registration[]): void {
    if (registrations.length === 0) return;
    this.#print("registered", `(${registrations.map((one) => `${hexOf(one.memberId)}:${one.incarnation}`).join(" ")})`);
  }

  round(round: number, flag: RoundFlag | undefined): void {
    this.count("round", round);
    if (flag !== undefined) this.fields.push(flag);
  }

  knownMatch(match: KnownMatch | undefined): void {
    if (match !== undefined) this.#print("known-match", `${hexOf(match.memberId)}:${match.term}/${match.index}`);
  }

  byteStrings(name: string, values: readonly Uint8Array[]): void {
    this.#print(name, `[${values.map(describeData).join(", ")}]`);
  }

  byteString(name: string, value: Uint8Array): void {
    this.#print(name, describeData(value));
  }

  chunk(bytes: Uint8Array): void {
    this.#print("bytes", bytes.length);
  }

  compactions(compactions: readonly CompactionHash[]): void {
    this.#print("compactions", `(${compactions.map(({ revision, hash }) => `${revision}:${hash}`).join(" ")})`);
  }

  lineage(): void {
    // Its marks are random, and the positions in the other fields show its terms.
  }

  #print(name: string, value: string | number): void {
    this.fields.push(`${name}=${value}`);
  }
}
