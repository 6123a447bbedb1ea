/*
 * Describes the leaks of a run. Each has an identity of its own, so that an accepted leak hides no other.
 */
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { type Goroutine, stableNameOf } from "../../../scenarios/history/logs/go-stacks.ts";
import { printable } from "../../../scenarios/history/logs/identity.ts";
import { leakedText } from "../goroutines.ts";
import type { GuestNode } from "../node.ts";
import { copiesMax, type Holding, textOf } from "./holdings.ts";

/** Something that a process has gathered in each repetition of the plan. */
export interface Leak {
  readonly node: Pick<GuestNode, "name" | "isOwn">;
  /** Before the last repetition, and at the end. */
  readonly before: Holding;
  readonly holding: Holding;
  /** In the calm cluster, after the plan, and after each repetition but the last. */
  readonly counts: readonly number[];
  /** For how long it has outlasted the clients, such as "a month". */
  readonly lasts: string;
  /** How the user can say that it is a pool or a cache. */
  readonly remedy: string | undefined;
}

/** @param leaks those of goroutines come first */
export function violationsOf(leaks: readonly Leak[]): Violation[] {
  const all: { readonly violation: Violation; readonly leak: Leak; readonly growth: number; readonly name: string }[] =
    [];
  for (const leak of leaks) {
    const { node, holding } = leak;
    const ofNode = () => all.filter((it) => it.leak.node === node);
    for (const { name, goroutines, growth } of partsOf(leak)) {
      // Two `go` statements of one function can differ in nothing but their lines.
      const twins = ofNode().filter((it) => it.name === name && it.leak.holding.kind === holding.kind).length;
      const identity = twins === 0 ? name : `${name} (${twins + 1})`;
      const holder = ofNode().find((it) => it.violation.heldBy === undefined && mayHold(it, holding, growth));
      const heldBy = holder?.violation.identity;
      const violation: Violation = {
        ...violationOf(leak, holding.kind === "memory" && name !== holding.place ? `, allocated in ${name}` : ""),
        ...(holding.kind === "goroutine" && { stack: leakedText(goroutines) }),
        ...(heldBy !== undefined && { heldBy }),
        identity,
        // The build of etcd does not tell which function has allocated the memory.
        ...(holding.kind === "memory" && name === holding.place && heldBy === undefined && { isVague: true }),
      };
      all.push({ violation, leak, growth, name });
    }
  }
  return all.map(({ violation }) => violation);
}

/** One forgotten connection or request keeps a fixed number of goroutines and descriptors, and some memory. */
function mayHold(holder: { readonly leak: Leak; readonly growth: number }, { kind }: Holding, growth: number): boolean {
  if (kind === "memory") return true;
  const [fewer = 1, more = 1] = [holder.growth, growth].sort((a, b) => a - b);
  const ratio = Math.round(more / fewer);
  return ratio <= 8 && Math.abs(more - ratio * fewer) <= more / 50;
}

interface Part {
  readonly name: string;
  readonly goroutines: readonly Goroutine[];
  readonly growth: number;
}

/** The goroutines of one creator can belong to several leaks. Those of a pool have stopped growing, and are left out. */
function partsOf({ node, before: first, holding }: Leak): Part[] {
  const { kind, place, count, goroutines } = holding;
  const sites = [...(holding.sites ?? [])].map(([name, kib]) => ({
    name,
    goroutines,
    growth: kib - (first.sites?.get(name) ?? 0),
  }));
  if (sites.length > 0)
    return grownOf(
      sites.sort((a, b) => b.growth - a.growth),
      siteGrowthKibMin,
    );
  if (kind !== "goroutine")
    return [{ name: printable(place.replace(/^\/data\//, "")), goroutines, growth: count - first.count }];
  const keyOf = (it: Goroutine): string => `${String(it.creator?.line).padStart(9)} ${functionsOf(it, node)}`;
  const [before, after] = [first.goroutines.map(keyOf), goroutines.map(keyOf)];
  const parts = [...new Set(after)].sort().map((key) => {
    const own = goroutines.filter((_, position) => after[position] === key);
    const median = own.toSorted((a, b) => (a.state < b.state ? -1 : 1))[own.length >> 1];
    const name = median === undefined ? place : `${functionsOf(median, node)} [${median.state}]`;
    return { name, goroutines: own, growth: own.length - before.filter((it) => it === key).length };
  });
  return grownOf(parts, growthMin);
}

/** Fewer goroutines are the work of a moment, and less memory is stored data or an error of the sampling. */
const growthMin = 3;
const siteGrowthKibMin = 512;

/** At least one part remains, because their sum has grown. */
function grownOf(parts: readonly Part[], min: number): Part[] {
  const largest = Math.max(...parts.map(({ growth }) => growth));
  return parts.filter(({ growth }) => growth >= Math.min(largest, min));
}

/** Its creator, and the outermost and the innermost function of the server in its stack. */
function functionsOf({ creator, frames }: Goroutine, { isOwn }: Leak["node"]): string {
  const own = frames.filter((frame) => isOwn(frame.function) && !/\.gowrap\d/.test(frame.function));
  const names = [
    ...new Set([creator, own.at(-1), own[0]].flatMap((frame) => (frame ? stableNameOf(frame.function) : []))),
  ];
  return names.filter((name, position) => !names[position + 1]?.startsWith(`${name}.`)).join(" > ");
}

/** For example "4 in the calm cluster, 88 after the plan, and 400 after 3 repetitions of it". */
export function growthText({ holding, counts: [calm, first, ...later] }: Pick<Leak, "holding" | "counts">): string {
  const unit = holding.kind === "memory" ? ` (in KiB, less ${copiesMax} times the bytes that it has read)` : "";
  return `${calm} in the calm cluster, ${first} after the plan, and ${holding.count} after ${later.length + 1} repetitions of it${unit}`;
}

function violationOf(leak: Leak, site: string): Violation {
  const { node, holding, remedy } = leak;
  const stay = `They stay for ${leak.lasts} after the last client has disconnected`;
  return {
    rule: `${holding.kind}-leak`,
    text: `${node.name} gathers ${textOf(holding)}${site}: ${growthText(leak)}. ${stay}${remedy === undefined ? "" : `. ${remedy}`}`,
    calls: [],
    watches: [],
    member: node.name,
    place: holding.place,
  };
}
