/*
 * Creates a network namespace for each member, inside the network and mount namespaces of the drill
 * (`enter-namespaces.ts`). So nothing here changes the machine's own network, and all of it disappears with the drill's
 * last process.
 *
 *        the drill                         peers  10.99.1.1  ──┬── eth0 n1  10.99.1.11
 *        (its own namespace, two bridges)                      └── eth0 n2  10.99.1.12 …
 *                                          clients 10.99.2.1 ──┬── eth1 n1  10.99.2.11 …
 *
 * Peers and clients use separate bridges, so that link faults never affect clients. Hardware addresses are fixed and
 * known to all members, because a clogged link would hold ARP requests back.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runTool } from "../machine/tools.ts";

export interface MemberNamespace {
  readonly name: string;
  /** The file on which the namespace is mounted. */
  readonly file: string;
  readonly peerAddress: string;
  readonly clientAddress: string;
  /** The bridge end of its peer interface. */
  readonly bridgePort: string;
}

/** The drill's own address on the peer bridge. */
export const drillPeerAddress = "10.99.1.1";
const drillHardware = "02:00:01:00:00:01";

/** Interface names have at most 15 characters, and member names can be longer, so bridge ports are numbered. */
const namespaceOf = (directory: string, name: string, position: number): MemberNamespace => ({
  name,
  file: join(directory, name),
  peerAddress: `10.99.1.${11 + position}`,
  clientAddress: `10.99.2.${11 + position}`,
  bridgePort: `p${position}`,
});
const hardwareOf = (bridge: 1 | 2, position: number): string =>
  `02:00:0${bridge}:00:01:${(position + 1).toString(16).padStart(2, "0")}`;

/** Creates the bridges and one namespace for each name. @throws ToolError when this machine does not allow it */
export async function createNamespaces(
  directory: string,
  names: readonly string[],
): Promise<readonly MemberNamespace[]> {
  mkdirSync(directory, { recursive: true });
  const namespaces = names.map((name, position) => namespaceOf(directory, name, position));
  await batch([
    "link set lo up",
    `link add peers address ${drillHardware} type bridge`,
    `addr add ${drillPeerAddress}/24 dev peers`,
    "link set peers up",
    "link add clients type bridge",
    "addr add 10.99.2.1/24 dev clients",
    "link set clients up",
  ]);
  for (const [position, namespace] of namespaces.entries()) {
    writeFileSync(namespace.file, "");
    await runTool(["unshare", `--net=${namespace.file}`, "true"]);
    const lines = [
      "link set lo up",
      ...interfaceLines("eth0", namespace.peerAddress, hardwareOf(1, position), namespace.bridgePort),
      ...interfaceLines("eth1", namespace.clientAddress, hardwareOf(2, position), `c${position}`),
      `neigh replace ${drillPeerAddress} lladdr ${drillHardware} nud permanent dev eth0`,
      ...namespaces.flatMap((other, otherPosition) =>
        other === namespace
          ? []
          : [`neigh replace ${other.peerAddress} lladdr ${hardwareOf(1, otherPosition)} nud permanent dev eth0`],
      ),
    ];
    await batch(lines, namespace);
  }
  await batch(
    namespaces.flatMap(({ bridgePort, peerAddress }, position) => [
      `link set ${bridgePort} master peers up`,
      `link set c${position} master clients up`,
      `neigh replace ${peerAddress} lladdr ${hardwareOf(1, position)} nud permanent dev peers`,
    ]),
  );
  return namespaces;
}

/** The other end of each interface pair is created in the drill's own namespace. */
const interfaceLines = (device: string, address: string, hardware: string, otherEnd: string): string[] => [
  `link add ${device} address ${hardware} type veth peer name ${otherEnd} netns ${process.pid}`,
  `addr add ${address}/24 dev ${device}`,
  `link set ${device} up`,
];

/**
 * Returns a command that runs the given one in the member's namespace. nsenter replaces itself by the command, so the
 * process id is that of the command.
 */
export const inside = (namespace: Pick<MemberNamespace, "file">, command: readonly string[]): readonly string[] => [
  "nsenter",
  `--net=${namespace.file}`,
  ...command,
];

/**
 * Deletes the interfaces, whose names the next run needs, and unmounts the namespaces. The kernel deletes each namespace
 * some time after its last process.
 */
export async function deleteNamespaces(namespaces: readonly MemberNamespace[]): Promise<void> {
  if (namespaces.length === 0) return;
  const devices = [
    ...namespaces.flatMap(({ bridgePort }, position) => [bridgePort, `c${position}`]),
    "peers",
    "clients",
  ];
  await batch(devices.map((device) => `link delete ${device}`));
  await runTool(["umount", "--lazy", ...namespaces.map(({ file }) => file)]);
}

/** Runs commands of `ip` in the member's namespace, or else in the drill's own. */
async function batch(lines: readonly string[], namespace?: MemberNamespace): Promise<void> {
  const command = ["ip", "-batch", "-"];
  await runTool(namespace === undefined ? command : inside(namespace, command), `${lines.join("\n")}\n`);
}
