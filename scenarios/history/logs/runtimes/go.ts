/*
 * The panics of Go. Each library has its own words for one that it has recovered from, so a stack with the frame of `panic`
 * is proof enough. Without a stack, only a few unambiguous words count.
 */
import { framesIn, isOfGo, stableNameOf } from "../go-stacks.ts";
import type { CodeFrame, Runtime } from "./runtime.ts";

const dumpHead = /^(?:panic: |fatal error: |SIG[A-Z]+: )/;
const goroutineHead = /^goroutine \d+ .*\[/;
const messageLinesMax = 30;

/** zap and gin use the runtime's name. */
const panicFrame = /^(?:panic\(|runtime\.gopanic\b|\tgopanic: )/;
/** Of net/http, etcd's interceptor and the usual middleware. */
const panicWords =
  /panic serving|"msg":"unexpected error"|panic recovered: *\S|(?:recovered from|caught) (?:a )?panic/i;
/** A setting such as "panic: false" has a shorter value. */
const printedPanic = /^panic: \S+ [^\s#(]+ \S/;
/** The words around the value of a panic. They differ by library, and can contain the client's address. */
const aroundValue =
  /^.*?(?:panic serving \S+|panic recovered|\[panic recover\]|(?:recovered from|caught) (?:a )?panic):? *| goroutine \d+ \[.*/gi;

/** A server can log these in its own words. */
const plainRuntimeErrors =
  /runtime error: (?:invalid memory|index out|slice bounds|integer div|makeslice|hash of|comparing)|entry in nil map|interface conversion: interface(?: \{\})? is|(?:send on|close of) closed channel/;
const runtimeErrors =
  /runtime error: |entry in nil map|interface conversion: |(?:send on|close of) (?:closed|nil) channel|sync: (?:negative WaitGroup|WaitGroup (?:misuse|is reused)|R?[Uu]nlock of unlocked)|^SIGSEGV: /;
const logger = /(?:^|\/)(?:zap|zapcore|zapgrpc|logrus|zerolog|[gk]log|go-hclog|log|logger|logging)(?:\/v\d+)?\./;

/** It also reads the stack that a logger adds to an error. */
export const go: Runtime = {
  proof: /\bpanic\(\{0x|\[signal SIG[A-Z]+: |fatal error: (?:concurrent map|all goroutines)/,
  sign: new RegExp(
    String.raw`[Pp]anic|PANIC|^goroutine \d|(?:^\t|\\t)\S+\.go:\d|"unexpected error"|${plainRuntimeErrors.source}`,
  ),
  lengthOf(head, following) {
    if (!dumpHead.test(head)) return 0;
    // The value can have several lines, and the runtime's own stack can come first.
    const lines = following(messageLinesMax);
    const end = lines.findIndex((line) => goroutineHead.test(line) || dumpHead.test(line));
    return lines[end - 1] === "" && lines[end]?.startsWith("goroutine ") ? end + 2 : 1;
  },
  read({ head, message, isRoutine, rest }) {
    const stacks = rest.join("\n").split(/\n\n(?=goroutine )/);
    const failed = stacks.find((it) => /\n\t.+\.go:\d/.test(it) && !it.includes("runtime stack:"));
    const frames = failed === undefined ? [] : ownGoFrames(failed);
    const kind = runtimeErrors.test(message) ? "runtimeError" : "panic";
    if (dumpHead.test(head) && rest.some((it) => it.startsWith("goroutine ")) && !isOfRecovery(head, stacks)) {
      return { kind: head.startsWith("fatal error: ") ? "runtimeError" : kind, ends: "process", message, frames };
    }
    const hasWords = panicWords.test(head) || plainRuntimeErrors.test(head) || printedPanic.test(head);
    const hasStack = /^ ?panic: /.test(head) && rest.some((line) => /\.go:\d/.test(line));
    if ((hasWords && !isRoutine) || hasStack || rest.some((line) => panicFrame.test(line))) {
      return { kind, ends: "thread", message: message.replace(aroundValue, "") || message, frames };
    }
    return frames.length === 0 ? undefined : { kind: "error", ends: "unknown", message, frames };
  },
};

/**
 * A program that has recovered prints its stack in a deferred function, which stands above the frame of `panic`. The
 * runtime's own report has such a function only after a second panic, or with the line of a signal.
 */
function isOfRecovery(head: string, stacks: readonly string[]): boolean {
  const failed = [head, ...stacks.slice(0, stacks[0]?.includes("goroutine ") ? 1 : 2)].join("\n");
  if (!head.startsWith("panic: ") || /\[recovered|\n\tpanic: |\n\[signal /.test(failed)) return false;
  return /\nruntime\/debug\.|\n\t.*\npanic\(/.test(failed);
}

/** The frames of one goroutine that belong neither to Go nor to a logger. */
export function ownGoFrames(stack: string): CodeFrame[] {
  // zap writes its frames without arguments.
  const frames = framesIn([stack.replace(/^(\S*[^\s)])$(?=\n\t)/gm, "$1()")]);
  // A program may recover from a panic, and raise another. The first one stands last in the stack.
  return frames
    .slice(frames.findLastIndex((frame) => frame.function === "panic") + 1)
    .filter((frame) => !isOfGo(frame) && !logger.test(frame.function))
    .map((frame) => ({ ...frame, function: stableNameOf(frame.function) }));
}
