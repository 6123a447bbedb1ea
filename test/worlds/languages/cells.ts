/*
 * The matrix of runtime errors: in which language, where and when a server makes which mistake, and which check finds it.
 */

export const languages = ["C", "C++", "Rust", "Go", "Java", "Python", "JavaScript"] as const;
export type Language = (typeof languages)[number];

/** Each server makes its mistake once, in its function `misbehave`. */
export interface Cell {
  readonly world: "sim" | "drill";
  readonly language: Language;
  /** A "handler" catches the error, and logs it with its stack. */
  readonly place: "main" | "child" | "thread" | "handler";
  /** At a restart, after an error of a full disk, or at SIGTERM. */
  readonly moment: "start" | "fault" | "stop";
  /**
   * "twin" is the error of "runtime" in another line. With "none", the server only meets a broken connection. With "torn",
   * an empty file gives it the same exception.
   */
  readonly mistake:
    | "runtime"
    | "twin"
    | "raised"
    | "assertion"
    | "double-free"
    | "sdk"
    | "none"
    | "torn"
    | keyof typeof sanitizers;
  readonly log: "console" | "stderrFile" | "namedFile";
}

/** The sanitizer that finds each mistake. */
export const sanitizers = { "heap-overflow": "address", leak: "leak", "int-overflow": "undefined", race: "thread" };

const usual: Cell = { world: "sim", language: "C", place: "main", moment: "start", mistake: "runtime", log: "console" };

/** All combinations of these values. The other fields have their usual value. */
export const cellsOf = (values: { readonly [Field in keyof Cell]?: readonly Cell[Field][] }): Cell[] =>
  Object.entries(values).reduce(
    (cells, [field, all]) => cells.flatMap((cell) => all.map((value) => ({ ...cell, [field]: value }))),
    [usual],
  );

const places = ["main", "child", "thread"] as const;
const moments = ["start", "fault", "stop"] as const;
const worlds = ["sim", "drill"] as const;
const withStacks = ["Go", "Java", "Python", "JavaScript"] as const;
const except = (other: Language) => languages.filter((language) => language !== other);

export const allCells: readonly Cell[] = [
  cellsOf({ language: languages, place: places, moment: moments }),
  cellsOf({ language: languages, place: places, moment: ["stop"], mistake: ["raised"] }),
  cellsOf({ language: except("Go"), moment: ["fault"], mistake: ["assertion"] }),
  cellsOf({ moment: ["fault"], mistake: ["double-free"] }),
  cellsOf({ language: languages, place: ["thread"], log: ["stderrFile"] }),
  cellsOf({ language: withStacks, place: ["handler"], log: ["namedFile"] }),
  cellsOf({ world: worlds, language: ["Python"], place: places, mistake: ["sdk"] }),
  cellsOf({ world: worlds, language: ["C", "C++"], mistake: ["int-overflow"] }),
  cellsOf({ world: ["drill"], language: languages, place: places, moment: ["stop"] }),
  cellsOf({ world: ["drill"], language: ["Python"], place: ["handler"], log: ["namedFile"] }),
  cellsOf({ world: worlds, moment: ["stop"], mistake: ["heap-overflow", "leak"] }),
  cellsOf({ world: worlds, language: ["C", "Go"], place: ["thread"], mistake: ["race"] }),
  // An error of a worker ends Node.
  cellsOf({ language: except("JavaScript"), place: ["thread"], moment: ["fault", "stop"], mistake: ["none"] }),
  cellsOf({ world: worlds, language: languages, place: ["child"], mistake: ["none"] }),
  cellsOf({ language: withStacks, place: ["handler"], moment: ["fault"], mistake: ["none"] }),
  cellsOf({ language: ["Python", "Java", "Rust"], place: ["thread", "child"], mistake: ["torn"] }),
  cellsOf({ language: ["Go"], place: ["handler"], mistake: ["torn"] }),
].flat();

/** The check that the cell violates. Undefined for a correct server. */
export function checkOf({ world, language, place, moment, mistake }: Cell): string | undefined {
  if (mistake === "none") return undefined;
  if (mistake === "sdk") return "assertions";
  const survivesThreads = language === "Rust" || language === "Java" || language === "Python";
  // A shutdown hook is a thread.
  const isOfThread = place === "thread" || (language === "Java" && place === "main" && moment === "stop");
  const goesOn =
    place === "handler" || (isOfThread && survivesThreads) || mistake === "int-overflow" || mistake === "race";
  // A drill sees only the log of a child.
  if (goesOn || (place === "child" && world === "drill")) return "member-logs";
  return moment === "stop" ? "shutdowns" : "members-stay-up";
}

/** For the title of a test. */
export const nameOf = (cell: Cell): string => Object.values(cell).join(" ");
