/*
 * The simulator's commands, which share one bundle. Each is loaded only when it is used. It takes the arguments after
 * its name, and returns the exit code.
 */

export const sim = async (argv: readonly string[]): Promise<number> => (await import("./sim-command.ts")).run(argv);
export const replay = async (argv: readonly string[]): Promise<number> =>
  (await import("./replay-command.ts")).run(argv);
export const shrink = async (argv: readonly string[]): Promise<number> =>
  (await import("./shrink-command.ts")).run(argv);
export const bugs = async (argv: readonly string[]): Promise<number> =>
  (await import("../../test/planted/command/bugs-command.ts")).run(argv);
export const list = async (argv: readonly string[]): Promise<number> => (await import("./list-command.ts")).run(argv);
