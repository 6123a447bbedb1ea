/*
 * The lists of sockets in /proc/net, which health checks read with netstat, ss or grep. They have only the sockets that
 * have a descriptor. Source: proc_net(5).
 */

import { textIn } from "../bytes.ts";
import { type EntryMaker, textEntry } from "../files/entry.ts";
import { family, option, SocketFile, socketType } from "../sockets/socket-file.ts";
import type { Process } from "./process.ts";

const [established, closed, acceptsConnections] = [1, 7, 0x1_0000];
const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, "0");

/** By the names of the files. */
export function socketTablesOf(processes: ReadonlyMap<number, Process>): { readonly [name: string]: EntryMaker } {
  const table = (ownFamily: number, linesOf: (sockets: readonly SocketFile[]) => readonly string[]): EntryMaker =>
    textEntry(() => {
      const files = [...processes.values()].flatMap(({ descriptors }) =>
        descriptors.numbers.map((it) => descriptors.find(it)),
      );
      const sockets = [...new Set(files)].filter((file) => file instanceof SocketFile);
      return `${linesOf(sockets.filter(({ kind }) => kind.family === ownFamily)).join("\n")}\n`;
    });
  const internet = (ownFamily: number, type: number): EntryMaker =>
    table(ownFamily, (sockets) => [
      `  sl  local_address ${ownFamily === family.ipv4 ? "rem" : "remote"}_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode`,
      ...sockets.filter((socket) => socket.kind.type === type && isListed(socket)).map(internetLine),
    ]);
  return {
    tcp: internet(family.ipv4, socketType.stream),
    tcp6: internet(family.ipv6, socketType.stream),
    udp: internet(family.ipv4, socketType.datagram),
    udp6: internet(family.ipv6, socketType.datagram),
    raw: internet(family.ipv4, socketType.raw),
    raw6: internet(family.ipv6, socketType.raw),
    unix: table(family.local, (sockets) => [
      "Num       RefCount Protocol Flags    Type St Inode Path",
      ...sockets.map(localLine),
    ]),
  };
}

function stateOf(socket: SocketFile): number {
  if (socket.kind.type === socketType.stream) return socket.getOption(option.tcpInfo).readUInt8();
  return socket.peerName === undefined ? closed : established;
}

const isListed = (socket: SocketFile): boolean =>
  socket.kind.type === socketType.stream ? stateOf(socket) !== closed : socket.name.readUInt16BE(2) !== 0;

function internetLine(socket: SocketFile, position: number): string {
  const { name, origin = Buffer.alloc(name.length), kind, unreadBytes = 0 } = socket;
  const { owner, inode } = socket.status();
  const offsets = kind.family === family.ipv4 ? [4] : [8, 12, 16, 20];
  const textOf = (address: Buffer): string =>
    `${offsets.map((at) => hex(address.readUInt32LE(at), 8)).join("")}:${hex(address.readUInt16BE(2), 4)}`;
  const ends = `${`${position}`.padStart(4)}: ${textOf(name)} ${textOf(origin)} ${hex(stateOf(socket), 2)}`;
  const rest = kind.type === socketType.stream ? "100 0 0 10 0" : "0";
  return `${ends} 00000000:${hex(unreadBytes, 8)} 00:00000000 00000000 ${`${owner}`.padStart(5)}        0 ${inode} 1 ${hex(0, 16)} ${rest}`;
}

function localLine(socket: SocketFile): string {
  const name = socket.name.subarray(2);
  const path = name[0] === 0 ? name.toString().replaceAll("\0", "@") : textIn(name);
  const state = `${hex(socket.isListening ? acceptsConnections : 0, 8)} ${hex(socket.kind.type, 4)} ${socket.peerName ? "03" : "01"}`;
  return `${hex(0, 16)}: 00000002 00000000 ${state} ${socket.status().inode} ${path}`.trimEnd();
}
