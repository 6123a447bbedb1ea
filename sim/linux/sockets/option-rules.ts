/*
 * The options of sockets that a guest cannot use, and their errors. Source: socket(7), ip(7), tcp(7) and udp(7).
 */
import { E } from "../ptrace/errors.ts";
import { family, type SocketKind } from "./socket-file.ts";

const levels = { ip: 0, socket: 1, ipv6: 41, netlink: 270 } as const;

/** Older kernels lack them too, so programs do without. A program that could set one would rely on its effect. */
const missing = new Set([
  "0/80", // SO_ORIGINAL_DST
  "1/31", // SO_PEERSEC
  "1/59", // SO_PEERGROUPS
  "1/60", // SO_ZEROCOPY
  "1/76", // SO_PASSPIDFD
  "1/77", // SO_PEERPIDFD
  "6/14", // TCP_MD5SIG
  "6/31", // TCP_ULP
  "6/35", // TCP_ZEROCOPY_RECEIVE
  "6/36", // TCP_INQ
  "17/103", // UDP_SEGMENT
  "17/104", // UDP_GRO
]);
/** SO_TYPE, SO_ERROR, SO_PEERCRED, SO_SNDLOWAT, SO_ACCEPTCONN, SO_PROTOCOL, SO_DOMAIN and TCP_INFO. */
const readOnly = new Set(["1/3", "1/4", "1/17", "1/19", "1/30", "1/38", "1/39", "6/11"]);
/** SO_DEBUG, SO_SNDBUFFORCE, SO_RCVBUFFORCE, SO_MARK, IP_TRANSPARENT and TCP_REPAIR. */
const privileged = new Set(["1/1", "1/32", "1/33", "1/36", "0/19", "6/19"]);
const ranges = new Map<string, readonly [min: number, max: number]>([
  ["6/4", [1, 32_767]], // TCP_KEEPIDLE
  ["6/5", [1, 32_767]], // TCP_KEEPINTVL
  ["6/6", [1, 127]], // TCP_KEEPCNT
  ["6/7", [1, 127]], // TCP_SYNCNT
  ["6/18", [0, 2 ** 31]], // TCP_USER_TIMEOUT
]);

/** Returns the error of that call, or 0. @param value undefined for getsockopt(2) */
export function refusalOfOption(kind: SocketKind, name: string, value: Buffer | undefined): number {
  if (!hasLevel(kind, Number.parseInt(name, 10))) {
    const isUnsupported = kind.family === family.local || (value === undefined && kind.family === family.ipv4);
    return isUnsupported ? E.OPNOTSUPP : E.NOPROTOOPT;
  }
  if (missing.has(name)) return E.NOPROTOOPT;
  if (value === undefined) return 0;
  if (readOnly.has(name)) return E.NOPROTOOPT;
  if (privileged.has(name) && value.some(Boolean)) return name === "1/1" ? E.ACCES : E.PERM;
  const range = ranges.get(name);
  if (range === undefined) return 0;
  return value.length >= 4 && value.readInt32LE() >= range[0] && value.readInt32LE() <= range[1] ? 0 : E.INVAL;
}

function hasLevel(kind: SocketKind, level: number): boolean {
  if (level === levels.socket) return true;
  if (kind.family === family.local) return false;
  if (kind.family === family.netlink) return level === levels.netlink;
  return level === levels.ip || level === kind.protocol || (level === levels.ipv6 && kind.family === family.ipv6);
}
