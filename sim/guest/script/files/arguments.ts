/*
 * Lets Node check the arguments of the functions of node:fs that are made of others.
 */

import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { callbackify } from "node:util";
import { requireCallback } from "../loop/timers.ts";

const { accessSync, readlinkSync } = fs;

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

/** The path as a string. @throws as `checkPath` */
export function pathTextOf(path: fs.PathLike): string {
  checkPath(path);
  return path instanceof URL ? fileURLToPath(path) : Buffer.from(path).toString();
}

/** As `util.callbackify`. @param checkAll gets the other arguments, because Node throws at once for wrong ones */
export function withCallback(work: (...given: never[]) => Promise<unknown>, checkAll: (...given: unknown[]) => void) {
  const later = callbackify<unknown>(work);
  return (...given: unknown[]): void => {
    const others = given.slice(0, Math.max(1, given.length - 1));
    requireCallback(given[others.length]);
    checkAll(...others);
    Reflect.apply(later, undefined, given);
  };
}
