/*
 * The reports of the sanitizers of GCC and LLVM, and of Go's race detector.
 */
import { compareText } from "../../operations.ts";
import { nameInSignature } from "./c.ts";
import { ownGoFrames } from "./go.ts";
import { type CodeFrame, type Exception, frameOf, type Runtime, reportLinesMax } from "./runtime.ts";

/** A sanitizer that cannot start has found no bug. The list of leaks has a report for each of them. */
const finding =
  /(?:ERROR|WARNING): (\w+Sanitizer: (?!detected memory leaks|failed to|unexpected memory|memory layout).+?)(?: on | \(|:| 0x|$)/;
const leak = /^(Direct|Indirect) leak of \d+ byte/;
const undefinedBehavior = /^(?<file>\S+?)(?<!\.go):(?<line>\d+)(?::(?<column>\d+))?: runtime error: (?<what>.*)/;
const goRace = /^WARNING: DATA RACE$/;

const frameLine = /^\s+#\d+ /;
/** `#1 0x55ec in copy_key kv.c:6`. Without debug information, the module and the offset replace the file. */
const frameParts =
  /^\s+#\d+ (?:0x\w+ +)?(?:in )?(?<name>.*?) ?(?:(?<file>\S+?):(?<line>\d+)(?::(?<column>\d+))?|<null>)? ?(?:\((?<module>\S+)\+(?<offset>0x\w+)\))?(?: \(BuildId: \w+\))?$/;
const ofSystem =
  /libsanitizer\/|compiler-rt\/|\blib(?:[almt]san|ubsan|c|stdc\+\+|pthread)\.so|sysdeps\/|\/usr\/include\/|\/rustc\/| (?:__\w+|_start|[cm]alloc|realloc|free|mem(?:cpy|move|set)|operator (?:new|delete)\S*) /;

/** ASan, LSan, MSan, TSan, UBSan and `go build -race`. */
export const sanitizers: Runtime = {
  proof: /WARNING: DATA RACE|irect leak of \d+ byte|:\d+:\d+: runtime error: /,
  sign: /Sanitizer: |irect leak of |: runtime error: |WARNING: DATA RACE/,
  lengthOf(head, following) {
    if (undefinedBehavior.test(head)) return following(1).some((line) => /^\S+: note: /.test(line)) ? 2 : 1;
    if (!finding.test(head) && !goRace.test(head)) return 0;
    const lines = following(reportLinesMax);
    const last = lines.findIndex((line) => /^SUMMARY: |^={18}/.test(line));
    // A kill can cut a report short.
    return 2 + (last >= 0 ? last : lines.slice(0, 5).findIndex((line) => frameLine.test(line)));
  },
  read({ head, rest }) {
    const sections = rest.join("\n").split("\n\n");
    if (goRace.test(head)) {
      const stacks = sections.map((it) => ownGoFrames(it.replace(/^ {6}/gm, "\t").replace(/^ {2}/gm, "")));
      return raceOf("data race", stacks);
    }
    const stacks = sections
      .map((section) => section.split("\n").filter((line) => frameLine.test(line)))
      .filter((lines) => lines.length > 0)
      .map((lines) => lines.flatMap(ownFrameOf));
    const [frames = []] = stacks;
    if (leak.test(head)) return { kind: "sanitizer", ends: "process", message: "LeakSanitizer: memory leak", frames };
    const behavior = undefinedBehavior.exec(head);
    if (behavior !== null) {
      const message = `UndefinedBehaviorSanitizer: ${behavior.groups?.["what"]}`;
      const place = frameOf(behavior);
      const [first = place] = frames;
      const frame = ofSystem.test(head) ? first : { ...place, function: first.function };
      return { kind: "sanitizer", ends: "unknown", message, frames: [frame] };
    }
    const [, message] = finding.exec(head) ?? [];
    if (message === undefined) return undefined;
    if (message.includes("data race")) return raceOf(message, stacks);
    return { kind: "sanitizer", ends: head.includes("WARNING: Thread") ? "unknown" : "process", message, frames };
  },
};

function ownFrameOf(line: string): CodeFrame[] {
  const match = frameParts.exec(line);
  if (match === null || ofSystem.test(line)) return [];
  const { name, module, offset } = match.groups ?? {};
  const frame = { ...frameOf(match), function: (name && nameInSignature(name)) || undefined };
  return [frame.line === undefined && offset ? { ...frame, file: module, offset: Number(offset) } : frame];
}

/** Either access can come first, so they are sorted. */
function raceOf(message: string, stacks: readonly (readonly CodeFrame[])[]): Exception {
  const keyOf = ([frame]: readonly CodeFrame[]): string => `${frame?.function} ${String(frame?.line).padStart(9)}`;
  const [frames = [], other] = stacks
    .slice(0, 2)
    .filter((stack) => stack.length > 0)
    .sort((a, b) => compareText(keyOf(a), keyOf(b)));
  return { kind: "sanitizer", ends: "unknown", message, frames, racesWith: other?.[0] };
}
