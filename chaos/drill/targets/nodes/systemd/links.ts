/*
 * The preset's faults of links. They match only TCP between two nodes on their peer ports, so clients and ssh keep working.
 * Partitions have a table of their own. A delay replaces only the kernel's default queue, which returns when ours is deleted.
 */
import { isIP } from "node:net";
import { shellWord } from "../../../../../core/text.ts";
import type { LinkShape } from "../file/damages.ts";
import type { Node } from "../file/nodes-file.ts";
import { fail, type Unit } from "./timer.ts";

/** The command runs on `node`. */
export interface Ends {
  readonly node: Node;
  readonly peer: Node;
}

const handle = "fa17";
const tableOf = ({ name }: Pick<Unit, "name">): string => `inet faultline_${name.replace(/\W/g, "_")}`;
const portsOf = ({ node, peer }: Ends): number[] => [...new Set([...node.peerPorts, ...peer.peerPorts])];
const familyOf = ({ address }: Node): string => (isIP(address) === 6 ? "ip6" : "ip");

/** Sets `$peer` to the peer's IP address. */
export const findPeer = ({ address, name }: Node): string =>
  isIP(address) !== 0
    ? `peer=${shellWord(address)}`
    : `peer=$(getent ahostsv4 ${shellWord(address)} | awk 'NR == 1 { print $1 }')
[ -n "$peer" ] || ${fail(`it finds no IPv4 address for ${address}; set address of ${name} to an IP address`)}`;

/** Also sets `$device`, and fails if the operator has a queue there. */
export const findDevice = (peer: Node): string => `${findPeer(peer)}
device=$(ip -o route get "$peer" | sed 's/.* dev \\([^ ]*\\).*/\\1/')
tc qdisc show dev "$device" root | grep -Eq '^qdisc [^ ]+ (0|${handle}): ' ||
  ${fail(`its device towards ${peer.name} has a queue of yours, which a delay would replace; write the commands delay and undelay`)}`;

export function cut(unit: Unit, ends: Ends): string {
  const table = tableOf(unit);
  const drop = (side: string): string =>
    `add rule ${table} input ${familyOf(ends.peer)} saddr $peer tcp ${side} { ${portsOf(ends).join(", ")} } drop`;
  return `${findPeer(ends.peer)}
nft "add table ${table}
  add chain ${table} input { type filter hook input priority -10; }
  ${drop("dport")}
  ${drop("sport")}"`;
}

export const heal = (unit: Unit): string => `nft "add table ${tableOf(unit)}; delete table ${tableOf(unit)}"`;

/** Other traffic stays in the first three bands. Each peer has one of the later bands. */
export function delay(ends: Ends, { delayMs, jitterMs, lossPercent, bytesPerSecond }: LinkShape): string {
  const [family, number] = [familyOf(ends.peer), 3 + Number(ends.peer.name.slice(1))];
  const band = `${handle}:${number.toString(16)}`;
  const rate = bytesPerSecond === 0 ? "" : ` rate ${8 * bytesPerSecond}bit`;
  return `${findDevice(ends.peer)}
tc qdisc show dev "$device" root | grep -q ' ${handle}: ' || tc qdisc add dev "$device" root handle ${handle}: prio bands 16
tc qdisc replace dev "$device" parent ${band} netem delay ${delayMs}ms ${jitterMs}ms loss ${lossPercent}%${rate}
for port in ${portsOf(ends).join(" ")}; do for side in dport sport; do
  tc filter add dev "$device" parent ${handle}: protocol ${family === "ip" ? "ip" : "ipv6"} prio ${number} u32 \\
    match ${family} dst "$peer" match ${family} $side $port 0xffff flowid ${band}
done; done`;
}

export const undelay = `for device in $(tc qdisc show | sed -n "s/^qdisc prio ${handle}: dev \\([^ ]*\\) .*/\\1/p"); do tc qdisc del dev "$device" root; done`;

/** Prints the number of packets that the delays of this node have sent, dropped or still hold. */
export const countDelayed = `tc -s qdisc show | awk '/^qdisc/ { own = /^qdisc netem .* parent ${handle}:/ }
  own && $1 == "Sent" { count += $4 + $7 } own && $1 == "backlog" { count += $3 } END { print count + 0 }'`;
