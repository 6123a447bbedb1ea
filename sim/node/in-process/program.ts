/*
 * The files of a node. A thread compiles each of them once, and each incarnation evaluates them again.
 */

import { readFileSync } from "node:fs";
import inspector from "node:inspector";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { getCallSites } from "node:util";
import { compileFunction } from "node:vm";
import type { NodeScript } from "../../../scenarios/targets/store/node-script.ts";
import { check } from "../sandbox/dry-run.ts";
import { ownPlaceOf, placesOf } from "../sandbox/escapes.ts";
import { type Compiler, compileModule, unlessBroken } from "./loader/compile-module.ts";
import { CompiledFile } from "./loader/compiled-file.ts";
import { lexCommonJs } from "./loader/libraries.ts";
import { isTypeScript, Surroundings } from "./loader/package-config.ts";
import { type RequestKind, resolveFile } from "./loader/resolve.ts";
import { transformInChild } from "./loader/transform.ts";

const programs = new WeakMap<NodeScript, ScriptProgram>();

/** Runs the work with the real node:fs. */
type Outside = <Result>(work: () => Result) => Result;

type Targets = Map<string, string | undefined>;

/** The compiled files of one script, and the places in their sources. */
export class ScriptProgram {
  readonly script: NodeScript;
  readonly #files = new Map<string, CompiledFile>();
  /** By the asking file, and then by the name. */
  readonly #targets: Record<RequestKind, Map<string, Targets>> = { import: new Map(), require: new Map() };
  readonly #compiler: Compiler;
  readonly #names = new WeakMap<CompiledFile, readonly string[]>();
  readonly #joined: ReadonlySet<string>;

  private constructor(script: NodeScript) {
    this.script = script;
    this.#joined = joinedFilesOf(script);
    const emittedOf = (path: string) => script.emitted?.[path];
    this.#compiler = {
      around: new Surroundings(),
      transform: transformInChild,
      emittedOf,
      keepsModules: script.keepsModules,
    };
    for (const [path, module] of Object.entries(script.modules))
      this.#files.set(path, new CompiledFile(path, module, script.path));
    if (inspector.url() === undefined) return;
    for (const file of this.#files.values()) file.showToDebugger();
    pauseForBreakpoints();
  }

  static of(script: NodeScript): ScriptProgram {
    const program = programs.get(script) ?? new ScriptProgram(script);
    programs.set(script, program);
    return program;
  }

  /** As `resolveFile`. */
  targetOf(specifier: string, from: string, kind: RequestKind, outside: Outside): string | undefined {
    const targets: Targets = this.#targets[kind].get(from) ?? new Map();
    if (!targets.has(specifier)) {
      const known = this.script.modules[from]?.targets?.[`${kind} ${specifier}`];
      targets.set(specifier, known ?? outside(() => resolveFile(this.#compiler.around, specifier, from, kind)));
      this.#targets[kind].set(from, targets);
    }
    return targets.get(specifier);
  }

  /** @param path a real path @throws as `compileModule` */
  fileAt(path: string, outside: Outside): CompiledFile {
    const compile = () => compileModule(path, readFileSync(path, "utf8"), this.#compiler);
    const file = this.#files.get(path) ?? new CompiledFile(path, outside(compile), this.script.path);
    this.#files.set(path, file);
    return file;
  }

  /** Whether a drill compiles the file. Node itself loads all others, so only its rules apply to them. */
  isJoined(path: string): boolean {
    return this.#joined.has(path) || isTypeScript(path);
  }

  /** The names that Node finds in the text of CommonJS, and in the files whose exports it passes on. */
  namesOf(file: CompiledFile, outside: Outside): readonly string[] {
    const known = this.#names.get(file);
    if (known !== undefined || file.module.format !== "commonjs") return known ?? [];
    const { exports, reexports } = outside(() => lexCommonJs(file.module.code));
    this.#names.set(file, exports);
    for (const specifier of reexports.filter((it) => !isBuiltin(it))) {
      const target = unlessBroken(() => this.targetOf(specifier, file.path, "require", outside));
      const other = target?.match(/\.[cm]?[jt]s$/) ? unlessBroken(() => this.fileAt(target, outside)) : undefined;
      if (other !== undefined) exports.push(...this.namesOf(other, outside));
    }
    return exports;
  }

  /** As `Error.prepareStackTrace`. The frames of Node and of the simulator would make a log depend on the computer. */
  readonly stackOf = (error: object, frames: readonly NodeJS.CallSite[]): string => {
    const own = frames.flatMap((frame) => this.#files.get(frame.getFileName() ?? "")?.lineOf(frame) ?? []);
    const code: unknown = Reflect.get(error, "code");
    const title = Error.prototype.toString.call(error);
    const isOfNode = typeof code === "string" && code.startsWith("ERR_");
    return [isOfNode ? title.replace(/^\w+(?=:)/, `$& [${code}]`) : title, ...own].join("\n    at ");
  };

  /** As `util.getCallSites`, with the same frames as a stack. */
  readonly callSites = (...given: unknown[]): readonly object[] => {
    check(getCallSites, given);
    const sites = getCallSites(200).flatMap((site) => this.#files.get(site.scriptName)?.siteOf(site) ?? []);
    return sites.slice(0, typeof given[0] === "number" ? given[0] : 10);
  };

  /** The package.json of the package to which that file belongs. */
  manifestOf(path: string, outside: Outside): string | undefined {
    const folder = outside(() => this.#compiler.around.manifestOf(path))?.folder;
    return folder && join(folder, "package.json");
  }

  /** The innermost place of the running code, and the place in the user's own files that has led there. */
  get caller(): string | undefined {
    const places = placesOf(stackBy(this.stackOf));
    return [...new Set([places[0], ownPlaceOf(places)])].join(", called from ") || undefined;
  }

  /** The path of the innermost file that is running. */
  get callingFile(): string {
    const isOwn = (path: string | null): boolean => this.#files.has(path ?? "");
    return stackBy((_, frames) => frames.map((it) => it.getFileName()).find(isOwn) ?? this.script.path);
  }
}

/** As `compileNode`: the files that paths lead to, if one of them is TypeScript. */
function joinedFilesOf({ path, modules }: NodeScript): ReadonlySet<string> {
  const joined = new Set([path]);
  for (const file of joined)
    for (const [request, target] of Object.entries(modules[file]?.targets ?? {}))
      if (/^\w+ [./]/.test(request) || isTypeScript(target)) joined.add(target);
  return [...joined].some(isTypeScript) ? joined : new Set();
}

function stackBy(prepare: ScriptProgram["stackOf"]): string {
  const { stackTraceLimit, prepareStackTrace } = Error;
  Object.assign(Error, { stackTraceLimit: 200, prepareStackTrace: prepare });
  const { stack = "" } = new Error("the caller");
  Object.assign(Error, { stackTraceLimit, prepareStackTrace });
  return stack;
}

export const pauseForBreakpoints = (): void =>
  compileFunction("// The sources of the nodes are loaded. Set breakpoints, and continue.\ndebugger;")();
