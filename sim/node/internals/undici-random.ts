/*
 * The random numbers of undici, the library inside `fetch`. It may be loaded before any run, and keeps Node's real
 * functions for the masks of WebSockets and for the boundaries of forms.
 */

import { randomInt } from "node:crypto";
import { probed } from "./probe.ts";

const { readUIntBE } = Buffer.prototype;
const realRandomInt = randomInt;
const boundariesMax = 1e11;

/** Finds the buffer from which `randomInt` reads each number. @throws NodeReleaseError */
export const randomIntCache = probed("the function randomInt", (): Buffer => {
  let cache: Buffer | undefined;
  Buffer.prototype.readUIntBE = function (this: Buffer, ...place: unknown[]): number {
    cache = this;
    return readUIntBE.apply(this, place);
  };
  try {
    realRandomInt(2);
  } finally {
    Buffer.prototype.readUIntBE = readUIntBE;
  }
  if (cache === undefined) throw new Error("it reads no buffer");
  return cache;
});

/** With these methods in that buffer, the boundary of a form comes from `Math.random`. */
export const seededBoundaries = {
  readUIntBE(this: Buffer, ...place: unknown[]): number {
    return isDrawingForUndici() ? Math.floor(Math.random() * boundariesMax) : readUIntBE.apply(this, place);
  },
};

/** Whether undici is taking real random bytes for a mask or a boundary. The simulator discards both. */
export function isDrawingForUndici(): boolean {
  const { stackTraceLimit, prepareStackTrace } = Error;
  const decide = (_: Error, frames: readonly NodeJS.CallSite[]): boolean =>
    frames.some(
      (frame, at) =>
        frame.getFileName()?.startsWith("node:internal/deps/undici") === true &&
        (frame.getFunctionName() === "generateMask" || frames[at - 1]?.getFunctionName() === "randomInt"),
    );
  Object.assign(Error, { stackTraceLimit: 20, prepareStackTrace: decide });
  const answer: unknown = new Error("the caller").stack;
  Object.assign(Error, { stackTraceLimit, prepareStackTrace });
  return answer === true;
}
