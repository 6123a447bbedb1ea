/*
 * Commands that work on results and run nothing. Each is loaded only when it is used.
 */

/** @param argv the command, then its arguments @returns the exit code of the process */
export async function run(argv: readonly string[]): Promise<number> {
  const [verb, ...rest] = argv;
  switch (verb) {
    case "check":
      return (await import("./check-command.ts")).runCheck(rest);
    case "report":
      return (await import("./report-command.ts")).runReport(rest);
    case "merge":
      return (await import("./merge-command.ts")).runMerge(rest);
    case "list":
      return (await import("./list-command.ts")).runList(rest);
    default:
      // Typed by a user.
      process.stderr.write(`faultline: unknown command "${verb ?? ""}"\n`);
      return 2;
  }
}
