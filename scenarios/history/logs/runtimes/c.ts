/*
 * The last words of programs in C and C++. They have no stack, so only an assertion names its place.
 */
import { namesDisk } from "./expected.ts";
import { type Exception, frameOf, type Runtime } from "./runtime.ts";

/** Of glibc and libstdc++, musl, Redis and PostgreSQL. */
const assertions = [
  /(?<file>[^\s:]+):(?<line>\d+): (?<name>.+?): Assertion [`'](?<condition>.*)' failed/,
  /^Assertion failed: (?<condition>.*) \((?<file>\S+): (?<name>\w+): (?<line>\d+)\)$/,
  /==> (?<file>\S+):(?<line>\d+) '(?<condition>.*)' is not true/,
  /^TRAP: (?:failed Assert|\w+)\("(?<condition>.*?)"\)?, File: "(?<file>.+?)", Line: (?<line>\d+)/,
];
/** Of glog and Abseil. Servers also check the result of a write in this way. */
const failedCheck = /^F\d+ .* (?<file>\S+):(?<line>\d+)\] Check failed: /;
const redisPanic = /(?<message>Guru Meditation: .*?)(?: #(?<file>\S+):(?<line>\d+))?$/;
const redisSignal = /crashed by signal: (\d+)/;
const abortSignal = "6";

/** Assertions, and the crash reports of Redis. */
export const c: Runtime = {
  proof: /Assertion [`'].*' failed|Assertion failed: .*\d\)$|\bTRAP: .*File: /,
  sign: /Assertion |' is not true|^TRAP: |Check failed: |Guru Meditation: |crashed by signal: /,
  lengthOf: () => 0,
  read({ head, message: logged }) {
    const assertion = assertions.map((pattern) => pattern.exec(head)).find((match) => match !== null);
    if (assertion !== undefined) {
      const frame = frameOf(assertion);
      const message = `assertion failed: ${assertion.groups?.["condition"]}`;
      const frames = frame.file?.includes("/include/c++/")
        ? []
        : [{ ...frame, function: frame.function && nameInSignature(frame.function) }];
      return { kind: "assertion", ends: "process", message, isLiteral: true, frames };
    }
    const check = failedCheck.exec(head);
    if (check !== null) {
      const exception: Exception = { kind: "panic", ends: "process", message: logged, frames: [frameOf(check)] };
      return namesDisk(exception) ? exception : { ...exception, kind: "assertion" };
    }
    const panic = redisPanic.exec(head);
    if (panic?.[1])
      return { kind: "panic", ends: "process", message: panic[1], frames: panic[2] ? [frameOf(panic)] : [] };
    const [message, signal] = redisSignal.exec(head) ?? [];
    if (message === undefined) return undefined;
    return { kind: signal === abortSignal ? "panic" : "runtimeError", ends: "process", message, frames: [] };
  },
};

/** `void kv::Log<T>::trim(int) const [with T = int]` gives `kv::Log::trim`. */
export function nameInSignature(signature: string): string {
  const shorter = signature.replace(/<[^<>]*>|(?:\(anonymous namespace\)|\{anonymous\})::/g, "");
  return shorter === signature ? signature.replace(/\(.*/, "").replace(/.*[ *&](?=\w)/, "") : nameInSignature(shorter);
}

const terminate = /^(?:terminate called |libc\+\+abi: terminating).*/;
const cppRuntimeErrors = /std::(?:out_of_range|length_error|logic_error|bad_(?!alloc)\w+)|without an active exception/;

/** An exception that nothing has caught. */
export const cpp: Runtime = {
  proof: /terminate called (?:after|without) /,
  sign: terminate,
  lengthOf: () => 0,
  read({ head, rest: [next] }) {
    if (!terminate.test(head)) return undefined;
    const message = next?.includes("what():") ? `${head} ${next.trim()}` : head;
    return { kind: cppRuntimeErrors.test(head) ? "runtimeError" : "panic", ends: "process", message, frames: [] };
  },
};

const memoryError = new RegExp(
  [
    String.raw`^(?:free|[cm]alloc|realloc|munmap_chunk|mremap_chunk|malloc_consolidate|tcache_\w+|_?int_\w+)\(\): .*(?:invalid|corrupt|double free|unaligned|mismatching|too many chunks)`,
    String.raw`^(?:double free or corruption \(|corrupted (?:size vs\. prev_size|double-linked list)|invalid fastbin entry)`,
    String.raw`^\*\*\* .* \*\*\*: terminated|^Fatal glibc error: `,
  ].join("|"),
);

/** A damaged heap or stack. */
export const glibc: Runtime = {
  proof:
    /\b(?:free|malloc|realloc)\(\): (?:invalid|corrupt|double free|unaligned)|double free or corruption \(|\*\*\*: terminated/,
  sign: memoryError,
  lengthOf: () => 0,
  read: ({ head }) =>
    memoryError.test(head) ? { kind: "runtimeError", ends: "process", message: head, frames: [] } : undefined,
};
