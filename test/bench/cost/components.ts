/*
 * Divides the CPU profile of a bundle among the components of Faultline. A sample belongs to the innermost function that
 * has a component, so the time of Node and of helpers such as core/bytes/bytes.ts counts for their caller.
 */
import type { Profiler } from "node:inspector";
import type { CpuTime } from "./cpu-time.ts";
import { printFigure } from "./figure.ts";

export const checks = "checks after the run";
const invariants = "invariants";
const digest = "digest";
const plans = "generating plans";
/** These include everything that they call, for example the hashes that an invariant requests from a member. */
const inclusive: readonly string[] = [checks, invariants, digest, plans];

/** The first pattern that matches a source path decides. */
const components: readonly (readonly [RegExp, string])[] = [
  [/^scenarios\/check\//, checks],
  [/^sim\/scopes\/(?:invariants|cluster\/rules)/, invariants],
  [/^sim\/machine\/digest/, digest],
  [/^scenarios\/search\/generate\//, plans],
  [/^(?:scenarios\/run\/session|sim\/scopes\/cluster\/clients)\//, "clients and recorder"],
  [/^(?:sim\/scopes\/backend|chaos\/member\/backend)/, "backend"],
  [/^(?:core\/storage|core\/server\/log-writer|sim\/scopes\/cluster\/machine\/disk|chaos\/member\/disk)/, "log"],
  [/^core\/raft\//, "Raft"],
  [/^core\/(?:apply|mvcc|lease|auth)\//, "apply and store"],
  [/^core\/watch\//, "watches"],
  [/^core\/server\//, "requests and replies"],
  [/^core\/(?:wire|peer)\//, "encoding"],
  [/^(?:core\/member|core\/start|chaos\/member\/loop)/, "step of the member"],
  [/^chaos\/member\/metrics\//, "metrics"],
  [/^chaos\//, "gRPC and sockets"],
  [/^sim\//, "simulated world"],
];

export interface Bundle {
  readonly path: string;
  readonly text: string;
}

/**
 * Returns the share of each component in the samples that are not idle.
 *
 * @param period times of the monotonic clock; default: the whole profile
 */
export function sharesOf(
  profile: Profiler.Profile,
  bundle: Bundle,
  period = { fromUs: profile.startTime, toUs: profile.endTime },
): ReadonlyMap<string, number> {
  const byNode = componentsOfNodes(profile, bundle);
  const samples = new Map<string, number>();
  let total = 0;
  let atUs = profile.startTime;
  for (const [position, id] of (profile.samples ?? []).entries()) {
    atUs += profile.timeDeltas?.[position] ?? 0;
    const component = byNode.get(id);
    if (component === undefined || atUs < period.fromUs || atUs > period.toUs) continue;
    samples.set(component, (samples.get(component) ?? 0) + 1);
    total += 1;
  }
  if (total === 0) throw new Error(`the profile of ${bundle.path} has no sample in the measured period`);
  return new Map([...samples].map(([component, count]) => [component, count / total]));
}

function componentsOfNodes({ nodes }: Profiler.Profile, bundle: Bundle): ReadonlyMap<number, string> {
  const byLine = componentsOfLines(bundle.text);
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const found = new Map<number, string>();
  const visit = (node: Profiler.ProfileNode | undefined, ofCaller: string): void => {
    if (node === undefined || node.callFrame.functionName === "(idle)") return;
    const { functionName, url, lineNumber } = node.callFrame;
    let component = ofCaller;
    if (functionName === "(garbage collector)") component = "garbage collection";
    else if (url.endsWith(bundle.path) && !inclusive.includes(ofCaller)) component = byLine[lineNumber] ?? ofCaller;
    found.set(node.id, component);
    for (const child of node.children ?? []) visit(byId.get(child), component);
  };
  visit(nodes[0], "Node");
  // Detects a bundle that lacks the comments with the paths of its source files.
  if (![...found.values()].includes("Raft"))
    throw new Error(`the profile has no function of core/raft in ${bundle.path}`);
  return found;
}

/** esbuild writes the path of each source file as a comment before its code. */
function componentsOfLines(text: string): readonly (string | undefined)[] {
  let component: string | undefined;
  return text.split("\n").map((line) => {
    const path = /^\/\/ (?:dist\/)?(\S+\.[cm]?[jt]s)$/.exec(line)?.[1];
    if (path !== undefined) component = components.find(([pattern]) => pattern.test(path))?.[1];
    return component;
  });
}

/** Prints the CPU time for one of `count` events or requests: the total, then its parts, largest first. */
export function printCosts(what: string, count: number, cpu: CpuTime, shares: ReadonlyMap<string, number>): void {
  const print = (part: string, us: number): void =>
    printFigure({ what: `${what}: ${part}`, unit: "µs of CPU", value: us / count });
  print("total", cpu.processUs);
  for (const [component, share] of [...shares].sort((a, b) => b[1] - a[1])) print(component, share * cpu.mainThreadUs);
  print("other threads", Math.max(0, cpu.processUs - cpu.mainThreadUs));
}
