/*
 * The network interfaces of a machine, as netlink and ioctl report them. Source: rtnetlink(7) and netdevice(7).
 */
import type { Machine } from "../../machine/machine.ts";
import { isLoopback, loopback } from "../../machine/net/addresses.ts";
import { cText, ints, padded, roundUp, shorts, textIn } from "../bytes.ts";
import { ready } from "../files/open-file.ts";
import { E } from "../ptrace/errors.ts";
import { addressBytes } from "./internet.ts";
import { family, type Message, SocketFile, type SocketKind } from "./socket-file.ts";

/** A link with its one address of IPv4. */
export interface Interface {
  readonly index: number;
  readonly name: string;
  readonly ip: number;
  readonly prefixBits: number;
  readonly flags: number;
  readonly mtu: number;
  /** ARPHRD_LOOPBACK or ARPHRD_ETHER. */
  readonly hardware: number;
  readonly hardwareAddress: Buffer;
}

/** In the byte order of the network. */
export const ipBytes = (ip: number): Buffer => ints(ip).reverse();

/** Both are up and running. The second one has broadcast and multicast. */
export const interfacesOf = (ip: number): readonly [Interface, Interface] => [
  {
    index: 1,
    name: "lo",
    ip: loopback,
    prefixBits: 8,
    flags: 0x49,
    mtu: 65_536,
    hardware: 772,
    hardwareAddress: Buffer.alloc(6),
  },
  {
    ...{ index: 2, name: "eth0", ip, prefixBits: 16, flags: 0x1043, mtu: 1_500, hardware: 1 },
    hardwareAddress: Buffer.concat([Buffer.of(2, 0), ipBytes(ip)]),
  },
];

/** The size of a `struct ifreq`, and of the name at its beginning. */
export const [requestBytes, nameBytes] = [40, 16];
const ipv4Of = (ip: number): Buffer => addressBytes(family.ipv4, { ip: ip >>> 0, port: 0 });
const requestOf = ({ name }: Interface, value: Buffer): Buffer =>
  padded(requestBytes, padded(nameBytes, cText(name)), value);

/** The answer to SIOCGIFCONF. */
export const interfaceList = (ip: number): Buffer =>
  Buffer.concat(interfacesOf(ip).map((each) => requestOf(each, ipv4Of(each.ip))));

/** The mask of its subnet. */
export const maskOf = (each: Interface): number => -1 << (32 - each.prefixBits);

const nameOfIndex = 0x8910;
const answers = new Map<number, (each: Interface) => Buffer>([
  [nameOfIndex, ({ index }) => ints(index)],
  [0x8913, ({ flags }) => shorts(flags)],
  [0x8915, ({ ip }) => ipv4Of(ip)],
  [0x8919, (each) => ipv4Of(each.ip | ~maskOf(each))],
  [0x891b, (each) => ipv4Of(maskOf(each))],
  [0x8921, ({ mtu }) => ints(mtu)],
  [0x8927, ({ hardware, hardwareAddress }) => Buffer.concat([shorts(hardware), hardwareAddress])],
  [0x8933, ({ index }) => ints(index)],
  [0x8917, ({ ip }) => ipv4Of(ip)], // SIOCGIFDSTADDR
  [0x891d, () => ints(0)], // SIOCGIFMETRIC
  [0x8942, () => ints(1_000)], // SIOCGIFTXQLEN
  [0x8970, () => ints(0)], // SIOCGIFMAP
]);

/** ethtool, bonds, time stamps of the hardware, and private requests. A driver need not have any of them. */
const isForDriver = (code: number): boolean =>
  [0x8946, 0x894a, 0x8993, 0x8994, 0x89b1].includes(code) || code >> 4 === 0x89f;

/** Whether that ioctl asks a question about one interface. */
export const isAboutInterface = (code: number): boolean => answers.has(code) || isForDriver(code);

/** Answers an ioctl about one interface with the new `struct ifreq`, or with an error. */
export function describeInterface(ip: number, code: number, request: Buffer): Buffer | number {
  const answer = answers.get(code);
  const found = interfacesOf(ip).find(({ index, name }) =>
    code === nameOfIndex ? index === request.readInt32LE(nameBytes) : name === textIn(request.subarray(0, nameBytes)),
  );
  if (found === undefined) return E.NODEV;
  return answer === undefined ? E.OPNOTSUPP : requestOf(found, answer(found));
}

const types = { error: 2, done: 3, first: 16, getLinks: 18, getAddresses: 22, getRoutes: 26, last: 123 } as const;
const headerBytes = 16;
const messageFlags = { multipart: 2, acknowledge: 4, dump: 0x300 } as const;

const attribute = (type: number, value: Buffer): Buffer =>
  padded(roundUp(4 + value.length, 4), shorts(4 + value.length, type), value);

/** Finds the value of an attribute among those that fill these bytes. */
function attributeIn(bytes: Buffer, type: number): Buffer | undefined {
  for (let at = 0; at + 4 <= bytes.length; at += roundUp(Math.max(4, bytes.readUInt16LE(at)), 4)) {
    if (bytes.readUInt16LE(at + 2) === type) return bytes.subarray(at + 4, at + bytes.readUInt16LE(at));
  }
  return undefined;
}

const linkOf = ({ index, name, flags, mtu, hardware, hardwareAddress }: Interface): Buffer[] => [
  ...[shorts(0, hardware), ints(index, flags, 0)],
  ...[attribute(3, cText(name)), attribute(4, ints(mtu)), attribute(1, hardwareAddress)],
];

