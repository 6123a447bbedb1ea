/*
 * The stack of a stopped thread, with the names of its functions. It comes from the registers, the memory and the mapped
 * files of the real process. Nothing is written, and the simulated machine is not used, so the run stays the same.
 */
import type { StackFrame } from "../../../scenarios/run/exit.ts";
import type { Process } from "../kernel/process.ts";
import { bitOf } from "../kernel/signals.ts";
import type { Thread } from "../kernel/thread.ts";
import { demangled } from "./demangle.ts";
import { Modules } from "./modules.ts";
import { isRuntimeFunction, isRuntimeLibrary } from "./runtime-code.ts";
import { type Activation, crashSignals, unwind } from "./unwind.ts";

/**
 * Returns the innermost frames, innermost first, and at least one. The real thread must still exist.
 *
 * In a handler of a signal such as SIGSEGV or SIGABRT, the stack begins at the code that has caused that signal, because
 * all crashes of a server pass through the same handler.
 */
export function stackOf(thread: Thread, process: Process): readonly StackFrame[] {
  const modules = new Modules(thread, process);
  return unwind(thread.tracee, modules).activations.map((activation) => frameOf(activation, modules));
}

/**
 * Returns the signal of the crash that the thread is handling, if there is one. Only the stack can tell, because a
 * program leaves a handler by `siglongjmp` without the kernel. The real thread must still exist.
 */
export function handledCrashOf(thread: Thread, process: Process): number | undefined {
  let crash: number | undefined;
  for (const { signal, at, isGuess } of unwind(thread.tracee, new Modules(thread, process)).handlers) {
    const isRunning = thread.extendedStates.has(at) && (!isGuess || (thread.mask & bitOf(signal)) !== 0n);
    // A signal such as SIGTERM can interrupt a handler that would have gone on.
    if (!isRunning || !crashSignals.includes(signal)) break;
    crash = signal;
  }
  return crash;
}

/** Names the innermost functions of a thread, such as "poll_flag, called by main". */
export function placeTextOf(thread: Thread, process: Process): string {
  const frames = stackOf(thread, process);
  const firstOwn = Math.max(
    0,
    frames.findIndex(({ isOwn }) => isOwn),
  );
  return frames
    .slice(firstOwn)
    .filter(({ isOwn }, position) => isOwn || position === 0)
    .slice(0, 4)
    .map(
      (frame) =>
        frame.function ?? (frame.module === "?" ? "generated code" : `${frame.module}+0x${frame.offset.toString(16)}`),
    )
    .join(", called by ");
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
