/*
 * Derives the random numbers of the program from the seed: `Math.random`, and the functions of `crypto` from which
 * programs make ids. The numbers are not secure.
 */
import crypto from "node:crypto";
import seedrandom from "seedrandom";
import { check } from "./dry-run.ts";
import { guarded } from "./read-only.ts";
import { replace } from "./replace.ts";

const { randomBytes, randomFill, randomFillSync, randomInt, randomUUID, randomUUIDv7, webcrypto } = crypto;
const real = { randomBytes, randomFill, randomFillSync, randomInt, randomUUID, randomUUIDv7 };
const { getRandomValues, randomUUID: webUUID } = webcrypto;
/** The other names of `randomBytes`. */
export const randomBytesAliases = ["prng", "pseudoRandomBytes", "rng"];
const rangeMax = 2 ** 48 - 1;

/** @returns functions that restore the real sources */
export function seedRandomSources(seed: number): readonly (() => void)[] {
  const stream = seedrandom.alea(`${seed}/crypto`);
  const next = { int32: guarded(stream.int32), double: guarded(stream.double) };
  const fill = <Target extends ArrayBufferView | ArrayBuffer>(target: Target, offset = 0, size?: number) => {
    const view: ArrayBufferView = ArrayBuffer.isView(target) ? target : new DataView(target);
    const unit = "BYTES_PER_ELEMENT" in view ? Number(view.BYTES_PER_ELEMENT) : 1;
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    const end = size === undefined ? bytes.length : (offset + size) * unit;
    for (let position = offset * unit; position < end; position++) bytes[position] = next.int32();
    return target;
  };
  // Version 4: `y` is the variant, one of 8, 9, a and b.
  const newId = (): string =>
    "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, (digit) =>
      (digit === "x" ? next.int32() & 15 : 8 + (next.int32() & 3)).toString(16),
    );
  const own = {
    randomFillSync(...given: Parameters<typeof fill>) {
      check(real.randomFillSync, given);
      return fill(...given);
    },
    randomBytes(size: number, callback?: unknown) {
      check(real.randomBytes, [size, unlessFunction(callback)]);
      return returnOrCall(fill(Buffer.alloc(size)), callback);
    },
    randomFill(target: ArrayBufferView, ...rest: readonly unknown[]): void {
      const at = rest.findIndex((it) => typeof it === "function");
      if (at < 0 || at > 2) check(real.randomFill, [target, ...rest]);
      returnOrCall(Reflect.apply(own.randomFillSync, undefined, [target, ...rest.slice(0, at)]), rest[at]);
    },
    randomInt(first: number, ...rest: readonly unknown[]) {
      const hasMin = unlessFunction(rest[0]) !== undefined;
      const [min, max, callback] = hasMin ? [first, rest[0], rest[1]] : [0, first, rest[0]];
      const range = Number.isSafeInteger(min) && Number.isSafeInteger(max) ? Number(max) - min : 0;
      if (range <= 0 || range > rangeMax || unlessFunction(callback) !== undefined)
        check(real.randomInt, [first, ...rest]);
      return returnOrCall(min + Math.floor(next.double() * range), callback);
    },
    randomUUID(options?: unknown): string {
      if (options !== undefined) check(real.randomUUID, [options]);
      return newId();
    },
    // Version 7 begins with the time.
    randomUUIDv7(options?: unknown): string {
      if (options !== undefined) check(real.randomUUIDv7, [options]);
      const time = Date.now().toString(16).padStart(12, "0");
      return `${time.slice(0, 8)}-${time.slice(8)}-7${newId().slice(15)}`;
    },
  };
  const ofWeb = {
    getRandomValues(this: unknown, ...given: [ArrayBufferView]) {
      check(getRandomValues, given, this);
      return fill(given[0]);
    },
    randomUUID(this: unknown): string {
      if (this !== webcrypto) check(webUUID, [], this);
      return newId();
    },
  };
  return [
    replace(Math, { random: guarded(seedrandom.alea(`${seed}/Math.random`).double) }),
    replace(crypto, { ...own, ...Object.fromEntries(randomBytesAliases.map((name) => [name, own.randomBytes])) }),
    replace(webcrypto, ofWeb),
  ];
}

/** Node would answer a callback in real time. */
const unlessFunction = (given: unknown): unknown => (typeof given === "function" ? undefined : given);

function returnOrCall<Value>(value: Value, callback: unknown): Value | undefined {
  if (typeof callback !== "function") return value;
  process.nextTick(callback, null, value);
  return undefined;
}
