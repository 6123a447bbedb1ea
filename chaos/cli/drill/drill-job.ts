/*
 * `faultline drill` with the simulator's compiler, for releases of etcd and for the Go packages of a store file.
 */
import { run as drill } from "./drill-command.ts";

export const run = (argv: readonly string[]): Promise<number> =>
  drill(argv, {
    packages: async (target, go) =>
      (await import("../../../sim/targets/store/store-builds.ts")).nativeBuildsOf(target, go),
    etcd: async (target) => (await import("../../../sim/targets/etcd/etcd-builds.ts")).nativeEtcdsOf(target),
  });
