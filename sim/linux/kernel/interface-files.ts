/*
 * The interfaces and the routes as files. They agree with the answers of netlink. Source: proc_net(5) and sysfs-class-net.
 */
import { type Interface, interfacesOf, ipBytes, maskOf } from "../sockets/interfaces.ts";

/** IFF_RUNNING, which sysfs leaves out. */
const isRunning = 0x40;
const routeLineLength = 127;

const statistics = Object.fromEntries(
  ["rx", "tx"].flatMap((way) => ["bytes", "packets", "errors", "dropped"].map((what) => [`${way}_${what}`, 0])),
);

const filesOf = ({ index, name, flags, mtu, hardware, hardwareAddress }: Interface) => ({
  addr_len: hardwareAddress.length,
  address: hardwareAddress.toString("hex").replace(/..(?!$)/g, "$&:"),
  carrier: 1,
  flags: `0x${(flags & ~isRunning).toString(16)}`,
  ifindex: index,
  iflink: index,
  mtu,
  statistics,
  tx_queue_len: 1_000,
  type: hardware,
  uevent: `INTERFACE=${name}\nIFINDEX=${index}`,
  ...(name === "lo"
    ? { broadcast: "00:00:00:00:00:00", operstate: "unknown" }
    : { broadcast: "ff:ff:ff:ff:ff:ff", operstate: "up", duplex: "full", speed: 10_000 }),
});

/** The values in /sys/class/net of the machine with that address. */
export const interfaceFoldersOf = (ip: number) =>
  Object.fromEntries(interfacesOf(ip).map((it) => [it.name, filesOf(it)]));

/** The texts of these files in /proc/net. */
export function routeFilesOf(ip: number): { readonly route: string; readonly arp: string } {
  const [, outer] = interfacesOf(ip);
  const hex = (address: number): string => ipBytes(address).reverse().toString("hex").toUpperCase();
  const lines = [
    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT",
    ...[0, maskOf(outer)].map(
      (mask) => `${outer.name}\t${hex(ip & mask)}\t${hex(0)}\t0001\t0\t0\t0\t${hex(mask)}\t0\t0\t0`,
    ),
  ];
  return {
    route: lines.map((line) => line.padEnd(routeLineLength)).join("\n"),
    arp: "IP address       HW type     Flags       HW address            Mask     Device",
  };
}
