/*
 * Records which member each node of the file reaches. An endpoint can differ from the URLs that its member advertises, and a
 * procedure can change either of them. So the node's own answers decide.
 */
import type { MemberId, MemberRecord } from "../../../../../core/index.ts";

/** A client URL that a member advertised when it answered at a node. */
export interface Address {
  readonly node: string;
  readonly memberId: MemberId;
  readonly url: string;
}

interface Answer {
  readonly memberId: MemberId;
  readonly members: readonly MemberRecord[];
}

interface LaterAddress extends Address {
  readonly firstMs: number;
  readonly lastMs: number;
}

export class AddressLog {
  readonly ofStart: readonly Address[];
  readonly #later = new Map<string, LaterAddress>();
  #moved: readonly MemberId[] = [];

  constructor(start: readonly { readonly name: string; readonly answer: Answer }[]) {
    this.ofStart = start.flatMap(({ name, answer }) => addressesOf(name, answer));
  }

  noteAnswer(node: string, answer: Answer, atMs: number): void {
    for (const address of addressesOf(node, answer)) {
      const key = [node, address.memberId, address.url].join(" ");
      this.#later.set(key, { ...address, firstMs: this.#later.get(key)?.firstMs ?? atMs, lastMs: atMs });
    }
  }

  /** Replaces the list of the members that run, but that no node reaches. */
  noteMoved(memberIds: readonly MemberId[]): void {
    this.#moved = memberIds;
  }

  /**
   * A later address counts from its first answer, because the member may have run elsewhere until then. If the member runs
   * at another address at the end, the address counts until its last answer.
   */
  at(atMs: number): Address[] {
    const later = [...this.#later.values()].filter(
      ({ memberId, firstMs, lastMs }) => firstMs <= atMs && (atMs <= lastMs || !this.#moved.includes(memberId)),
    );
    return [...this.ofStart, ...later];
  }

  /**
   * Returns the node at which the member answers both before and after that time. If it has an unknown URL in between, it may
   * have stopped before its first answer with that URL, or it may have run elsewhere.
   */
  nodeAround(atMs: number, id: MemberId): string | undefined {
    const known = this.at(atMs).filter(({ memberId }) => memberId === id);
    return [...this.#later.values()].find(
      ({ node, memberId, lastMs }) => memberId === id && lastMs > atMs && known.some((it) => it.node === node),
    )?.node;
  }
}

const addressesOf = (node: string, { memberId, members }: Answer): Address[] =>
  members.flatMap((it) => (it.memberId === memberId ? it.clientUrls.map((url) => ({ node, memberId, url })) : []));

/** Returns the name of the node at which the member must serve. Undefined for a new address, and for an unstarted member. */
export function nodeOf(addresses: readonly Address[], { memberId, clientUrls }: MemberRecord): string | undefined {
  const matches = addresses.filter(({ url }) => clientUrls.includes(url));
  const nodes = [...new Set(matches.map(({ node }) => node))];
  // Members on different hosts can all advertise localhost.
  return matches.find((it) => it.memberId === memberId)?.node ?? (nodes.length === 1 ? nodes[0] : undefined);
}
