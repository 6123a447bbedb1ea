/*
 * The packet filter of one member's network namespace, as an nft script: packets to drop, packets to lose at random,
 * and connections to redirect. The rules apply only to the interface towards other members; clients use another one.
 */

import type { Address } from "../../cluster/link/proxy.ts";

/** The current rules of a member's filter; addresses are IPv4. */
export interface PacketRules {
  /** Drop all packets from these addresses. */
  readonly dropFrom: readonly string[];
  /**
   * Drop packets with data from these addresses. Acknowledgements and handshakes pass, so that data still flows in the
   * other direction.
   */
  readonly dropDataFrom: readonly string[];
  /** Probability that an incoming packet is dropped. */
  readonly lossPpm: number;
  /** Redirects the connections to a port of a member. */
  readonly redirects: readonly { readonly from: Address; readonly to: Address }[];
}

export const peerInterface = "eth0";
const table = "ip faultline";

/** Length of a packet without data: 20 bytes of IP header and at most 60 bytes of TCP header. */
const emptyPacketBytesMax = 80;

/** Returns the script that creates the table. All packets pass. */
export function filterTable(): string {
  return [
    `table ${table} {`,
    "  set cut { type ipv4_addr",
    "  }",
    "  set cutdata { type ipv4_addr",
    "  }",
    "  chain loss {",
    "  }",
    "  chain bypassing {",
    "  }",
    "  chain rerouted {",
    "  }",
    "  chain arriving {",
    "    type filter hook input priority 0",
    `    iifname != "${peerInterface}" accept`,
    "    ip saddr @cut counter drop",
    "    ip saddr @cutdata ip protocol udp counter drop",
    "    ip saddr @cutdata tcp flags & psh == psh counter drop",
    `    ip saddr @cutdata ip protocol tcp ip length > ${emptyPacketBytesMax} counter drop`,
    "    jump loss",
    "  }",
    "  chain leaving {",
    "    type filter hook output priority 0",
    `    oifname "${peerInterface}" jump bypassing`,
    "  }",
    "  chain dialling {",
    "    type nat hook output priority -100",
    "    jump rerouted",
    "  }",
    "}",
    "",
  ].join("\n");
}

/** The arguments of nft that list the rules of cuts. */
export const cutListing = ["list", "chain", ...table.split(" "), "arriving"];

/** The packets that the rules of that listing have dropped. */
export const droppedPacketsIn = (listing: string): number =>
  [...listing.matchAll(/counter packets (\d+)/g)].reduce((sum, [, packets]) => sum + Number(packets), 0);

/** Returns the script that replaces all rules in one transaction. */
export function filterChange({ dropFrom, dropDataFrom, lossPpm, redirects }: PacketRules): string {
  const lines = [
    `flush set ${table} cut`,
    `flush set ${table} cutdata`,
    `flush chain ${table} loss`,
    `flush chain ${table} bypassing`,
    `flush chain ${table} rerouted`,
  ];
  if (dropFrom.length > 0) lines.push(`add element ${table} cut { ${dropFrom.join(", ")} }`);
  if (dropDataFrom.length > 0) lines.push(`add element ${table} cutdata { ${dropDataFrom.join(", ")} }`);
  // nft rejects a modulo comparison that is always true.
  const condition = lossPpm < 1_000_000 ? `numgen random mod 1000000 < ${lossPpm} ` : "";
  if (lossPpm > 0) lines.push(`add rule ${table} loss ${condition}drop`);
  for (const { from, to } of redirects) {
    const match = `ip daddr ${from.host} tcp dport ${from.port}`;
    lines.push(`add rule ${table} rerouted ${match} dnat to ${to.host}:${to.port}`);
    // Reset connections from before the redirection; they would bypass it. Their clients connect again.
    lines.push(`add rule ${table} bypassing ${match} tcp flags & rst == 0 reject with tcp reset`);
  }
  return `${lines.join("\n")}\n`;
}
