/*
 * The native objects that Node creates for each job of node:crypto and each stream of node:zlib.
 * Source: lib/internal/crypto/ and lib/zlib.js of Node.
 */

import { AsyncResource } from "node:async_hooks";
import { NodeReleaseError, requireMembers } from "./probe.ts";

type Method = (this: object, ...parameters: unknown[]) => unknown;

/** A job with a callback has it in `ondone`. One of Web Crypto returns a promise. */
export interface CryptoJob {
  run: Method;
  ondone?: Method;
}

/** It gets its callback in `init`. */
export interface ZlibHandle {
  init: Method;
  write: Method;
  readonly writeSync: Method;
}

function probe(part: string, resource: object, methods: readonly string[]): boolean {
  // A package can give its own resources any type, such as UNDICI_REQUEST.
  if (resource instanceof AsyncResource) return false;
  try {
    requireMembers(resource, Object.fromEntries(methods.map((name) => [name, "function"])));
    return true;
  } catch (thrown) {
    throw new NodeReleaseError(part, Object(thrown).message);
  }
}

/** @param type Node's name for the asynchronous resource @throws NodeReleaseError */
export const isCryptoJob = (type: string, resource: object): resource is CryptoJob =>
  type.endsWith("REQUEST") && !type.startsWith("HTTP") && probe("the module node:crypto", resource, ["run"]);

/** @param type Node's name for the asynchronous resource @throws NodeReleaseError */
export const isZlibHandle = (type: string, resource: object): resource is ZlibHandle =>
  type === "ZLIB" && probe("the module node:zlib", resource, ["init", "write", "writeSync"]);
