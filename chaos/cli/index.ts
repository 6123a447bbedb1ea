/*
 * The commands that work with clusters of real processes, which share one bundle. Each is loaded only when it is used. It
 * takes the arguments after its name, and returns the exit code.
 */

import type { CompileEtcd } from "../../chaos/cluster/stock-etcd.ts";

export const all = async (argv: readonly string[]): Promise<number> => (await import("./main-job.ts")).run(argv);
export const run = async (argv: readonly string[]): Promise<number> => (await import("./run/run-job.ts")).run(argv);
export const drill = async (argv: readonly string[]): Promise<number> =>
  (await import("./drill/drill-job.ts")).run(argv);
export const runbook = async (argv: readonly string[]): Promise<number> =>
  (await import("./runbook/runbook-command.ts")).run(argv, compileEtcd);
export const init = async (argv: readonly string[]): Promise<number> =>
  (await import("../../reports/cli/init/init-command.ts")).runInit(argv, async (host) =>
    (await import("../targets/nodes/discover/discover.ts")).discoverNodes(host),
  );

export const compileEtcd: CompileEtcd = async (target, name) =>
  (await import("../../sim/targets/etcd/etcd-builds.ts")).nativeProgramOf(target, name);
export { maskTerminal } from "../../reports/host/secrets.ts";
