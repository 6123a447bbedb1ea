/*
 * Tunes V8 for simulations. Node 20 has only the slow optimizing compiler, which takes half of the CPU time of a short
 * search. These flags make it compile later and less. Newer versions are fast enough without them.
 */
import { setFlagsFromString } from "node:v8";

const node20Flags =
  "--max-inlined-bytecode-size-cumulative=300 --no-use-osr --no-turbo-loop-peeling --interrupt-budget=1000000";

export function setV8Flags(): void {
  if (process.version.startsWith("v20.")) setFlagsFromString(node20Flags);
}
