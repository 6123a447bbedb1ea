/*
 * The preset's faults of links. They match only TCP between two nodes on their peer ports, so clients and ssh keep working.
 * Partitions have a table of their own. A delay replaces only the kernel's default queue, which returns when ours is deleted.
 */
import { isIP } from "node:net";
import { shellWord } from "../../../../core/text.ts";
import type { LinkShape } from "../file/damages.ts";
import type { Node } from "../file/nodes-file.ts";
import { fail, type Leftover } from "../runtimes/runtime.ts";
import { type Preset, stateDirOf } from "./timer.ts";

/** The command runs on `node`. */
export interface Ends {
  readonly node: Node;
  readonly peer: Node;
}

const handle = "fa17";
const tableOf = ({ runtime }: Preset): string => `inet faultline_${runtime.name.replace(/\W/g, "_")}`;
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

export function cut(preset: Preset, ends: Ends): string {
  const table = tableOf(preset);
  const drop = (side: string): string =>
    `add rule ${table} input ${familyOf(ends.peer)} saddr $peer tcp ${side} { ${portsOf(ends).join(", ")} } drop`;
  // The packets for a published port are forwarded, and only the first hook sees them before their ports change.
  const hook = preset.runtime.isForwarded ? "prerouting priority -300" : "input priority -10";
  return `${findPeer(ends.peer)}
nft "add table ${table}
  add chain ${table} input { type filter hook ${hook}; }
  ${drop("dport")}
  ${drop("sport")}"
: >${stateDirOf(preset)}/partition`;
}

const ownTable = (preset: Preset): Leftover => ({
  name: `the table ${tableOf(preset)}`,
  test: `nft list table ${tableOf(preset)} >/dev/null 2>&1`,
  repair: `nft "add table ${tableOf(preset)}; delete table ${tableOf(preset)}"`,
});

const ownQueue: Leftover = {
  name: `the queue ${handle}`,
  test: `tc qdisc show 2>/dev/null | grep -q "^qdisc prio ${handle}: "`,
  repair: `for device in $(tc qdisc show | sed -n "s/^qdisc prio ${handle}: dev \\([^ ]*\\) .*/\\1/p"); do tc qdisc del dev "$device" root; done`,
};

/** What partitions and delays create. */
export const leftoversOfLinks = (preset: Preset): Leftover[] => [ownTable(preset), ownQueue];

/** A repair or the preflight begins a line of its output with this, to give the operator a note. */
export const notePrefix = "note: ";
export const notesIn = (output: string): string[] =>
  output.split("\n").flatMap((line) => (line.startsWith(notePrefix) ? line.slice(notePrefix.length) : []));

/** A reload of the firewall or the network can end a fault early. The fault has left a file of its name. */
const remove = (preset: Preset, fault: string, { name, test, repair }: Leftover): string =>
  `[ ! -e ${stateDirOf(preset)}/${fault} ] || ${test} || echo "${notePrefix}its ${fault} ended early, because another program deleted ${name}"
rm -f ${stateDirOf(preset)}/${fault}
${repair}`;

export const heal = (preset: Preset): string => remove(preset, "partition", ownTable(preset));

/** Other traffic stays in the first three bands. Each peer has one of the later bands. */
export function delay(
  preset: Preset,
  ends: Ends,
  { delayMs, jitterMs, lossPercent, bytesPerSecond }: LinkShape,
): string {
  const [family, number] = [familyOf(ends.peer), 3 + Number(ends.peer.name.slice(1))];
  const band = `${handle}:${number.toString(16)}`;
  const rate = bytesPerSecond === 0 ? "" : ` rate ${8 * bytesPerSecond}bit`;
  return `${findDevice(ends.peer)}
tc qdisc show dev "$device" root | grep -q ' ${handle}: ' || tc qdisc add dev "$device" root handle ${handle}: prio bands 16
tc qdisc replace dev "$device" parent ${band} netem delay ${delayMs}ms ${jitterMs}ms loss ${lossPercent}%${rate}
for port in ${portsOf(ends).join(" ")}; do for side in dport sport; do
  tc filter add dev "$device" parent ${handle}: protocol ${family === "ip" ? "ip" : "ipv6"} prio ${number} u32 \\
    match ${family} dst "$peer" match ${family} $side $port 0xffff flowid ${band}
done; done
: >${stateDirOf(preset)}/delay`;
}

export const undelay = (preset: Preset): string => remove(preset, "delay", ownQueue);

/** Builds the queues of a delay in a new network namespace, if the node allows one. That loads their kernel modules. */
export const tryQueues = `unshare --net true 2>/dev/null || exit 0
error=$(unshare --net sh -ec 'tc qdisc add dev lo root handle 1: prio
  tc qdisc add dev lo parent 1:1 netem delay 1ms
  tc filter add dev lo parent 1: protocol ip u32 match ip dport 1 0xffff flowid 1:1' 2>&1) ||
  { echo "its kernel lacks sch_netem, sch_prio or cls_u32 ($(echo $error)); install them, on RHEL with kernel-modules-extra" >&2; exit 1; }`;

/** Prints the number of packets that the delays of this node have sent, dropped or still hold. */
export const countDelayed = `tc -s qdisc show | awk '/^qdisc/ { own = /^qdisc netem .* parent ${handle}:/ }
  own && $1 == "Sent" { count += $4 + $7 } own && $1 == "backlog" { count += $3 } END { print count + 0 }'`;
