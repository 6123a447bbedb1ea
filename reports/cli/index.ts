/*
 * The commands that work only on files, which share one bundle. Each is loaded only when it is used. It takes the
 * arguments after its name, and returns the exit code.
 */

export const check = async (argv: readonly string[]): Promise<number> =>
  (await import("./check-command.ts")).runCheck(argv);
export const report = async (argv: readonly string[]): Promise<number> =>
  (await import("./report-command.ts")).runReport(argv);
export const merge = async (argv: readonly string[]): Promise<number> =>
  (await import("./merge-command.ts")).runMerge(argv);
export { maskTerminal } from "../host/secrets.ts";
