/*
 * Divides the third tier into named parts.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

const root = join(import.meta.dirname, "../..");

/** Each pattern matches a whole path between `test/` and `.long.test.ts`. */
const patterns = {
  replay: "real-bugs/digests|sim/native/(digest|released-digests|released-folders|member)",
  example: "real-bugs/raft-kv",
  "real-bugs": "real-bugs/(costly-plans|simulated)",
  simulator: "(auth|check|exhaustive|planted|reports|sim/program|sim/search)/.*|sim/manifests",
  "in-process": "sim/script/.*",
  go: "sim/guest/(go-packages|like-linux|limits|markers|probing-store|releases|test-kinds)",
  etcd: "sim/guest/(checkout|engines|etcd|exercises)",
  native:
    "sim/native/(attach|go|java|paged-lists|remembered-programs|stack/.*)|sim/platforms/(commands|programs)|(sim/images|workload|harness/languages)/.*",
  "native-members": "sim/native/(each-fault|lost-disks)",
  arm64: "sim/platforms/emulated-probes",
  "arm64-programs": "sim/platforms/emulated-programs",
  "crash-tests": "sim/folder/(crash|litmus|order|own|search|stores|surroundings)",
  services: "sim/folder/(examples|outages|restarts)",
  clients: "sim/folder/(clients|suite|suite-check)",
  commands: "harness/commands",
  "store-commands": "harness/store-commands",
  worlds: "harness/(worlds|flags/.*)",
  checks: "(budget|harness/checks)/.*",
  drills: "chaos/drill/(drill|drill-command|exercises|faults|search-command)",
  "drill-targets": "chaos/drill/(folder|nodes|local-nodes|offers|server|store)|chaos/run/.*",
  procedures: "chaos/drill/procedure/.*",
  hosts: "chaos/hosts/hosts",
  "hosts-servers": "chaos/hosts/servers",
  "hosts-containers": "chaos/hosts/containers",
  runtimes: "chaos/hosts/runtimes",
  docker: "chaos/hosts/docker",
  member: "chaos/(ctl|member|v2)/.*",
  "file-steps": "chaos/writing/.*",
  runbooks: "chaos/runbook/.*",
  compat: "(compat|differential)/.*",
  manual: "manual/.*|readme|sim/guide",
  package: "package/(install|jest|other-systems)",
  "first-steps": "package/first-steps",
  releases: "package/releases",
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
