/*
 * The lines with which a parent reports that its child has used a wrong address or instruction. Other signals do not
 * count, because processes use them to end each other, or to stop after an error of the disk.
 */

/** The name, the number on Linux, and the words of the C library. */
const faults = [
  ["SIGILL", 4, "Illegal instruction"],
  ["SIGBUS", 7, "Bus error"],
  ["SIGFPE", 8, "Floating[ -]point exception"],
  ["SIGSEGV", 11, "Segmentation fault"],
] as const;

/** Of nginx, PostgreSQL, Redis, gunicorn, supervisord, Apache and Python's subprocess. */
const ended = String.raw`\b(?:(?:exited|terminated|killed|died) (?:on|by|with|due to)|\) was sent|exit) `;

const reports = faults.map(([signal, number, words]) => ({
  signal,
  pattern: new RegExp(
    [
      String.raw`${ended}(?:signal:? (?:${number}|${words})|(?:signal:? |<Signals\.)?${signal})\b`,
      // gunicorn adds the bit of a core dump to the number.
      String.raw`\) was sent code ${128 + number}!`,
      // dash prints only the words. bash has the process before them, and the command after them.
      String.raw`(?:^|[\]|] |:\d\d\S* )${words}(?: \(core dumped\))?$|(?:^|: line \d+:) +\d+ ${words}`,
      // Go and Rust print the status of a command in these forms.
      String.raw`\bsignal: (?:${words.toLowerCase()}|${number} \(${signal}\))`,
    ].join("|"),
  ),
}));
const sign = new RegExp(["signal", "SIG", ...faults.map(([, , words]) => words)].join("|"));

/** The signal, if the line reports such a crash. */
export const childCrashIn = (line: string): string | undefined =>
  sign.test(line) ? reports.find(({ pattern }) => pattern.test(line))?.signal : undefined;
