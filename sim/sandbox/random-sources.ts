/*
 * Derives the random numbers of the program from the seed: `Math.random`, and the functions of `crypto` from which
 * programs make ids. The numbers are not secure.
 */
import crypto from "node:crypto";
import seedrandom from "seedrandom";
import { guarded } from "./read-only.ts";
import { replace } from "./replace.ts";

/** @returns functions that restore the real sources */
export function seedRandomSources(seed: number): readonly (() => void)[] {
  const stream = seedrandom.alea(`${seed}/crypto`);
  const next = { int32: guarded(stream.int32), double: guarded(stream.double) };
  const randomFillSync = <Target extends ArrayBufferView | ArrayBuffer>(target: Target, offset = 0, size?: number) => {
    const view: ArrayBufferView = ArrayBuffer.isView(target) ? target : new DataView(target);
    const unit = "BYTES_PER_ELEMENT" in view ? Number(view.BYTES_PER_ELEMENT) : 1;
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    const end = size === undefined ? bytes.length : (offset + size) * unit;
    for (let position = offset * unit; position < end; position++) bytes[position] = next.int32();
    return target;
  };
  const randomBytes = (size: number, callback?: unknown) => returnOrCall(randomFillSync(Buffer.alloc(size)), callback);
  const randomFill = (target: ArrayBufferView, ...rest: readonly unknown[]) => {
    const [offset, size] = rest.filter((value) => typeof value === "number");
    returnOrCall(randomFillSync(target, offset, size), rest.at(-1));
  };
  const randomInt = (first: number, ...rest: readonly unknown[]) => {
    const [min, max] = typeof rest[0] === "number" ? [first, rest[0]] : [0, first];
    return returnOrCall(min + Math.floor(next.double() * (max - min)), rest.at(-1));
  };
  // Version 4: `y` is the variant, one of 8, 9, a and b.
  const randomUUID = (): string =>
    "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, (digit) =>
      (digit === "x" ? next.int32() & 15 : 8 + (next.int32() & 3)).toString(16),
    );
  // Version 7 begins with the time.
  const randomUUIDv7 = (): string => {
    const time = Date.now().toString(16).padStart(12, "0");
    return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
  };
  return [
    replace(crypto, "randomUUIDv7" in crypto ? { randomUUIDv7 } : {}),
    replace(Math, { random: guarded(seedrandom.alea(`${seed}/Math.random`).double) }),
    replace(crypto, { randomBytes, randomFill, randomFillSync, randomInt, randomUUID }),
    replace(crypto.webcrypto, { getRandomValues: randomFillSync, randomUUID }),
  ];
}

function returnOrCall<Value>(value: Value, callback: unknown): Value | undefined {
  if (typeof callback !== "function") return value;
  process.nextTick(callback, null, value);
  return undefined;
}
