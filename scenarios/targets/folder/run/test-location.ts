/*
 * Finds the line of a test that has failed. Some assertions print no values, so only that line tells them apart.
 */

import { printable } from "../../../history/logs/identity.ts";

/** As in `a.js:3:1`, Python's `"a.py", line 3`, and Perl's `a.t line 3`. */
const sourceLine =
  /(?<![^\s"'(])([^\s"'()]+\.(?:[cm]?[jt]sx?|py|go|rs|rb|java|kt|scala|cs|php|exs?|bats|bash|sh|t|c|cc|cpp))(?::|"?,? line )(\d+)/;
/** A frame of a library or a runtime, or the line at which `node --test` has found the test. */
const foreign =
  /node_modules|node:|-packages\/|\/lib\/python|\/gems\/|\/rustc\/|\borg\.(?:junit|assertj|hamcrest)\.|java\.base\/|^\s*(?:location:|test at) /;
/** A frame in a file of tests, as pytest and Python print it. */
const pythonFrame = /^(?:\s*File ")?(?:[^\s"]*\/)?(?:tests?|conftest|test_\w*|\w*_test)\.py(?::\d+:|", line )/;
/** The logs of a test and the summaries of pytest follow the frames. */
const afterFrames = /^(?:-+ Captured |=+ )/;

/** Returns a text such as "add_test.go:12". A file of tests precedes the code that it calls. */
export function locationIn(lines: readonly string[]): string | undefined {
  const end = lines.findIndex((line) => afterFrames.test(line));
  // Only Python prints the innermost frame last.
  const innermost = (end < 0 ? lines : lines.slice(0, end)).findLast((it) => pythonFrame.test(it) && !foreign.test(it));
  const locations = (innermost === undefined ? lines : [innermost]).flatMap((line) => {
    const [, path, number] = (!foreign.test(line) && sourceLine.exec(line)) || [];
    return path === undefined ? [] : printable(`${path.replace(/.*\//, "")}:${number}`);
  });
  return locations.find((it) => /test|spec/i.test(it)) ?? locations[0];
}
