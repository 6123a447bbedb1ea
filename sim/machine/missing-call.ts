/*
 * Describes a call that Linux has and the host lacks. The program is not to blame, so its run has no verdict.
 */
import type { Frame } from "../../scenarios/history/logs/go-stacks.ts";
import { placeOf } from "./stalls.ts";

export interface MissingCall {
  /** A system call such as "execve", or an import of the WebAssembly module. */
  readonly name: string;
  /** The innermost frame first. */
  readonly stack: readonly Frame[];
}

/** Go's library, the wrappers of system calls, and the imports. A module without a dot in its path is none of these. */
const systemFunction =
  /^(?:(?:bufio|context|crypto|internal|io|log|net|os|path|runtime|sync|syscall|testing|time)[./]|golang\.org\/x\/(?:net|sys|term)[./])/;

/** `n1 needs execve (for os/exec.(*Cmd).Run), which the simulator lacks, in main.backUp (main.go:12), called by …` */
export function describeMissing(process: string, { name, stack }: MissingCall): string {
  const own = stack.findIndex((frame) => !systemFunction.test(frame.function));
  const entry = own > 0 ? ` (for ${stack[own - 1]?.function})` : "";
  const place = placeOf(stack.slice(Math.max(own, 0)));
  return `${process} needs ${name}${entry}, which the simulator lacks${place && `, in ${place}`}`;
}
