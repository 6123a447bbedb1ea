/*
 * The commands of the preset, and the test of a node that precedes them. The runtime supplies those of the server.
 * All are scripts for `sh` as root.
 */
import { assert } from "../../../../core/index.ts";
import type { CommandName, Damage } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { fail, filterOf, type Leftover, needsProgram } from "../runtimes/runtime.ts";
import { runtimeOf } from "../runtimes/runtimes.ts";
import { type Copy, checkData, copy, discard, recover, restore } from "./data.ts";
import { cut, delay, findDevice, findPeer, heal, leftoversOfLinks, notePrefix, undelay } from "./links.ts";
import { arm, disarm, leftoversOfTimer, lockedText, type Preset, rebootMarkOf, stateDirOf } from "./timer.ts";

function given<Value>(value: Value | undefined): Value {
  assert(value !== undefined, "a fault has the values of its command");
  return value;
}

const copyOf = (fault: NodeFault): Copy => ({ dataDir: given(fault.node.dataDir), name: given(fault.copy) });

/** ssh must have returned before the machine goes down. */
export const rebootsAfterMs = 1_000;

const scripts: { readonly [Name in CommandName]: (preset: Preset, fault: NodeFault) => string } = {
  arm,
  disarm,
  heal,
  undelay,
  kill: ({ runtime }) => runtime.kill,
  stop: ({ runtime }) => runtime.stop,
  start: ({ runtime }) => runtime.start,
  pause: ({ runtime }) => runtime.pause,
  resume: ({ runtime }) => runtime.resume,
  reboot: (preset) =>
    `systemd-run --quiet --on-active=${rebootsAfterMs}ms --timer-property=AccuracySec=100ms reboot -ff --no-sync
touch ${rebootMarkOf(preset)}`,
  cut: (preset, { node, peer }) => cut(preset, { node, peer: given(peer) }),
  delay: (preset, { node, peer, shape }) => delay(preset, { node, peer: given(peer) }, given(shape)),
  "jump-clock": (_, { byMs }) => `date -s "${given(byMs) / 1_000} seconds"`,
  "reset-clock": (preset) =>
    `date -s "@$(awk '{ sum += $1 } END { printf "%.3f", sum }' ${stateDirOf(preset)}/boot-time /proc/uptime)"`,
  copy: (preset, fault) => copy(preset, copyOf(fault)),
  restore: (preset, fault) => restore(preset, copyOf(fault)),
  recover: (preset, fault) => recover(preset, copyOf(fault)),
  discard: (preset, fault) => discard(preset, copyOf(fault)),
};

/** Returns undefined for the repairs of copies that the operator's own command has made. */
export function presetScript(preset: Preset, fault: NodeFault, name: CommandName): string | undefined {
  if (fault.copy !== undefined && fault.node.commands.copy !== undefined) return undefined;
  const script = scripts[name](preset, fault);
  return script.includes("\n") ? `set -e\n${script}` : script;
}

/** All that the preset creates on a node, except copies of data. */
export const leftoversOf = (preset: Preset): Leftover[] => [...leftoversOfLinks(preset), ...leftoversOfTimer(preset)];

/** For `systemd-run --collect` and `journalctl --output-fields`. */
const systemdVersionMin = 236;

/**
 * Returns a script that changes nothing, and fails with a remedy unless the preset can make these damages on the node. It may
 * print notes.
 */
export function preflightScript(node: Node, peers: readonly Node[], needed: readonly Damage[]): string {
  const runtime = runtimeOf(given(node.supervisor));
  const ofDamages: { readonly [Name in Damage]?: () => readonly string[] } = {
    cut: () => [
      needsProgram("nft", "nftables"),
      "nft list tables >/dev/null",
      ...peers.map(findPeer),
      checkPeerPorts(node),
    ],
    delay: () => [
      needsProgram("tc", "iproute2 (on RHEL, iproute-tc)"),
      `tc qdisc show dev lo root >/dev/null 2>&1 || ${fail("a delay needs iproute2 5.8 or later; upgrade it, or write the commands delay and undelay")}`,
      ...peers.map(findDevice),
      checkPeerPorts(node),
    ],
    copy: () => [
      checkData(runtime, given(node.dataDir)),
      `echo "${notePrefix}its data has $size MiB; a copy pauses the server until all of it is copied"`,
    ],
    "jump-clock": () => [
      `! systemctl is-active --quiet systemd-timesyncd || ${fail("systemd-timesyncd would undo a clock jump at once; stop it for the drill, or take clockAhead and clockBack out of allow")}`,
    ],
  };
  return [
    "set -e",
    `[ "$(id -u)" = 0 ] || ${fail("the login is not root; set sudo: true")}`,
    needsProgram("systemd-run", "systemd"),
    `version=$(systemctl --version | awk 'NR == 1 { print $2 + 0 }')`,
    `[ "$version" -ge ${systemdVersionMin} ] || { echo "it has systemd $version, but the preset needs ${systemdVersionMin} or later; write your own commands instead of ${runtime.keys}" >&2; exit 1; }`,
    needsProgram("flock", "util-linux"),
    `[ ! -e ${stateDirOf({ runtime })} ] || ${fail(lockedText)}`,
    checkAddress(node),
    ...runtime.checks(node, needed),
    ...needed.flatMap((damage) => (damage in node.commands ? [] : (ofDamages[damage]?.() ?? []))),
  ].join("\n");
}

/** A file that was copied from another cluster may still have that cluster's logins. */
const checkAddress = (node: Node): string => `${needsProgram("ip", "iproute2")}
${findPeer(node)}
ip -o route get "$peer" | grep -q '^local ' ||
  ${fail(`this machine does not have the address ${node.address}; correct ssh, or set address to the one that its peers use`)}`;

/** One port suffices, because a server may open another one only while it leads. */
const checkPeerPorts = ({ peerPorts }: Node): string =>
  `ss -Hltn ${filterOf(peerPorts)} | grep -q . || ${fail(`nothing listens on port ${peerPorts.join(" or ")}; correct peer-ports`)}`;
