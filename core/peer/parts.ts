/*
 * Reads the parts that several kinds of peer messages share: entries, configurations, registrations and log positions.
 * It rejects values that no correct member sends: entries with a gap, unsorted lists, and terms or indexes that are
 * too large.
 */
import { utf8Decode } from "../bytes/bytes.ts";
import type { UntrustedReader } from "../bytes/untrusted-reader.ts";
import { type RefusalName, refusals } from "../errors.ts";
import {
  indexOf,
  type LeaseId,
  type LogIndex,
  leaseIdOf,
  type MemberId,
  memberIdOf,
  type Term,
  termOf,
} from "../ids.ts";
import { noRegistrations } from "../raft/hard-state.ts";
import type {
  AppliedConfiguration,
  Committed,
  Configuration,
  Entry,
  EntryKind,
  KnownMatch,
  Registration,
} from "../raft/message.ts";

/** Terms and indexes grow by one, so no cluster reaches a higher value. */
const placeMax = 2 ** 52;

const entryKinds: readonly EntryKind[] = ["empty", "command", "configuration"];

/** Entries must be consecutive. Their terms must not decrease or exceed the leader's term. */
export function readEntries(
  reader: UntrustedReader,
  leader: { readonly prevIndex: LogIndex; readonly prevTerm: Term; readonly term: Term },
): Entry[] {
  const entries: Entry[] = [];
  let { prevIndex, prevTerm } = leader;
  if (prevTerm > leader.term) reader.reject();
  for (let left = reader.count(); left > 0 && !reader.failed; left--) {
    const index = readIndex(reader);
    const term = readTerm(reader);
    const kind = entryKinds[reader.byte()];
    if (index !== prevIndex + 1 || term < prevTerm || term > leader.term) reader.reject();
    prevIndex = index;
    prevTerm = term;
    if (kind === undefined) reader.reject();
    else entries.push({ index, term, kind, data: reader.byteString() });
  }
  return entries;
}

export function readCommitted(reader: UntrustedReader): Committed {
  return { index: readIndex(reader), term: readTerm(reader) };
}

export function readConfiguration(reader: UntrustedReader): Configuration {
  return { voters: readIds(reader), outgoing: readIds(reader), learners: readIds(reader) };
}

/** The list must be sorted by member id. */
export function readRegistrations(reader: UntrustedReader): readonly Registration[] {
  const count = reader.count();
  if (count === 0) return noRegistrations;
  const registrations: Registration[] = [];
  for (let left = count; left > 0 && !reader.failed; left--) {
    const registration = { memberId: readMember(reader), incarnation: reader.varint() };
    const before = registrations.at(-1);
    if (before !== undefined && before.memberId >= registration.memberId) reader.reject();
    registrations.push(registration);
  }
  return registrations;
}

export const readAppliedConfiguration = (reader: UntrustedReader): AppliedConfiguration => ({
  index: readIndex(reader),
  configuration: readConfiguration(reader),
});

export function readKnownMatch(reader: UntrustedReader): KnownMatch | undefined {
  if (!reader.flag()) return undefined;
  return { memberId: readMember(reader), index: readIndex(reader), term: readTerm(reader) };
}

/** Member ids, ascending as in every configuration. */
function readIds(reader: UntrustedReader): MemberId[] {
  const ids: MemberId[] = [];
  for (let left = reader.count(); left > 0 && !reader.failed; left--) {
    const id = readMember(reader);
    const before = ids.at(-1);
    if (before !== undefined && before >= id) reader.reject();
    ids.push(id);
  }
  return ids;
}

export function readByteStrings(reader: UntrustedReader): Uint8Array[] {
  const values: Uint8Array[] = [];
  for (let left = reader.count(); left > 0 && !reader.failed; left--) values.push(reader.byteString());
  return values;
}

export function readMaybeSigned(reader: UntrustedReader): number | undefined {
  return reader.flag() ? reader.signed() : undefined;
}

export function readRefusal(reader: UntrustedReader): RefusalName {
  const name = utf8Decode(reader.byteString());
  if (isRefusalName(name)) return name;
  reader.reject();
  return "notCapable";
}

const isRefusalName = (name: string): name is RefusalName => Object.hasOwn(refusals, name);

export const readMember = (reader: UntrustedReader): MemberId => memberIdOf(reader.id());
export const readLease = (reader: UntrustedReader): LeaseId => leaseIdOf(BigInt.asIntN(64, reader.id()));
export const readIndex = (reader: UntrustedReader): LogIndex => indexOf(readPlace(reader));
export const readTerm = (reader: UntrustedReader): Term => termOf(readPlace(reader));

function readPlace(reader: UntrustedReader): number {
  const value = reader.varint();
  if (value > placeMax) reader.reject();
  return value;
}
