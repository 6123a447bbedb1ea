/*
 * The DNS server that Docker gives each container. It knows only addresses of IPv4. Source: RFC 1035, section 4.1.
 */

import type { Address } from "./addresses.ts";

/** A name may have several of these. */
export interface HostRecord {
  readonly name: string;
  readonly ip: number;
}

/** 127.0.0.11. */
export const nameServer: Address = { ip: 0x7f00_000b, port: 53 };

const headerBytes = 12;
const typeA = 1;
const flags = { answer: 0x8180, unknownName: 0x8183 };
/** A pointer to the question's name, the type A, the class IN, a life of 600 seconds, and room for the address. */
const emptyRecord = "c00c 0001 0001 00000258 0004 00000000".replaceAll(" ", "");

/** Returns undefined if the bytes have no complete question. */
export function answerTo(bytes: Uint8Array, records: readonly HostRecord[]): Uint8Array | undefined {
  const query = Buffer.from(bytes);
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = query[at]; length; length = query[at]) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
    at += 1 + length;
  }
  const end = at + 5;
  if (end > query.length) return undefined;
  const known = records.filter(({ name }) => name.toLowerCase() === labels.join(".").toLowerCase());
  const answers = (query.readUInt16BE(at + 1) === typeA ? known : []).map(({ ip }) => {
    const record = Buffer.from(emptyRecord, "hex");
    record.writeUInt32BE(ip, record.length - 4);
    return record;
  });
  const fields = [known.length > 0 ? flags.answer : flags.unknownName, 1, answers.length, 0, 0];
  for (const [position, field] of fields.entries()) query.writeUInt16BE(field, 2 + 2 * position);
  return Buffer.concat([query.subarray(0, end), ...answers]);
}
