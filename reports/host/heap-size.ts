/*
 * Finds out how much of V8's heap this process may fill.
 */
import { getHeapStatistics } from "node:v8";

const mebibyte = 2 ** 20;

/** The options that Node was started with, from both of their sources. */
export const nodeOptions = (): string => `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;

/** Limit for long-lived objects. V8's own figure adds up to 192 MiB for new objects, which matters at small limits. */
export function heapLimitBytes(): number {
  const semiBytes = givenBytes("semi");
  // V8 reserves three semi-spaces for new objects, and can round their size up to a power of two.
  const youngBytes = semiBytes === undefined ? 0 : 3 * 2 ** Math.ceil(Math.log2(semiBytes));
  return givenBytes("old") ?? getHeapStatistics().heap_size_limit - youngBytes;
}

function givenBytes(space: "old" | "semi"): number | undefined {
  const option = new RegExp(`--max[-_]${space}[-_]space[-_]size=([1-9]\\d*)`, "g");
  const given = [...nodeOptions().matchAll(option)].at(-1)?.[1];
  return given === undefined ? undefined : Number(given) * mebibyte;
}
