/*
 * Recognizes the line of an accepted crash after an edit has moved it. Two lines of one function can fail with the same
 * words, so a cause needs its line. Its record therefore keeps the text of that line, if the source file is at hand.
 */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import type { Place } from "../../scenarios/history/logs/places.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { storeIn } from "../../scenarios/plan/plan.ts";
import { isRecord } from "../../scenarios/shape.ts";

/** One line of a source file. */
export interface Anchor {
  readonly line: number;
  /** Its text, after as many of the statements before it as make it unique in its file. Empty if the file was not found. */
  readonly code: readonly string[];
}

/** Checks a value from a file. */
export const isAnchor = (value: unknown): value is Anchor =>
  isRecord(value) &&
  typeof value["line"] === "number" &&
  Array.isArray(value["code"]) &&
  value["code"].every((it) => typeof it === "string");

/** The lines of a file that are neither empty nor comments, without their indentation. */
type Statements = readonly { readonly line: number; readonly text: string }[];

const codeLinesMax = 30;
const foldersMax = 5_000;
const skippedFolder = /^(?:\.|node_modules$|target$|__pycache__$)/;

/** Finds source files below the folder of a plan's store file, and below the working directory. */
export class Sources {
  readonly #pathsByRoot = new Map<string, readonly string[]>();

  /** One anchor for each frame that has a line. Undefined if none of their files is found. */
  anchorsOf(place: Place, plan: AnyPlan): Anchor[] | undefined {
    const anchors = this.#linesOf(place, plan).map(({ line, source }) => ({
      line,
      code: source ? codeAt(source, line) : [],
    }));
    return anchors.some(({ code }) => code.length > 0) ? anchors : undefined;
  }

  /** Whether the frames are at the recorded lines. Without its file, a line must have kept its number. */
  isAt(place: Place, anchors: readonly Anchor[], plan: AnyPlan): boolean {
    return this.#linesOf(place, plan).every(({ line, source }, position) => {
      const anchor = anchors[position];
      if (source === undefined || !anchor?.code.length) return line === anchor?.line;
      const found = linesWith(source, anchor.code);
      return found.includes(line) && (found.length === 1 || line === anchor.line);
    });
  }

  #linesOf(place: Place, plan: AnyPlan) {
    const target = storeIn(plan)?.target.replace(/:\w+=.*/, "");
    const roots = [...(target === undefined ? [] : [dirname(target)]), "."].map((root) => resolve(root));
    return place.flatMap(({ file, line }) => {
      if (file === undefined || line === undefined) return [];
      const path = this.#find(file, roots);
      return {
        line,
        source: path === undefined ? undefined : ifReadable(() => statementsOf(readFileSync(path, "utf8"))),
      };
    });
  }

  /** A stack can have the path of another machine, a package or a module. The file with the longest equal end counts. */
  #find(file: string, roots: readonly string[]): string | undefined {
    if (isAbsolute(file) && ifReadable(() => statSync(file).isFile())) return file;
    // The path of a dependency has its version. A file of the server with the same name is another one.
    if (/[@-]v?\d+\.\d+\.\d+/.test(file)) return undefined;
    const parts = file.split("/");
    for (const root of roots) {
      const paths = this.#pathsByRoot.get(root) ?? pathsBelow(root);
      this.#pathsByRoot.set(root, paths);
      const named = paths.filter((path) => basename(path) === basename(file));
      for (const start of parts.keys()) {
        const end = parts.slice(start).join("/");
        const found = named.filter((path) => path.endsWith(`/${end}`));
        if (found.length > 0) return found.length === 1 ? found[0] : found.find((path) => path === join(root, end));
      }
    }
    return undefined;
  }
}

function pathsBelow(root: string): string[] {
  const paths: string[] = [];
  const folders = [root];
  for (const folder of folders) {
    for (const entry of ifReadable(() => readdirSync(folder, { withFileTypes: true })) ?? []) {
      const path = join(folder, entry.name);
      if (entry.isFile()) paths.push(path);
      else if (entry.isDirectory() && !skippedFolder.test(entry.name) && folders.length < foldersMax)
        folders.push(path);
    }
  }
  return paths;
}

/** A source that is missing or private only means that its lines must keep their numbers. */
function ifReadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof Error && "syscall" in error) return undefined;
    throw error;
  }
}

const statementsOf = (text: string): Statements =>
  text
    .split("\n")
    .map((written, position) => ({ line: position + 1, text: written.trim() }))
    .filter((it) => !/^(?:$|\/\/|# |\/\*.*\*\/$)/.test(it.text));

function codeAt(source: Statements, line: number): string[] {
  const end = source.findIndex((it) => it.line === line) + 1;
  for (let length = 1; length <= Math.min(end, codeLinesMax); length++) {
    const code = source.slice(end - length, end).map(({ text }) => text);
    if (linesWith(source, code).length === 1) return code;
  }
  return [];
}

/** The lines at which that code ends. */
const linesWith = (source: Statements, code: readonly string[]): number[] =>
  source
    .filter((_, end) => code.every((text, at) => source[end + 1 - code.length + at]?.text === text))
    .map(({ line }) => line);
