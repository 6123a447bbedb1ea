/*
 * The panics of Rust. A task of tokio reports its panic as the thread that runs it.
 */
import { type CodeFrame, frameOf, type Runtime } from "./runtime.ts";

/** Before Rust 1.73, the message stood in this line. */
const panicHead = /\bpanicked at (?:'(?<value>.*)', )?(?<file>\S*[^\s\d]):(?<line>\d+):(?<column>\d+):?$/;
const location = String.raw`(?<file>[^\s"]+\.rs):(?<line>\d+)(?::(?<column>\d+))?`;
/** A panic hook logs the text of the panic or its parts, as the crates log-panics and tracing-panic do. */
const hookForms = [
  String.raw`\bpanicked at '(?<value>.*)'[,:] ${location}`,
  String.raw`\bpanic(?:ked| occurred| on .*?)? at ${location}:(?:\s|\\n)(?<value>.+)`,
  String.raw`\bpanic\.payload"?[=:] ?"(?<value>.*?)",? ?"?panic\.location"?[=:] ?"?${location}`,
].map((form) => new RegExp(form));
/** tracing appends these to the message. */
const hookFields = / panic\.\w+=.*/;
const olderLongHead = /^thread '.*' panicked at '(?<value>.*)/;
const olderEnd = /', (?<file>\S+):(?<line>\d+):(?<column>\d+)$/m;
const fatalError = /^fatal runtime error: /;
const messageLinesMax = 20;

const runtimeErrors =
  /index out of bounds: |attempt to .*(?:with overflow|by zero|of zero)|on a `None` value|out of range for slice|slice index starts at|is not a char boundary|already (?:mutably )?borrowed|pointer dereference|unsafe precondition/;
const assertions = /^assertion (?:`.*` )?failed|^internal error: entered unreachable code/;

const backtraceFrame =
  /^ +\d+: +(?:0x\w+ - )?(?<name>.+?)(?:::h\w{16})?$(?:\n +at (?<file>.+?):(?<line>\d+)(?::(?<column>\d+))?$)?/gm;
const ofLibrary =
  /^<?&?(?:std|core|alloc|hashbrown|__rustc)(?:\[\w+\])?::|^<[^:]+ as (?:core|std|alloc)\b|^<(?:\[.*\]|str|[iu](?:\d+|size))>::|^(?:rust_|_|<unknown>)/;

/** The first line has the file and the line. The function is only in a backtrace. */
export const rust: Runtime = {
  sign: /\bpanicked at |\bpanic.* at \S+\.rs:\d|\bpanic\.payload|^fatal runtime error: /,
  proof: /\bpanicked at (?:'|\S+\.rs:\d)|\bpanic\.(?:payload|location|file)"?[=:]|fatal runtime error: /,
  lengthOf(head, following) {
    if (head.endsWith(" has overflowed its stack")) return 2;
    if (!head.endsWith(":") || !panicHead.test(head)) return 0;
    const lines = following(messageLinesMax);
    const end = lines.findIndex((line) => line === "stack backtrace:" || panicHead.test(line));
    return lines[end] === "stack backtrace:" ? end + 2 : 2;
  },
  read({ head, message, rest }) {
    const fatal = [head, ...rest].find((line) => fatalError.test(line));
    if (fatal !== undefined) return { kind: "runtimeError", ends: "process", message: fatal, frames: [] };
    const text = rest.join("\n");
    const match = panicHead.exec(head) ?? hookIn(message) ?? hookIn(head) ?? olderLongHead.exec(head);
    const value = (match?.groups?.["value"] ?? rest[0])?.replace(hookFields, "");
    if (match === null || !value || panicHead.test(value)) return undefined;
    const place = frameOf(olderEnd.exec(text) ?? match);
    const frames = [...text.matchAll(backtraceFrame)].map(frameOf);
    // A backtrace that a hook has captured begins with that hook.
    const start = frames.findIndex((frame) => frame.function?.includes("panic_with_hook")) + 1;
    const own = frames.slice(start).filter(isOwn).map(withPlainName);
    return {
      kind: assertions.test(value) ? "assertion" : runtimeErrors.test(value) ? "runtimeError" : "panic",
      // A runtime with one thread runs its tasks on the main thread, and survives their panics.
      ends: "thread",
      message: `panic: ${value}`,
      ...(!isOwn(place) && { isOfLibrary: true }),
      origins: rest.slice(1, rest.includes("stack backtrace:") ? rest.indexOf("stack backtrace:") : undefined),
      frames: isOwn(place) ? [{ ...place, function: own[0]?.function }, ...own.slice(1)] : own,
    };
  },
};

const hookIn = (text: string) => hookForms.map((form) => form.exec(text)).find((match) => match !== null);

const isOwn = ({ function: name, file }: CodeFrame): boolean =>
  !(name && ofLibrary.test(name)) &&
  !(file && /^\/rust(?:c|\/deps)\/|(?:^|\/)library\/(?:core|std|alloc)\//.test(file));

const withPlainName = (frame: CodeFrame): CodeFrame => ({
  ...frame,
  function: frame.function?.replace(/::\{\{?closure.*|\[\w{16}\]/g, ""),
});
