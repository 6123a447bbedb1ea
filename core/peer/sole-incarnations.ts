/*
 * Encodes the field `soleIncarnations` of `helloReply` as registrations of reserved member ids. Releases up to 0.5.0 reject
 * a message with another field, but they ignore the registration of a member that they do not know.
 */
import { compareIds, memberIdOf } from "../ids.ts";
import type { HelloReply, Registration } from "../raft/message.ts";
import { soleTermsMax } from "../raft/recovery/sole-terms.ts";

type Fields = Pick<HelloReply, "registrations" | "soleIncarnations">;

/** Member ids are hashes of 64 bits, so none is expected in this range. */
const firstReservedId = 0xffff_ffff_0000_0000n;

const isReserved = ({ memberId }: Registration): boolean =>
  memberId >= firstReservedId && memberId < firstReservedId + BigInt(soleTermsMax);

export function joinSoleIncarnations({ registrations, soleIncarnations }: Fields): readonly Registration[] {
  const reserved = soleIncarnations.map((incarnation, position) => ({
    memberId: memberIdOf(firstReservedId + BigInt(position)),
    incarnation,
  }));
  return [...registrations, ...reserved].sort((a, b) => compareIds(a.memberId, b.memberId));
}

export const splitSoleIncarnations = (joined: readonly Registration[]): Fields => ({
  registrations: joined.filter((one) => !isReserved(one)),
  soleIncarnations: joined.filter(isReserved).map(({ incarnation }) => incarnation),
});