const addressOf = ({ index, name, ip, prefixBits }: Interface): Buffer[] => [
  ...[Buffer.of(family.ipv4, prefixBits, 0x80, index === 1 ? 254 : 0), ints(index)],
  ...[attribute(1, ipBytes(ip)), attribute(2, ipBytes(ip)), attribute(3, cText(name))],
];

const loopbackOfIpv6 = [
  Buffer.of(family.ipv6, 128, 0x80, 254),
  ints(1),
  attribute(1, padded(16, Buffer.alloc(15), Buffer.of(1))),
];
/** Through eth0, in the main table. */
const defaultRoute = [Buffer.of(family.ipv4, 0, 0, 0, 254, 3, 0, 1), ints(0), attribute(4, ints(2))];
const subnetRouteOf = (each: Interface): Buffer[] => [
  Buffer.of(family.ipv4, each.prefixBits, 0, 0, 254, 2, 253, 1),
  ints(0),
  attribute(1, ipBytes(each.ip & maskOf(each))),
  attribute(4, ints(each.index)),
  attribute(7, ipBytes(each.ip)),
];

/** A socket of NETLINK_ROUTE that lists links, addresses and routes. They never change, so it reports no events. */
export class RouteSocket extends SocketFile {
  readonly peerName = padded(12, shorts(family.netlink));
  readonly name: Buffer;
  readonly #ip: number;
  readonly #inbox: Buffer[] = [];

  constructor(kind: SocketKind, flags: number, { ip }: Machine, processId: number) {
    super(kind, flags);
    this.#ip = ip;
    this.name = Buffer.concat([shorts(family.netlink, 0), ints(processId, 0)]);
  }

  bind(): number {
    return 0;
  }

  connect(): number {
    return 0;
  }

  override poll(): number {
    return ready.out | (this.#inbox.length > 0 ? ready.in : 0);
  }

  receive(_length: number, peeks: boolean): Message | number {
    const bytes = peeks ? this.#inbox[0] : this.#inbox.shift();
    return bytes === undefined ? E.AGAIN : { bytes, address: this.peerName };
  }

  send({ bytes }: Message): number {
    if (bytes.length <= headerBytes) return E.INVAL;
    const request = Buffer.from(bytes);
    const [type, flags, body] = [request.readUInt16LE(4), request.readUInt16LE(6), request.subarray(headerBytes)];
    const isList = (flags & messageFlags.dump) !== 0;
    const message = (ownType: number, parts: readonly Buffer[]): Buffer => {
      const content = Buffer.concat(parts);
      const ownFlags = isList && ownType !== types.error ? messageFlags.multipart : 0;
      const header = [ints(headerBytes + content.length), shorts(ownType, ownFlags), request.subarray(8, 12)];
      return Buffer.concat([...header, this.name.subarray(4, 8), content]);
    };
    const records = refusalOf(type) ?? (isList ? this.#list(type, body) : this.#find(type, body));
    if (typeof records === "number") this.#inbox.push(message(types.error, [ints(records), request]));
    else {
      // The type of a record is that of its request less two.
      if (records.length > 0) this.#inbox.push(Buffer.concat(records.map((parts) => message(type - 2, parts))));
      if (isList) this.#inbox.push(message(types.done, [ints(0)]));
      else if (flags & messageFlags.acknowledge)
        this.#inbox.push(message(types.error, [ints(0), request.subarray(0, headerBytes)]));
    }
    this.notify();
    return bytes.length;
  }

  /** All other tables, such as that of the neighbours, are empty. */
  #list(type: number, [wantedFamily]: Buffer): Records {
    const interfaces = interfacesOf(this.#ip);
    const isWanted = ([first]: readonly Buffer[]): boolean => !wantedFamily || first?.[0] === wantedFamily;
    if (type === types.getLinks) return interfaces.map(linkOf);
    if (type === types.getAddresses) return [...interfaces.map(addressOf), loopbackOfIpv6].filter(isWanted);
    const routes = [defaultRoute, subnetRouteOf(interfaces[1])];
    return type === types.getRoutes ? routes.filter(isWanted) : [];
  }

  /** One link by its index or its name, or the route to one address. */
  #find(type: number, body: Buffer): Records | number {
    if (type === types.getLinks) {
      if (body.length < 16) return E.INVAL;
      const [index, name] = [body.readInt32LE(4), attributeIn(body.subarray(16), 3)];
      const link = interfacesOf(this.#ip).find((it) =>
        index > 0 || !name ? it.index === index : it.name === textIn(name),
      );
      return link === undefined ? E.NODEV : [linkOf(link)];
    }
    if (type !== types.getRoutes) return E.OPNOTSUPP;
    if (body[0] === family.ipv6) return E.NETUNREACH;
    const to = padded(4, attributeIn(body.subarray(12), 1) ?? ipBytes(loopback)).readUInt32BE();
    return [routeOf({ from: isLoopback(to) ? loopback : this.#ip, to })];
  }
}

type Records = readonly (readonly Buffer[])[];

/** Of the four types of each table, only the third one changes nothing. The others need a privilege. */
function refusalOf(type: number): number | undefined {
  if (type < types.first || type > types.last) return E.OPNOTSUPP;
  return type % 4 === 2 ? undefined : E.PERM;
}

function routeOf({ from, to }: { readonly from: number; readonly to: number }): readonly Buffer[] {
  const isLocal = from === to || isLoopback(to);
  return [
    Buffer.of(family.ipv4, 32, 0, 0, 254, 0, 0, isLocal ? 2 : 1),
    ints(0),
    attribute(1, ipBytes(to)),
    attribute(4, ints(isLocal ? 1 : 2)),
    attribute(7, ipBytes(from)),
  ];
}
