/*
 * The commands that `systemd: UNIT` supplies, and the test of a node that precedes them. All are scripts for `sh` as root.
 */
import { assert } from "../../../../../core/index.ts";
import type { CommandName, Damage } from "../file/damages.ts";
import type { NodeFault } from "../file/node-fault.ts";
import { addressOf, type Node } from "../file/nodes-file.ts";
import { type Copy, checkData, copy, discard, recover, restore, resume, start, stop } from "./data.ts";
import { cut, delay, findDevice, findPeer, heal, undelay } from "./links.ts";
import { arm, disarm, fail, lockedText, rebootMarkOf, stateDirOf, type Unit } from "./timer.ts";

function given<Value>(value: Value | undefined): Value {
  assert(value !== undefined, "a fault has the values of its command");
  return value;
}

const copyOf = (fault: NodeFault): Copy => ({ dataDir: given(fault.node.dataDir), name: given(fault.copy) });

/** ssh must have returned before the machine goes down. */
export const rebootsAfterMs = 1_000;

const scripts: { readonly [Name in CommandName]: (unit: Unit, fault: NodeFault) => string } = {
  ...{ arm, disarm, start, stop, resume, heal, undelay: () => undelay },
  // systemctl can report an error for the other processes of a unit whose main process it has just killed.
  kill: ({ name }) => `systemctl kill --signal=KILL ${name} || ! systemctl is-active --quiet ${name}`,
  pause: ({ name }) => `systemctl kill --signal=STOP ${name}`,
  reboot: (unit) =>
    `systemd-run --quiet --on-active=${rebootsAfterMs}ms --timer-property=AccuracySec=100ms reboot -ff --no-sync
touch ${rebootMarkOf(unit)}`,
  cut: (unit, { node, peer }) => cut(unit, { node, peer: given(peer) }),
  delay: (_, { node, peer, shape }) => delay({ node, peer: given(peer) }, given(shape)),
  "jump-clock": (_, { byMs }) => `date -s "${given(byMs) / 1_000} seconds"`,
  "reset-clock": (unit) =>
    `date -s "@$(awk '{ sum += $1 } END { printf "%.3f", sum }' ${stateDirOf(unit)}/boot-time /proc/uptime)"`,
  copy: (unit, fault) => copy(unit, copyOf(fault)),
  restore: (unit, fault) => restore(unit, copyOf(fault)),
  recover: (unit, fault) => recover(unit, copyOf(fault)),
  discard: (unit, fault) => discard(unit, copyOf(fault)),
};

/** Returns undefined for the repairs of copies that the operator's own command has made. */
export function presetScript(unit: Unit, fault: NodeFault, name: CommandName): string | undefined {
  if (fault.copy !== undefined && fault.node.commands.copy !== undefined) return undefined;
  const script = scripts[name](unit, fault);
  return script.includes("\n") ? `set -e\n${script}` : script;
}

const needsProgram = (program: string, from: string): string =>
  `command -v ${program} >/dev/null || ${fail(`${program} is missing; install ${from} on this node`)}`;

/** Returns a script that changes nothing, and fails with a remedy unless the preset can make these damages on the node. */
export function preflightScript(node: Node, peers: readonly Node[], needed: readonly Damage[]): string {
  const name = given(node.unit);
  const expect = (property: string, value: string, otherwise: string): string =>
    `[ "$(systemctl show --value -p ${property} ${name})" = ${value} ] || ${fail(otherwise)}`;
  const ofDamages: { readonly [Name in Damage]?: () => readonly string[] } = {
    cut: () => [
      needsProgram("nft", "nftables"),
      "nft list tables >/dev/null",
      ...peers.map(findPeer),
      checkPeerPorts(node),
    ],
    delay: () => [needsProgram("tc", "iproute2"), ...peers.map(findDevice), checkPeerPorts(node)],
    copy: () => [checkData({ name }, given(node.dataDir))],
    reboot: () => [
      expect(
        "UnitFileState",
        "enabled",
        `${name} would not start after a reboot; enable it, or take powerLoss out of allow`,
      ),
    ],
  };
  return [
    "set -e",
    `[ "$(id -u)" = 0 ] || ${fail("the login is not root; set sudo: true")}`,
    needsProgram("systemd-run", "systemd"),
    needsProgram("flock", "util-linux"),
    `[ ! -e ${stateDirOf({ name })} ] || ${fail(lockedText)}`,
    expect("LoadState", "loaded", `it has no unit ${name}; correct systemd in the nodes file`),
    expect("Id", `${name}.service`, `${name} is only an alias; set systemd to the name that systemctl status prints`),
    expect("SubState", "running", `the unit ${name} does not run; start it, or correct systemd in the nodes file`),
    expect(
      "NeedDaemonReload",
      "no",
      `the files of ${name} have changed, and a drill would apply that; run systemctl daemon-reload first`,
    ),
    expect("FailureAction", "none", `a kill would trigger the FailureAction of ${name}; remove that setting first`),
    checkAddress(node),
    checkListener(node, name),
    ...(node.commands.start === undefined && needed.some((it) => it === "kill" || it === "stop")
      ? [checkBound(name)]
      : []),
    ...needed.flatMap((damage) => (damage in node.commands ? [] : (ofDamages[damage]?.() ?? []))),
  ].join("\n");
}

/** A file that was copied from another cluster may still have that cluster's logins. */
const checkAddress = (node: Node): string => `${needsProgram("ip", "iproute2")}
${findPeer(node)}
ip -o route get "$peer" | grep -q '^local ' ||
  ${fail(`this machine does not have the address ${node.address}; correct ssh, or set address to the one that its peers use`)}`;

const filterOf = (ports: readonly number[]): string => `'${ports.map((port) => `sport = :${port}`).join(" or ")}'`;

/** One port suffices, because a server may open another one only while it leads. */
const checkPeerPorts = ({ peerPorts }: Node): string =>
  `ss -Hltn ${filterOf(peerPorts)} | grep -q . || ${fail(`nothing listens on port ${peerPorts.join(" or ")}; correct peer-ports`)}`;

/** systemd stops a unit with `BindsTo` when the server exits, and starts it again only if the server's unit asks for it. */
const checkBound = (unit: string): string => `for bound in $(systemctl show --value -p BoundBy ${unit}); do
  ! systemctl is-active --quiet -- "$bound" || systemctl show --value -p Wants,Requires ${unit} | tr ' ' '\\n' | grep -qxFe "$bound" ||
    { echo "$bound is bound to ${unit}, and would stay down; write a command start that starts both" >&2; exit 1; }
done`;

/** A wrong unit that exists, such as ssh, must not be killed. Without ss, or behind a forwarded port, this finds nothing. */
function checkListener(node: Node, unit: string): string {
  if (node.commands.kill !== undefined) return "";
  const ports = [addressOf(node).port, ...node.peerPorts];
  return `files=$(ss -Hltnp ${filterOf(ports)} 2>/dev/null | grep -o 'pid=[0-9]*' | sed 's|pid=\\(.*\\)|/proc/\\1/cgroup|')
[ -z "$files" ] || grep -qF /${unit}.service $files ||
  ${fail(`the server on port ${ports.join(" or ")} is no process of the unit ${unit}; correct systemd in the nodes file`)}`;
}
