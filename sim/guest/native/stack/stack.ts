/*
 * The stack of a stopped thread, with the names of its functions. It comes from the registers, the memory and the mapped
 * files of the real process. Nothing is written, and the simulated machine is not used, so the run stays the same.
 */
import type { StackFrame } from "../../../../scenarios/drive/exit.ts";
import type { Process } from "../kernel/process.ts";
import type { Thread } from "../kernel/thread.ts";
import { demangled } from "./demangle.ts";
import { Modules } from "./modules.ts";
import { isRuntimeFunction, isRuntimeLibrary } from "./runtime-code.ts";
import { type Activation, unwind } from "./unwind.ts";

/**
 * Returns the innermost frames, innermost first, and at least one. The real thread must still exist.
 *
 * In a handler of a signal such as SIGSEGV or SIGABRT, the stack begins at the code that has caused that signal, because
 * all crashes of a server pass through the same handler.
 */
export function stackOf(thread: Thread, process: Process): readonly StackFrame[] {
  const modules = new Modules(thread, process);
  return unwind(thread.tracee, modules).map((activation) => frameOf(activation, modules));
}

function frameOf({ nextAt, currentAt }: Activation, modules: Modules): StackFrame {
  const module = modules.at(currentAt);
  if (module === undefined) return { module: "?", offset: 0, isOwn: false };
  const { name, shift, symbols } = module;
  const symbol = symbols.at(currentAt - shift);
  if (symbol === undefined) return { module: name, offset: nextAt - shift, isOwn: !isRuntimeLibrary(name) };
  return {
    function: demangled(symbol.functionName),
    module: name,
    offset: symbols.offsetOf(symbol) + nextAt - shift - symbol.at,
    isOwn: !isRuntimeLibrary(name) && !isRuntimeFunction(symbol, symbols),
  };
}
