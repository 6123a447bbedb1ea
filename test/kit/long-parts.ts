/*
 * Divides the third tier into named parts.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

const root = join(import.meta.dirname, "../..");

/** Each pattern matches a whole path between `test/` and `.long.test.ts`. */
const patterns = {
  replay: "real-bugs/digests|sim/linux/(digest|released-digests|released-folders|member)",
  example: "real-bugs/raft-kv",
  "real-bugs": "real-bugs/(costly-plans|simulated)",
  simulator: "(core|scenarios/check|planted|reports|sim/scopes|sim/search)/.*|sim/targets/client/.*",
  "in-process": "sim/node/(?!cores/|in-process/applications).*|real-bugs/reconnections",
  applications: "sim/node/in-process/applications",
  cores: "sim/node/cores/.*",
  go: "sim/go/(go-packages|like-linux|limits|markers|releases|test-kinds)|sim/targets/store/probing-store",
  etcd: "sim/go/(checkout|engines)|sim/targets/etcd/.*",
  native:
    "sim/linux/(attach|go|java|paged-lists|remembered-programs|platforms/(commands|languages|programs))|(sim/linux/(backtrace|images)|scenarios/workloads|worlds/languages)/.*",
  "native-members": "sim/linux/(each-fault|lost-disks)",
  arm64: "sim/linux/platforms/emulated-probes",
  "arm64-programs": "sim/linux/platforms/emulated-programs",
  "arm64-languages": "sim/linux/platforms/emulated-languages",
  "crash-tests": "sim/targets/folder/(crash|litmus|order|own|search|stores|surroundings)",
  services: "sim/targets/folder/(examples|outages|restarts)",
  clients: "sim/targets/folder/(clients|suite|suite-check)",
  commands: "worlds/commands",
  "store-commands": "worlds/store-commands",
  "broken-stores": "worlds/broken-stores",
  worlds: "worlds/(worlds|flags/.*)",
  checks: "(scenarios/run/budget|worlds/checks)/.*",
  drills: "chaos/drill/.*|chaos/cli/(drill|search)-command",
  "drill-targets": "chaos/targets/((client|etcd|folder|store)/.*|nodes/(nodes|local-nodes))",
  procedures: "chaos/targets/nodes/procedure/.*",
  hosts: "chaos/targets/nodes/hosts/hosts",
  "hosts-servers": "chaos/targets/nodes/hosts/servers",
  "hosts-containers": "chaos/targets/nodes/hosts/containers",
  runtimes: "chaos/targets/nodes/hosts/runtimes",
  docker: "chaos/targets/nodes/hosts/docker",
  member: "chaos/(ctl|member(?!/compat/|/differential/))/.*",
  "file-steps": "chaos/cli/writing/.*",
  runbooks: "chaos/runbook/.*",
  compat: "chaos/member/(compat|differential)/.*",
  manual: "docs/.*",
  package: "chaos/package/(install|jest|other-systems)",
  "first-steps": "chaos/package/first-steps",
  "later-steps": "chaos/package/later-steps",
  releases: "chaos/package/releases",
};

/** The files of all tiers, as paths from the root. */
export const testFiles: readonly string[] = readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
  .filter((path) => path.endsWith(".test.ts"))
  .map((path) => `test/${path.replaceAll(sep, "/")}`);

/** The part `repetitions` has the files of the first two tiers that repeat their checks more often in the third. */
export type LongPart = keyof typeof patterns | "repetitions";

export const longParts = [...Object.keys(patterns), "repetitions"] as readonly LongPart[];

/** Returns paths from the root. */
export function filesOfPart(part: LongPart): string[] {
  if (part === "repetitions") return testFiles.filter(hasRepetitions);
  const pattern = new RegExp(`^test/(?:${patterns[part]})\\.long\\.test\\.ts$`);
  return testFiles.filter((path) => pattern.test(path));
}

const hasRepetitions = (path: string): boolean =>
  !path.endsWith(".long.test.ts") && /^import .*\/repetitions\.ts";$/m.test(readFileSync(join(root, path), "utf8"));
