/*
 * Reads the serial numbers of a certificate revocation list. They are compared as in etcd, which ignores issuers and
 * dates. OpenSSL's own check is not used: it rejects every certificate as soon as a list has expired, or if one
 * authority of the chain has no list.
 * Source: RFC 5280 §5.1; etcd's client/pkg/transport/listener_tls.go, checkCRL.
 */

export interface RevocationList {
  /** Hexadecimal, as `serialText` returns them. */
  readonly serials: ReadonlySet<string>;
  /** The earliest time at which a new list should have been published; undefined: not given. */
  readonly nextUpdate: Date | undefined;
}

/**
 * Reads a file with one list in DER format, or one or more lists in PEM format.
 *
 * @throws an error with the reason if it is invalid
 */
export function readRevocationList(bytes: Buffer): RevocationList {
  const serials = new Set<string>();
  let nextUpdate: Date | undefined;
  for (const list of listsIn(bytes)) {
    const found = addSerials(list, serials);
    if (found !== undefined && (nextUpdate === undefined || found < nextUpdate)) nextUpdate = found;
  }
  return { serials, nextUpdate };
}

/** Normalizes a serial number: libraries differ in leading zeros and case. */
export const serialText = (hex: string): string => hex.toLowerCase().replace(/^0+(?=.)/, "");

function listsIn(bytes: Buffer): Buffer[] {
  const blocks = bytes.toString("latin1").matchAll(/-----BEGIN X509 CRL-----([^-]*)-----END X509 CRL-----/g);
  const lists = [...blocks].map(([, text = ""]) => Buffer.from(text, "base64"));
  return lists.length > 0 ? lists : [bytes];
}

/** Tags of ASN.1. */
const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const;

interface Element {
  readonly tag: number;
  /** Start and end of the content. */
  readonly from: number;
  readonly to: number;
}

/** @returns the time of the next update */
function addSerials(bytes: Buffer, serials: Set<string>): Date | undefined {
  const list = elementAt(bytes, 0, bytes.length, tags.sequence);
  const signed = elementAt(bytes, list.from, list.to, tags.sequence);
  let position = signed.from;
  const next = (tag?: number): Element => {
    const element = elementAt(bytes, position, signed.to, tag);
    position = element.to;
    return element;
  };
  // The version is optional. The algorithm and the issuer follow.
  if (next().tag === tags.integer) next(tags.sequence);
  next(tags.sequence);
  timeOf(bytes, next());
  let nextUpdate: Date | undefined;
  while (position < signed.to) {
    const element = next();
    if (element.tag === tags.utcTime || element.tag === tags.generalizedTime) nextUpdate = timeOf(bytes, element);
    if (element.tag !== tags.sequence) continue;
    for (let at = element.from; at < element.to;) {
      const entry = elementAt(bytes, at, element.to, tags.sequence);
      const serial = elementAt(bytes, entry.from, entry.to, tags.integer);
      serials.add(serialText(bytes.toString("hex", serial.from, serial.to)));
      at = entry.to;
    }
  }
  return nextUpdate;
}

/** @param tag the expected tag; undefined: any */
function elementAt(bytes: Buffer, at: number, end: number, tag?: number): Element {
  const found = bytes[at];
  const first = bytes[at + 1];
  if (found === undefined || first === undefined || at + 2 > end) throw new Error(`it ends too soon, at byte ${at}`);
  if (tag !== undefined && found !== tag) throw new Error(`unexpected data at byte ${at}`);
  // From 0x80 on, this is the number of bytes that contain the length.
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  if (lengthBytes > 6 || at + 2 + lengthBytes > end) throw new Error(`an invalid length at byte ${at + 1}`);
  const from = at + 2 + lengthBytes;
  const to = from + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
  if (first === 0x80 || to > end) throw new Error(`an invalid length at byte ${at + 1}`);
  return { tag: found, from, to };
}

/** Parses `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ`. */
function timeOf(bytes: Buffer, { tag, from, to }: Element): Date {
  const text = bytes.toString("latin1", from, to);
  const century = tag === tags.generalizedTime ? "" : text < "5" ? "20" : "19";
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(`${century}${text}`) ?? [];
  if (year === undefined) throw new Error(`an invalid time at byte ${from}`);
  return new Date(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}
