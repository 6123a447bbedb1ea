/*
 * Lets Node check the arguments of the functions of node:fs that are made of others.
 */

import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { callbackify } from "node:util";
import { requireCallback } from "../loop/timers.ts";

const { accessSync, openSync, readlinkSync } = fs;
const noPath = new URL("none:");

/** @throws Node's error for a value that is no path */
export function checkPath(path: unknown): void {
  const text = path instanceof URL ? fileURLToPath(path) : path;
  const isPath = (typeof text === "string" || text instanceof Uint8Array) && !Buffer.from(text).includes(0);
  if (!isPath) Reflect.apply(accessSync, fs, [path]);
}

/** @throws Node's error for options of a wrong type, or with a wrong encoding */
export function checkOptions(options: unknown): void {
  const encoding: unknown = typeof options === "object" ? Object(options).encoding : options;
  const isRight = !encoding || encoding === "buffer" || (typeof encoding === "string" && Buffer.isEncoding(encoding));
  if (!isRight) Reflect.apply(readlinkSync, fs, ["", options]);
}

/** @throws Node's error for a string that is no flag of `open`, or for a value of another type than a number */
export function checkFlag(flag: unknown): void {
  const isKnown = typeof flag === "string" && /^(?:r|rs|sr|w|wx|xw|a|ax|xa|as|sa)\+?$/.test(flag);
  if (!isKnown && !Number.isInteger(flag ?? 0)) Reflect.apply(openSync, fs, ["", flag]);
}

/** For a function of Node that checks its options before its path. It gets a wrong path, so it reaches no file. */
export function checkBeforePath(call: (path: URL) => unknown): void {
  try {
    call(noPath);
  } catch (thrown) {
    if (Object(thrown).code !== "ERR_INVALID_URL_SCHEME") throw thrown;
  }
}

export const isUint32 = (value: unknown): value is number => typeof value === "number" && value >>> 0 === value;

/** The path as a string. @throws as `checkPath` */
export function pathTextOf(path: fs.PathLike): string {
  checkPath(path);
  return path instanceof URL ? fileURLToPath(path) : Buffer.from(path).toString();
}

/**
 * As `util.callbackify`. As on Node, the callback follows the options or takes their place, and further arguments do not count.
 *
 * @param optionsAt the position of the options
 * @param checkAll gets the arguments before the callback, because Node throws at once for wrong ones
 */
export function withCallback(
  work: (...given: never[]) => Promise<unknown>,
  optionsAt: number,
  checkAll: (...given: unknown[]) => void,
): (...given: unknown[]) => void {
  const later = callbackify<unknown>(work);
  return (...given) => {
    const done = requireCallback(given.slice(optionsAt, optionsAt + 2).findLast((it) => typeof it === "function"));
    const others = given.slice(0, typeof given[optionsAt] === "function" ? optionsAt : optionsAt + 1);
    checkAll(...others);
    Reflect.apply(later, undefined, [...others, done]);
  };
}
