/*
 * Translates the error numbers of a simulated machine to those of libuv, which differ between operating systems.
 */

import { getSystemErrorMap } from "node:util";
import { assert } from "../../../../core/index.ts";
import { errno } from "../../../machine/errno.ts";

const known = new Map(Array.from(getSystemErrorMap(), ([number, [code, text]]) => [code, { number, code, text }]));
const codes = new Map<number, string>(Object.entries(errno).map(([code, number]) => [number, code]));

function entryOf(error: number | string) {
  const entry = known.get(typeof error === "string" ? error : (codes.get(error) ?? ""));
  assert(entry !== undefined, "libuv knows each error of a simulated machine", error);
  return entry;
}

/** Returns the negative number of libuv, or 0 for 0. @param error a value of `errno`, or a code such as "EOF" */
export const statusOf = (error: number | string): number => (error === 0 ? 0 : entryOf(error).number);

/** The error that a function of node:fs throws. */
export function fileErrorOf(error: number, syscall: string, [path, dest]: readonly string[]): Error {
  const { number, code, text } = entryOf(error);
  const places = `${path === undefined ? "" : ` '${path}'`}${dest === undefined ? "" : ` -> '${dest}'`}`;
  return Object.assign(
    new Error(`${code}: ${text}, ${syscall}${places}`),
    { errno: number, code, syscall },
    path !== undefined && { path },
    dest !== undefined && { dest },
  );
}
