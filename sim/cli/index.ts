/*
 * The simulator's commands, which share one bundle. Each is loaded only when it is used. It takes the arguments after
 * its name, and returns the exit code.
 */
import { plantedModule } from "../../reports/host/checkout.ts";
import { UsageError } from "../../reports/host/exit-code.ts";

export const sim = async (argv: readonly string[]): Promise<number> => (await import("./sim-command.ts")).run(argv);
export const crash = async (argv: readonly string[]): Promise<number> =>
  (await import("./crash/crash-command.ts")).run(argv);
export const test = async (argv: readonly string[]): Promise<number> =>
  (await import("./test/test-command.ts")).run(argv);
export const replay = async (argv: readonly string[]): Promise<number> =>
  (await import("./replay-command.ts")).run(argv);
export const shrink = async (argv: readonly string[]): Promise<number> =>
  (await import("./shrink-command.ts")).run(argv);
export const list = async (argv: readonly string[]): Promise<number> => (await import("./list-command.ts")).run(argv);

/** The threads of a campaign take their code from this bundle too. */
export const loadWorker = () => import("../search/worker.ts");

export async function bugs(argv: readonly string[]): Promise<number> {
  const command = plantedModule<{ run: typeof sim }>("bugs-command");
  if (command !== undefined) return command.run(argv);
  throw new UsageError("faultline bugs changes Faultline's own sources: run it in a checkout of them");
}
export { maskTerminal } from "../../reports/host/secrets.ts";
