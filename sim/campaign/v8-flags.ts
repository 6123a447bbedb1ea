/*
 * Tunes V8 for simulations. Node 20 has only the slow optimizing compiler, which takes half of the CPU time of the first
 * seconds. Newer versions are fast enough without these flags.
 */
import { setFlagsFromString } from "node:v8";

const compileLess = "--max-inlined-bytecode-size-cumulative=300 --no-use-osr --no-turbo-loop-peeling";
/** Makes the first seconds cheaper, in which a search finds most bugs, but slows down the runs after them. */
const compileLater = "--interrupt-budget=1000000";

export function setV8Flags({ favorsStart = false }: { readonly favorsStart?: boolean }): void {
  if (process.version.startsWith("v20."))
    setFlagsFromString(favorsStart ? `${compileLess} ${compileLater}` : compileLess);
}
