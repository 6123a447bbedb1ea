/*
 * The commands that work with clusters of real processes, which share one bundle. Each is loaded only when it is used. It
 * takes the arguments after its name, and returns the exit code.
 */

import type { CompileEtcd } from "../../chaos/cluster/stock-etcd.ts";

export const all = async (argv: readonly string[]): Promise<number> => (await import("./main-job.ts")).run(argv);
export const run = async (argv: readonly string[]): Promise<number> => (await import("./run-job.ts")).run(argv);
export const drill = async (argv: readonly string[]): Promise<number> => (await import("./drill-job.ts")).run(argv);
export const runbook = async (argv: readonly string[]): Promise<number> =>
  (await import("../../chaos/runbook/commands/runbook-command.ts")).run(argv, compileEtcd);
export const init = async (argv: readonly string[]): Promise<number> =>
  (await import("../../reports/init/init-command.ts")).runInit(argv, async (host) =>
    (await import("../../chaos/drill/targets/nodes/discover/discover.ts")).discoverNodes(host),
  );

export const compileEtcd: CompileEtcd = async (target, name) =>
  (await import("../../sim/campaign/etcd-builds.ts")).nativeProgramOf(target, name);
export { maskTerminal } from "../../reports/secrets.ts";
