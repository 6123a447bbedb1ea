/*
 * Chooses the processor. No other file knows the implementations.
 */
import { arm64 } from "./arm64/processor.ts";
import type { Processor } from "./contract/processor.ts";
import { x86 } from "./x86-64/processor.ts";

/** All on which guests can run. */
export const processors: readonly Processor[] = [x86, arm64];

/** That of this computer. On any other kind the modules must still load, so that `support.ts` can refuse it. */
export const processor: Processor = processors.find(({ names }) => names.node === process.arch) ?? x86;
