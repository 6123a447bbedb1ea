/*
 * A supervisor or a wrapper can put a name or a time before each line. The runtimes know their reports only without it.
 */
import { plainLineOf } from "./lines.ts";

/** A runtime writes these at the start of a line, so whatever stands before them is a prefix. */
const lineStart = new RegExp(
  [
    String.raw`(?:  \+ Exception Group )?Traceback \(most recent call last\):$|Fatal Python error: `,
    String.raw`thread '[^']*'(?: \(\d+\))? (?:panicked at|has overflowed)|goroutine \d+ \[.*\]:$|WARNING: DATA RACE$`,
    "terminate called |# A fatal error has been",
    String.raw`  File ".*", line \d|\tat \S+\(|    at .*:\d+:\d+|\t\S+\.go:\d+ \+0x|    #\d+ `,
  ].join("|"),
);
/** Each line of a report is this close to one of those. */
const reachLines = 30;

/** Returns the plain lines. Only those near a report lose their prefix, because it may have their level. */
export function withoutPrefixes(log: readonly string[]): string[] {
  const lines = log.map(plainLineOf);
  const bare = [...lines];
  let prefix: RegExp | undefined;
  for (const [position, line] of lines.entries()) {
    const start = line.search(lineStart);
    if (start <= 0 || !/^[^\s"][^"]*$/.test(line.slice(0, start))) continue;
    const candidate = prefix?.test(line) ? prefix : patternOf(line.slice(0, start));
    // A logger has a prefix only in the first line. A frame has a line of its report above it, and a head has one below.
    const neighbor = lines[/\s/.test(line.charAt(start)) ? position - 1 : position + 1];
    if (neighbor === undefined || !candidate.test(neighbor)) continue;
    prefix = candidate;
    const from = Math.max(0, position - reachLines);
    for (const [offset, near] of lines.slice(from, position + reachLines).entries()) {
      if (prefix.test(near)) bare[from + offset] = near.replace(prefix, "");
    }
  }
  return bare;
}

/** Matches the prefix with any numbers, and also before an empty line. */
function patternOf(prefix: string): RegExp {
  const literal = prefix.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`^${literal.replace(/\d+/g, "\\d+").replace(/\s+$/, (space) => `(?:${space}|$)`)}`);
}
