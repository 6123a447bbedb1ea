/*
 * Finds the line of a test that has failed. Some assertions print no values, so only that line tells them apart.
 */

import { printable } from "../../log/identity.ts";

/** As in `a.js:3:1`, Python's `"a.py", line 3`, and Perl's `a.t line 3`. */
const sourceLine =
  /(?<![^\s"'(])([^\s"'()]+\.(?:[cm]?[jt]sx?|py|go|rs|rb|java|kt|scala|cs|php|exs?|bats|bash|sh|t|c|cc|cpp))(?::|"?,? line )(\d+)/;
/** A frame of a library or a runtime, or the line at which `node --test` has found the test. */
const foreign =
  /node_modules|node:|-packages\/|\/lib\/python|\/gems\/|\/rustc\/|\borg\.(?:junit|assertj|hamcrest)\.|java\.base\/|^\s*(?:location:|test at) /;

/** Returns a text such as "add_test.go:12". A file of tests precedes the code that it calls. */
export function locationIn(lines: readonly string[]): string | undefined {
  const locations = lines.flatMap((line) => {
    const [, path, number] = (!foreign.test(line) && sourceLine.exec(line)) || [];
    return path === undefined ? [] : printable(`${path.replace(/.*\//, "")}:${number}`);
  });
  return locations.find((it) => /test|spec/i.test(it)) ?? locations[0];
}
