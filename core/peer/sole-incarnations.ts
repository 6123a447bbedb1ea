/*
 * Encodes the field `soleIncarnations` of `helloReply` as registrations of reserved member ids, two for each item. Releases up to 0.5.0 reject
 * a message with another field, but they ignore the registration of a member that they do not know.
 */
import { compareIds, indexOf, memberIdOf } from "../ids.ts";
import type { HelloReply, Registration } from "../raft/message.ts";
import { soleTermsMax } from "../raft/recovery/sole-terms.ts";

type Fields = Pick<HelloReply, "registrations" | "soleIncarnations">;

/** Member ids are hashes of 64 bits, so none is expected in this range. */
const firstReservedId = 0xffff_ffff_0000_0000n;

const isReserved = ({ memberId }: Registration): boolean =>
  memberId >= firstReservedId && memberId < firstReservedId + BigInt(2 * soleTermsMax);

export function joinSoleIncarnations({ registrations, soleIncarnations }: Fields): readonly Registration[] {
  const numbers = soleIncarnations.flatMap(({ incarnation, endIndex }) => [incarnation, endIndex]);
  const reserved = numbers.map((incarnation, position) => ({
    memberId: memberIdOf(firstReservedId + BigInt(position)),
    incarnation,
  }));
  return [...registrations, ...reserved].sort((a, b) => compareIds(a.memberId, b.memberId));
}

export function splitSoleIncarnations(joined: readonly Registration[]): Fields {
  const numbers = joined.filter(isReserved).map(({ incarnation }) => incarnation);
  const soleIncarnations = numbers.flatMap((incarnation, position) => {
    const endIndex = numbers[position + 1];
    return position % 2 === 0 && endIndex !== undefined ? [{ incarnation, endIndex: indexOf(endIndex) }] : [];
  });
  return { registrations: joined.filter((one) => !isReserved(one)), soleIncarnations };
}
