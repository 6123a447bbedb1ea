/*
 * Runs the commands that use real processes and sockets: `drill` runs scenarios, `etcd` runs one member, `etcdctl` and
 * `etcdutl` are etcd's tools. Each module is loaded only when its command runs.
 */
import { loadBundled } from "../reports/cli/bundles.ts";
import { runWithDescriptors } from "./member/ports/file-descriptors.ts";

/**
 * @param argv the command, then its arguments
 * @returns the exit code of the process
 */
export async function run(argv: readonly string[]): Promise<number> {
  const [verb, ...rest] = argv;
  switch (verb) {
    case "drill":
      return (await loadBundled("drill", () => import("./drill/drill-command.ts"))).run(rest);
    case "etcd":
      return runWithDescriptors("etcd", () => loadBundled("etcd", () => import("./member/main.ts")), rest);
    case "etcdctl":
      return runWithDescriptors("etcdctl", () => loadBundled("etcdctl", () => import("./ctl/etcdctl.ts")), rest);
    case "etcdutl":
      return runWithDescriptors("etcdutl", () => loadBundled("etcdutl", () => import("./ctl/etcdutl.ts")), rest);
    default:
      // Typed by a user.
      process.stderr.write(`faultline: unknown command "${verb ?? ""}"; use drill, etcd, etcdctl or etcdutl\n`);
      return 2;
  }
}
