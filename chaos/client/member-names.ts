/*
 * Finds the member that an operator means by a name or a hexadecimal id. etcd does not require unique names, and a name
 * such as "db1" is also a valid id, so several members can match.
 */

export interface NamedMember {
  readonly memberId: bigint;
  /** "" until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export type MemberFound<Member> =
  | { readonly type: "found"; readonly member: Member }
  | { readonly type: "unknown" | "ambiguous"; readonly problem: string };

export const isMemberId = (text: string): boolean => /^[0-9a-f]{1,16}$/i.test(text);

export function findMember<Member extends NamedMember>(text: string, members: readonly Member[]): MemberFound<Member> {
  const id = isMemberId(text) ? BigInt(`0x${text}`) : undefined;
  const matches = members.filter(({ memberId, name }) => memberId === id || (name === text && name !== ""));
  const [member] = matches;
  if (member === undefined) {
    return { type: "unknown", problem: `no member is named "${text}"; the members are ${memberListText(members)}` };
  }
  if (matches.length === 1) return { type: "found", member };
  return {
    type: "ambiguous",
    problem: `member name "${text}" is ambiguous; use one of these IDs: ${memberListText(matches)}`,
  };
}

export const memberListText = (members: readonly NamedMember[]): string =>
  members
    .map(({ memberId, name, peerUrls }) => `${memberId.toString(16)} (${name || "unstarted"}, ${peerUrls.join(",")})`)
    .join(", ");
