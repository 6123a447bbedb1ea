/*
 * Reads etcd's metadata of a gRPC call, and encodes response headers and trailers. Source: gRPC over HTTP/2, responses,
 * percent-encoding of messages.
 */
import { utf8Encode } from "../../bytes/bytes.ts";
import { encodeHeaders, type HeaderMap } from "./hpack.ts";
import type { CallStatus } from "./messages.ts";

/** Repeated headers are joined by a comma; the first value counts. */
export function firstOf(value: string | undefined): string | undefined {
  const comma = value?.indexOf(", ") ?? -1;
  return comma < 0 ? value : value?.slice(0, comma);
}

export const requiresLeader = (headers: HeaderMap): boolean => firstOf(headers["hasleader"]) === "true";

/** Accepts a token in either header; `token` precedes `authorization`. */
export const tokenOf = (headers: HeaderMap): string | undefined =>
  firstOf(headers["token"] ?? headers["authorization"]);

const answerFields = [
  [":status", "200"],
  ["content-type", "application/grpc"],
] as const;
/** Headers of a gRPC response. */
export const answerHead = encodeHeaders(answerFields);

/** Response to a request that is not gRPC. */
export const unsupportedHead = encodeHeaders([[":status", "415"]]);

const statusFields = (status: CallStatus): readonly (readonly [string, string])[] => [
  ["grpc-status", String(status.code)],
  ["grpc-message", percentEncoded(status.text)],
];

const okTrailers = encodeHeaders([
  ["grpc-status", "0"],
  ["grpc-message", "OK"],
]);

/** Trailers of a call with this status; undefined: OK. */
export const trailersOf = (status: CallStatus | undefined): Uint8Array =>
  status === undefined ? okTrailers : encodeHeaders(statusFields(status));

/** Combined headers and trailers of a call that ends without a response message. */
export const refusalHead = (status: CallStatus | undefined): Uint8Array =>
  encodeHeaders([...answerFields, ...statusFields(status ?? { code: 0, text: "OK" })]);

const printable = /^[ -$&-~]*$/;

/** Encodes all UTF-8 bytes except printable ASCII, and the percent sign, as %XX. */
function percentEncoded(text: string): string {
  if (printable.test(text)) return text;
  let encoded = "";
  for (const byte of utf8Encode(text)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}
