/*
 * Turns method, key and fields of a request to /v2/keys into one checked value.
 */
import { posix } from "node:path";
import { switchOf } from "../flags/flag-sources.ts";
import { KeyError } from "./errors.ts";

export const writeActions = [
  "set",
  "create",
  "update",
  "compareAndSwap",
  "delete",
  "compareAndDelete",
  "expire",
] as const;
export type WriteAction = (typeof writeActions)[number];

export interface KeyRequest {
  readonly action: WriteAction | "get" | "watch";
  /** Starts with a slash and does not end with one. The root is "". */
  readonly path: string;
  readonly value: string;
  readonly dir: boolean;
  /** `path` is a directory, in which the member chooses the name. */
  readonly inOrder: boolean;
  readonly ttlSeconds: number | undefined;
  /** Changes only the TTL, without an event for watches. */
  readonly refresh: boolean;
  readonly prevValue: string | undefined;
  readonly prevIndex: number | undefined;
  readonly waitIndex: number | undefined;
  readonly recursive: boolean;
  readonly quorum: boolean;
  readonly stream: boolean;
  readonly noValueOnSuccess: boolean;
}

export type WriteRequest = KeyRequest & { readonly action: WriteAction };

/** As for leases of API v3. */
const ttlSecondsMax = 9_000_000_000;
/** One transaction creates all missing parents with two comparisons each, and may have 128 by default. */
const depthMax = 60;

/** @throws KeyError for an invalid field */
export function keyRequestOf(method: string, key: string, form: URLSearchParams): KeyRequest {
  const flag = (name: string): boolean => flagOf(form, name) ?? false;
  const prevIndex = numberOf(form, "prevIndex") || undefined;
  const waitIndex = numberOf(form, "waitIndex") || undefined;
  // Listings are always sorted, so the field is only checked.
  flag("sorted");
  if (flag("wait") && method !== "GET") throw new KeyError("invalidField", '"wait" can only be used with GET requests');
  const prevValue = form.get("prevValue") ?? undefined;
  if (prevValue === "") throw new KeyError("prevValueRequired", '"prevValue" cannot be empty');
  const ttlSeconds = form.get("ttl") === "" ? undefined : numberOf(form, "ttl");
  const value = form.get("value") ?? "";
  const refresh = flag("refresh");
  if (refresh && value !== "") throw new KeyError("refreshValue", "A value was provided on a refresh");
  if (refresh && ttlSeconds === undefined) throw new KeyError("refreshTtlRequired", "No TTL value set");
  const compares = prevValue !== undefined || prevIndex !== undefined;
  const action = actionOf(method, { wait: flag("wait"), compares, prevExist: flagOf(form, "prevExist") });
  const path = cleanPath(key);
  if (path.split("/").length > depthMax + 1) throw new KeyError("invalidField", `a key has at most ${depthMax} levels`);
  if (/[\0\ufffd]/.test(path)) throw new KeyError("invalidField", "a key must be UTF-8 without zero bytes");
  return {
    ...{ action, path, value, ttlSeconds, prevValue, prevIndex, waitIndex },
    refresh: refresh && method === "PUT" && action !== "create",
    inOrder: method === "POST",
    dir: flag("dir"),
    recursive: flag("recursive"),
    quorum: flag("quorum"),
    stream: flag("stream"),
    noValueOnSuccess: flag("noValueOnSuccess"),
  };
}

export const cleanPath = (key: string): string => posix.normalize(`/${key}`).replace(/\/$/, "");

function actionOf(
  method: string,
  fields: { readonly wait: boolean; readonly compares: boolean; readonly prevExist: boolean | undefined },
): KeyRequest["action"] {
  if (method === "POST") return "create";
  if (method === "DELETE") return fields.compares ? "compareAndDelete" : "delete";
  if (method !== "PUT") return fields.wait ? "watch" : "get";
  if (fields.prevExist === false) return "create";
  if (fields.compares) return "compareAndSwap";
  return fields.prevExist === true ? "update" : "set";
}

function flagOf(form: URLSearchParams, name: string): boolean | undefined {
  const text = form.get(name);
  if (text === null) return undefined;
  const value = switchOf(text);
  if (value !== undefined) return value;
  // etcd quotes every name but these two.
  const shown = name === "prevExist" || name === "refresh" ? name : `"${name}"`;
  throw new KeyError("invalidField", `invalid value for ${shown}`);
}

function numberOf(form: URLSearchParams, name: "ttl" | "prevIndex" | "waitIndex"): number | undefined {
  const text = form.get(name);
  if (text === null) return undefined;
  const max = name === "ttl" ? ttlSecondsMax : Number.MAX_SAFE_INTEGER;
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  throw new KeyError(name === "ttl" ? "invalidTtl" : "invalidIndex", `invalid value for "${name}"`);
}
