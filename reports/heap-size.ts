/*
 * Finds out how much of V8's heap this process may fill.
 */
import { getHeapStatistics } from "node:v8";

const mebibyte = 2 ** 20;

/** The options that Node was started with, from both of their sources. */
export const nodeOptions = (): string => `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;

/** Limit for long-lived objects. V8's own figure adds up to 192 MiB for new objects, which matters at small limits. */
export function heapLimitBytes(): number {
  const given = [...nodeOptions().matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  return given === undefined ? getHeapStatistics().heap_size_limit : Number(given) * mebibyte;
}
