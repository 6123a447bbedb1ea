/*
 * The global `WebSocket` of one process. It is Node's own class, on a pool of its own. That class masks each frame with
 * real random bytes, so the sockets of the pool change the mask to zeros. Source: RFC 6455, sections 5.2 and 5.3.
 */

import type { Socket } from "node:net";
import { fetchInternals } from "../../internals/fetch.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { Timers } from "../loop/timers.ts";
import { fetchPoolOf } from "./http.ts";

/** Returns the global. No process may be running. */
export function webSocketOf(owner: ScriptProcess, timers: Timers): object {
  const Real: new (url: string, options: object) => object = Reflect.get(globalThis, "WebSocket");
  class WebSocket extends Real {
    constructor(...all: [url: string, options?: unknown]) {
      const [url, given = []] = all;
      // Node throws its error for the missing address.
      if (Number(all.length) === 0) Reflect.construct(Real, []);
      const options = typeof given !== "object" || Symbol.iterator in Object(given) ? { protocols: given } : given;
      if (/^(?:wss|https):/i.test(String(url))) owner.refuse("uses TLS");
      if (Object(options).dispatcher) owner.refuse("gives a WebSocket its own dispatcher");
      super(url, { ...Object(options), dispatcher: fetchPoolOf(fetchInternals().Pool, owner, timers, withoutMasks) });
    }
  }
  return { WebSocket };
}

/** Node writes the request as text. The head of each frame then begins a write, and its content may follow in another. */
export function withoutMasks(socket: Socket): void {
  const { write } = socket;
  const frame = { mask: Buffer.alloc(4), done: 0, length: 0 };
  const unmasked = (bytes: Buffer): Buffer => {
    let at = 0;
    if (frame.done === frame.length) {
      const short = bytes.readUInt8(1) & 0x7f;
      const length = short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : bytes.readUIntBE(4, 6);
      at = short < 126 ? 6 : short === 126 ? 8 : 14;
      Object.assign(frame, { mask: Buffer.from(bytes.subarray(at - 4, at)), done: 0, length });
      bytes.fill(0, at - 4, at);
    }
    for (; at < bytes.length; at++) bytes[at] = bytes.readUInt8(at) ^ frame.mask.readUInt8(frame.done++ % 4);
    return bytes;
  };
  socket.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const isFrame = typeof chunk !== "string" && chunk.length > 0;
    return Reflect.apply(write, socket, [isFrame ? unmasked(Buffer.from(chunk)) : chunk, ...rest]);
  };
}
