/*
 * Tells the blocked goroutines of a process from its idle ones. A server has about a hundred, and nearly all of them
 * wait for work at the same places as just after its start.
 */
import { type Goroutine, withoutPath } from "../../../scenarios/program/go/stacks.ts";

const groupsMax = 8;
const framesMax = 8;

const placeOf = ({ frames }: Goroutine): string => frames.map(({ file, line }) => `${file}:${line}`).join(" ");

/** No goroutine waits for work in these states. */
const isStuck = ({ state }: Goroutine): boolean => /^(?:sync\.(?:RW)?Mutex|chan send)/.test(state);

export interface StuckProcess {
  readonly name: string;
  readonly goroutines: readonly Goroutine[];
  /** Whether the function belongs to the server, and not to a library. */
  readonly isOwn: (name: string) => boolean;
}

/** Goroutines at the same place are told once. @param calm the goroutines of all nodes before the first fault */
export function blockedText({ name, goroutines, isOwn }: StuckProcess, calm: readonly Goroutine[]): string {
  const idlePlaces = new Set(calm.map(placeOf));
  const isUnusual = (it: Goroutine): boolean =>
    it.state !== "IO wait" && !idlePlaces.has(placeOf(it)) && it.frames.some((frame) => isOwn(frame.function));
  const blocked = [...goroutines.filter(isStuck), ...goroutines.filter((it) => !isStuck(it) && isUnusual(it))];
  const groups = new Map<string, { readonly first: Goroutine; count: number }>();
  for (const goroutine of blocked) {
    const group = groups.get(placeOf(goroutine)) ?? { first: goroutine, count: 0 };
    groups.set(placeOf(goroutine), { ...group, count: group.count + 1 });
  }
  const stacks = [...groups.values()].slice(0, groupsMax).map(({ first: { state, frames }, count }) => {
    const shown = frames
      .filter((it) => !/^(?:internal\/|runtime\.|sync\.)/.test(it.function))
      .slice(0, framesMax)
      .map((it) => `  ${withoutPath(it.function)}  ${sourcePathOf(it.file)}:${it.line}`);
    return [`${count} ${count === 1 ? "goroutine" : "goroutines"} [${state}]`, ...shown].join("\n");
  });
  const more = groups.size > groupsMax ? [`and ${groups.size - groupsMax} more stacks`] : [];
  const idle = goroutines.length - blocked.length;
  return [`${name}: ${blocked.length} blocked, ${idle} idle and left out`, ...stacks, ...more].join("\n\n");
}

/** A file of etcd gets its path in etcd's repository. Others keep the path of their module. */
const sourcePathOf = (file: string): string =>
  file
    .replace(/^go\.etcd\.io\/etcd\/client\/v3@[^/]+\//, "client/v3/")
    .replace(/^go\.etcd\.io\/etcd\/([\w/]+)\/v3@[^/]+\//, "$1/");
