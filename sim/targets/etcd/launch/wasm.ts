/*
 * Starts a release or a checkout of etcd that was compiled to WebAssembly.
 */
import { readFileSync } from "node:fs";
import { cachedPathOf } from "../../../go/compile/cache.ts";
import { optimizeLate, Program } from "../../../go/wasm/program.ts";
import type { Launcher } from "./launcher.ts";

/** etcd starts on WebAssembly only with the first variable. The other two make Go collect garbage less often. */
const environment = ["ETCD_UNSUPPORTED_ARCH=wasm", "GOGC=400", "GOMEMLIMIT=200MiB"];

/** See `overlay/etcd/main.go`. */
const inputOf = (flags: readonly string[]): string => ["etcd", ...flags].join("\0");

/** @throws BuildError if the cache has lost the build with this hash */
export function wasmLauncher(hash: string): Launcher {
  optimizeLate();
  const program = new Program(readFileSync(cachedPathOf(hash)), environment);
  return {
    start({ flags, variables, seed }, start) {
      const assignments = [...variables].map((pair) => pair.join("="));
      return program.start({ ...start, input: inputOf(flags) }, seed, assignments);
    },
    outputOf: (flags) => program.outputOf(inputOf(flags)),
  };
}
