/*
 * Reads --auth-token: simple tokens, or signed tokens (JWT) with their method, keys and lifetime.
 */
import { durationMs } from "./durations.ts";

/** Settings of `--auth-token`. */
export type TokenOptions =
  | { readonly kind: "simple" }
  | {
      readonly kind: "jwt";
      readonly method: SignMethod;
      /** File names; "": not given. */
      readonly publicKey: string;
      readonly privateKey: string;
      readonly ttlMs: number;
    };

const signMethods = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "HS256",
  "HS384",
  "HS512",
  "EdDSA",
] as const;
export type SignMethod = (typeof signMethods)[number];

/** Parses `simple` or `jwt,sign-method=…,pub-key=…,priv-key=…,ttl=…`; undefined if invalid. */
export function readTokenOptions(text: string): TokenOptions | undefined {
  const [kind, ...rest] = text.split(",");
  if (kind === "simple") return rest.length === 0 ? { kind } : undefined;
  if (kind !== "jwt") return undefined;
  const given = new Map<string, string>();
  for (const item of rest) {
    const equals = item.indexOf("=");
    const name = item.slice(0, equals);
    if (equals < 0 || given.has(name) || !["sign-method", "pub-key", "priv-key", "ttl"].includes(name))
      return undefined;
    given.set(name, item.slice(equals + 1));
  }
  const method = signMethods.find((known) => known === given.get("sign-method"));
  const ttlMs = durationMs(given.get("ttl") ?? "5m");
  if (method === undefined || ttlMs === undefined || ttlMs <= 0) return undefined;
  return {
    kind,
    method,
    publicKey: given.get("pub-key") ?? "",
    privateKey: given.get("priv-key") ?? "",
    ttlMs,
  };
}
