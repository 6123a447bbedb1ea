/*
 * Hides what Node keeps for a whole thread, and so would pass from one run to the next: the memory of buffers, the ids
 * of asynchronous resources, and the addresses of blobs.
 */

import { AsyncResource } from "node:async_hooks";
import { resolveObjectURL } from "node:buffer";
import crypto from "node:crypto";
import { types } from "node:util";
import { markAsUntransferable } from "node:worker_threads";
import { check, checked } from "../sandbox/dry-run.ts";
import type { ScriptProcess } from "./loop/process.ts";
import { inProcesses, type Replaced } from "./shared-methods.ts";

const { from } = Buffer;
const { createObjectURL, revokeObjectURL } = URL;
const marginBytes = 8;

/**
 * Node cuts small buffers from a pool, so their places and their neighbours depend on all earlier ones. Here each gets a
 * pool of its own. As under Node, a program that takes `buffer.buffer` for the bytes of the buffer gets too many.
 */
function unpooled(buffer: Buffer): Buffer {
  const { length } = buffer;
  if (buffer.buffer.byteLength === length) return buffer;
  const pool = new ArrayBuffer((Math.ceil(length / marginBytes) + 2) * marginBytes);
  markAsUntransferable(pool);
  const own = from(pool, marginBytes, length);
  own.set(buffer);
  return own;
}

/** For all processes. */
export const bufferMethods: readonly Replaced[] = [
  inProcesses(
    Buffer,
    "allocUnsafe allocUnsafeSlow",
    (real) => (size, alignment) => unpooled(Object(real(size, alignment))).fill(0),
  ),
  inProcesses(Buffer, "from concat copyBytesFrom", (real) => (first, second, third) => {
    const buffer: Buffer = Object(real(first, second, third));
    return typeof first !== "string" && types.isAnyArrayBuffer(first) ? buffer : unpooled(buffer);
  }),
];

/** A resource gets its id when the program first asks for it. */
export function resourceIdsOf(): Replaced {
  const ids = new WeakMap<object, number>();
  let lastId = 1;
  function asyncId(this: object): number {
    if (!ids.has(this)) ids.set(this, ++lastId);
    return Number(ids.get(this));
  }
  return [AsyncResource.prototype, { asyncId, triggerAsyncId: () => 1 }];
}

/** Returns the functions of `URL`, and that of node:buffer. Node's own addresses are random. */
export function objectUrlsOf(owner: ScriptProcess) {
  const ofNode = new Map<string, string>();
  return {
    ofUrl: {
      createObjectURL(blob: Blob): string {
        const real = check(createObjectURL, [blob]);
        const own = `blob:nodedata:${crypto.randomUUID()}`;
        ofNode.set(own, real);
        owner.cleanups.add(() => revokeObjectURL(real));
        return own;
      },
      revokeObjectURL: checked(revokeObjectURL, (url: unknown) => revokeObjectURL(ofNode.get(`${url}`) ?? "")),
    },
    resolveObjectURL: (url: unknown) => resolveObjectURL(ofNode.get(`${url}`) ?? ""),
  };
}
