/*
 * Describes the goroutines that explain a failure. A server has about a hundred, and nearly all of them wait for work
 * at the same places as just after its start.
 */
import {
  countedStacks,
  type Frame,
  type Goroutine,
  stableNameOf,
  withoutPath,
} from "../../scenarios/history/logs/go-stacks.ts";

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

/** @param calm the goroutines of all nodes before the first fault */
export function blockedText(process: StuckProcess, calm: readonly Goroutine[]): string {
  const blocked = blockedIn(process, calm);
  const heading = `${process.name}: ${blocked.length} blocked, ${process.goroutines.length - blocked.length} idle and left out`;
  return [heading, ...countedStacks(blocked, linesOf, 8)].join("\n\n");
}

/** The innermost function of the server for each blocked goroutine. They tell one deadlock from another. */
export const blockedFunctionsOf = (process: StuckProcess, calm: readonly Goroutine[]): string[] =>
  blockedIn(process, calm)
    .filter(({ state }) => !/^(?:runn|sleep|syscall)/.test(state))
    .flatMap(({ frames }) => frames.find((frame) => process.isOwn(frame.function)) ?? [])
    .map((frame) => stableNameOf(frame.function));

function blockedIn({ goroutines, isOwn }: StuckProcess, calm: readonly Goroutine[]): Goroutine[] {
  const idlePlaces = new Set(calm.map(placeOf));
  const isUnusual = (it: Goroutine): boolean =>
    it.state !== "IO wait" && !idlePlaces.has(placeOf(it)) && it.frames.some((frame) => isOwn(frame.function));
  return [...goroutines.filter(isStuck), ...goroutines.filter((it) => !isStuck(it) && isUnusual(it))];
}

/** The newest goroutines come first, because the oldest may be those of the calm server. */
export function leakedText(goroutines: readonly Goroutine[]): string {
  const withCreator = (it: Goroutine): string[] => [
    ...linesOf(it),
    ...(it.creator ? [`  created by ${lineOf(it.creator)}`] : []),
  ];
  return countedStacks(goroutines.toReversed(), withCreator, 4).join("\n\n");
}

const linesOf = ({ frames }: Goroutine): string[] =>
  frames
    .filter((it) => !/^(?:internal\/|runtime\.|sync\.)/.test(it.function))
    .slice(0, framesMax)
    .map((it) => `  ${lineOf(it)}`);

const lineOf = ({ function: name, file, line }: Frame): string => `${withoutPath(name)}  ${sourcePathOf(file)}:${line}`;

/** A file of etcd gets its path in etcd's repository. Others keep the path of their module. */
const sourcePathOf = (file: string): string =>
  file
    .replace(/^go\.etcd\.io\/etcd\/client\/v3@[^/]+\//, "client/v3/")
    .replace(/^go\.etcd\.io\/etcd\/([\w/]+)\/v3@[^/]+\//, "$1/");
