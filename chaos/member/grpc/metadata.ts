/*
 * Reads the headers of a gRPC call. Source: gRPC over HTTP/2, requests, timeouts.
 */
import { type Credential, rpcCodeNumbers } from "../../../core/index.ts";
import { firstOf, requiresLeader, tokenOf } from "../../../core/wire/http2/grpc-headers.ts";
import type { HeaderMap } from "../../../core/wire/http2/hpack.ts";
import { type Encoding, encodings } from "../../../core/wire/http2/messages.ts";
import type { CallOptions, CallStatus } from "../calls/call-bridge.ts";

/** What the headers of a call contain. */
export interface CallHead {
  readonly options: CallOptions;
  readonly encoding: Encoding;
  /** Timeout set by the client; undefined: none. */
  readonly timeoutMs: number | undefined;
}

/**
 * @param user name in the client certificate of the connection
 * @returns a status if the headers are invalid
 */
export function headOf(headers: HeaderMap, user: string | undefined): CallHead | CallStatus {
  const encoding = headers["grpc-encoding"];
  const known = encoding === undefined ? "identity" : encodings.find((name) => name === encoding);
  if (known === undefined) {
    const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
    return { code: rpcCodeNumbers.UNIMPLEMENTED, text };
  }
  const timeout = headers["grpc-timeout"];
  if (timeout === undefined) return { options: optionsOf(headers, user), encoding: known, timeoutMs: undefined };
  const timeoutMs = timeoutOf(timeout);
  if (timeoutMs === undefined) {
    return { code: rpcCodeNumbers.INTERNAL, text: `malformed grpc-timeout: ${JSON.stringify(timeout)}` };
  }
  return { options: optionsOf(headers, user), encoding: known, timeoutMs };
}

function optionsOf(headers: HeaderMap, user: string | undefined): CallOptions {
  const requireLeader = requiresLeader(headers);
  const credential = credentialOf(headers, user);
  const version = firstOf(headers["client-api-version"]);
  if (credential === undefined && version === undefined) return requireLeader ? needsLeader : plainOptions;
  return {
    requireLeader,
    ...(credential === undefined ? {} : { credential }),
    ...(version === undefined ? {} : { clientApiVersion: version }),
  };
}

/**
 * The certificate identifies the user only for direct calls: a gateway forwards calls of others with its own certificate.
 */
function credentialOf(headers: HeaderMap, user: string | undefined): Credential | undefined {
  const token = tokenOf(headers);
  if (token !== undefined) return { type: "token", token };
  if (user === undefined || headers["grpcgateway-accept"] !== undefined) return undefined;
  return { type: "certificate", user };
}

const plainOptions: CallOptions = { requireLeader: false };
const needsLeader: CallOptions = { requireLeader: true };

const unitMs: { readonly [unit: string]: number } = {
  n: 1e-6,
  u: 1e-3,
  m: 1,
  S: 1_000,
  M: 60_000,
  H: 3_600_000,
};

/** At most eight digits and a unit. */
function timeoutOf(text: string): number | undefined {
  const match = /^([0-9]{1,8})([numSMH])$/.exec(text);
  const factor = unitMs[match?.[2] ?? ""];
  return match === null || factor === undefined ? undefined : Number(match[1]) * factor;
}
