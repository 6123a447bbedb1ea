/*
 * Reads the stacks that Go's runtime prints, and finds the user's code in them.
 */

export interface Frame {
  readonly function: string;
  readonly file: string;
  readonly line: number;
}

export interface Goroutine {
  /** For example "select" or "runnable". */
  readonly state: string;
  /** The innermost first. */
  readonly frames: readonly Frame[];
  /** The `go` statement. The main goroutine has none. */
  readonly creator?: Frame;
}

const goroutinesMax = 6;
const framesMax = 8;

/** The usual top folders of Go's library in stacks. A module without a dot in its path looks alike, so they are listed. */
const ofLibrary = new Set(
  `archive bufio bytes cmp compress container context database debug embed encoding errors expvar flag fmt go
  hash html image index internal io iter log maps math mime net os panic path reflect regexp runtime
  slices sort strconv strings sync syscall testing text time unicode unique vendor weak`.split(/\s+/),
);

export const isOfGo = ({ function: name, file }: Frame): boolean =>
  ofLibrary.has(name.replace(name.includes("/") ? /\/.*/ : /\..*/, "")) || file.endsWith("_testmain.go");

/** The path of a dependency has its version, also with -trimpath. */
export const isOwn = (frame: Frame): boolean => !isOfGo(frame) && !/@v\d|\/vendor\//.test(frame.file);

/** @param lines the stack of one goroutine */
export function framesIn(lines: readonly string[]): readonly Frame[] {
  return [...lines.join("\n").matchAll(/^(\S+)\([^()]*\)\n\t(.+):(\d+)/gm)].map(([, name = "", file = "", line]) => ({
    function: name,
    file,
    line: Number(line),
  }));
}

export function goroutinesIn(lines: readonly string[]): readonly Goroutine[] {
  const [, ...blocks] = `\n${lines.join("\n")}`.split(/\ngoroutine \d+ [^[\n]*\[/);
  return blocks.map((block) => {
    const [, name, file = "", line] = /^created by (\S+).*\n\t(.+):(\d+)/m.exec(block) ?? [];
    const creator = name === undefined ? {} : { creator: { function: name, file, line: Number(line) } };
    return { state: block.replace(/[,\]].*/s, ""), frames: framesIn([block]), ...creator };
  });
}

/** Returns a text for each of the first `max` different stacks, with the number of its goroutines. */
export function countedStacks(
  goroutines: readonly Goroutine[],
  linesOf: (goroutine: Goroutine) => readonly string[],
  max: number,
): string[] {
  const counts = new Map<string, number>();
  for (const goroutine of goroutines) {
    const text = [`[${goroutine.state}]`, ...linesOf(goroutine)].join("\n");
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  const texts = [...counts].map(([text, count]) => `${count === 1 ? "goroutine" : `${count} goroutines`} ${text}`);
  return texts.length > max ? [...texts.slice(0, max), `and ${texts.length - max} further stacks`] : texts;
}

/** `backend.(*batchTx).Lock (batch_tx.go:57)` */
export const frameText = ({ function: name, file, line }: Frame): string =>
  `${withoutPath(name)} (${file.replace(/.*\//, "")}:${line})`;

/** Keeps the name of the package. The last folder of a module's top package is its major version. */
export const withoutPath = (name: string): string => name.replace(/\/v\d+\./, ".").replace(/^[^[(]*\//, "");

/**
 * The name of a function as a part of a cause. The name of a closure begins with the callers into which the compiler has
 * inlined its function. They change with unrelated edits, so they are left out.
 */
export const stableNameOf = (name: string): string =>
  withoutPath(name)
    .replaceAll("[...]", "")
    .replace(/^([^.]+\.).*?((?:\(\*\w+\)\.)?[^.]+\.func\d+)/, "$1$2");

/** The top-level test that the goroutine runs. A test that waits for its turn is not to blame for anything. */
export function testOf({ frames }: Goroutine): string | undefined {
  if (frames.some((frame) => frame.function === "testing.(*T).Parallel")) return undefined;
  const runner = frames.findLastIndex((frame) =>
    /^testing\.(?:[tf]Runner|runExample|\(\*B\)\.runN)$/.test(frame.function),
  );
  return /\.((?:Test|Fuzz|Example|Benchmark)[^./]*)(?:\.[^/]*)?$/.exec(frames[runner - 1]?.function ?? "")?.[1];
}

export interface OwnStacks {
  /** The innermost place of the first goroutine. */
  readonly place: string;
  readonly lines: readonly string[];
}

/**
 * Describes the goroutines that are in the user's module, or else those in its dependencies. Equal ones are counted.
 * Undefined: all are in Go's library.
 */
export function ownStacksOf(all: readonly Goroutine[]): OwnStacks | undefined {
  const isWanted = all.some(({ frames }) => frames.some(isOwn)) ? isOwn : (frame: Frame) => !isOfGo(frame);
  const chosen = all.filter(({ frames }) => frames.some(isWanted)).sort((a, b) => rankOf(a) - rankOf(b));
  const first = chosen[0]?.frames.find(isWanted);
  if (first === undefined) return undefined;
  const linesOf = ({ frames }: Goroutine): string[] => {
    const callee = frames.slice(0, frames.findIndex(isWanted)).findLast((frame) => frame.function !== "sync.simPoint");
    const shown = [...(callee ? [callee] : []), ...frames.filter(isWanted).slice(0, framesMax)];
    return shown.map((frame) => `    ${frameText(frame)}`);
  };
  return { place: frameText(first), lines: countedStacks(chosen, linesOf, goroutinesMax).join("\n").split("\n") };
}

/** A goroutine that runs comes first, then a test that waits for something other than its subtests. */
function rankOf(goroutine: Goroutine): number {
  if (goroutine.state === "running") return 0;
  if (goroutine.frames.some((frame) => /^testing\.\(\*T\)\.(?:Run|Parallel)$/.test(frame.function))) return 3;
  return goroutine.frames.some((frame) => frame.function === "testing.tRunner") ? 1 : 2;
}
