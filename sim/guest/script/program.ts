/*
 * The script of a node with all its packages. A thread compiles it once, and each incarnation evaluates it again.
 */

import inspector from "node:inspector";
import { SourceMap } from "node:module";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import { type NodeScript, sourceMapLink } from "../../../scenarios/store/node-script.ts";
import { ownPlaceOf, placesOf } from "../../sandbox/escapes.ts";

const scriptName = "node-script";
const programs = new WeakMap<NodeScript, ScriptProgram>();

/** One compiled script, and the places in its sources. */
export class ScriptProgram {
  readonly #script: NodeScript;
  readonly #run: ReturnType<typeof compileFunction>;
  #places: SourceMap | undefined;

  private constructor(script: NodeScript) {
    this.#script = script;
    const link = inspector.url() === undefined ? "" : linkToSources(script);
    const names = ["require", "$faultlineRequire", "$faultlineEntry", "globalThis", "global"];
    this.#run = compileFunction(script.code + link, names, { filename: scriptName });
    // A debugger knows the sources only now.
    if (link !== "")
      compileFunction("// The sources of the nodes are loaded. Set breakpoints, and continue.\ndebugger;")();
  }

  static of(script: NodeScript): ScriptProgram {
    const program = programs.get(script) ?? new ScriptProgram(script);
    programs.set(script, program);
    return program;
  }

  /** Runs the top level. */
  evaluate(require: (specifier: string) => unknown, global: object): Promise<void> {
    return this.#run(require, require, this.#script.path, global, global);
  }

  /** As `Error.prepareStackTrace`. The frames of Node and of the simulator would make a log depend on the computer. */
  readonly stackOf = (error: object, frames: readonly NodeJS.CallSite[]): string => {
    const own = frames.flatMap((frame) => {
      const place = frame.getFileName() === scriptName ? this.#sourceOf(frame) : undefined;
      return place === undefined ? [] : `\n    at ${String(frame).replace(/node-script:\d+:\d+/, () => place)}`;
    });
    const code: unknown = Reflect.get(error, "code");
    const title = Error.prototype.toString.call(error);
    const isOfNode = typeof code === "string" && code.startsWith("ERR_");
    return `${isOfNode ? title.replace(/^\w+(?=:)/, `$& [${code}]`) : title}${own.join("")}`;
  };

  /** The innermost place of the running code, and the place in the user's own files that has led there. */
  get caller(): string | undefined {
    const { stackTraceLimit, prepareStackTrace } = Error;
    Object.assign(Error, { stackTraceLimit: 100, prepareStackTrace: this.stackOf });
    const places = placesOf(new Error("the caller").stack ?? "");
    Object.assign(Error, { stackTraceLimit, prepareStackTrace });
    return [...new Set([places[0], ownPlaceOf(places)])].join(", called from ") || undefined;
  }

  #sourceOf(frame: NodeJS.CallSite): string | undefined {
    this.#places ??= new SourceMap(JSON.parse(this.#script.sourceMap));
    const line = Number(frame.getLineNumber()) - 1;
    const entry = this.#places.findEntry(line, Number(frame.getColumnNumber()) - 1);
    // The helpers of the compiler have no source.
    if (!("originalSource" in entry) || entry.generatedLine !== line || !entry.originalSource) return undefined;
    return `${entry.originalSource}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  }
}

function linkToSources({ path, sourceMap }: NodeScript): string {
  const map: { readonly sources: readonly string[] } = JSON.parse(sourceMap);
  const sources = map.sources.map((source) => pathToFileURL(`${dirname(path)}/${source}`).href);
  const text = Buffer.from(JSON.stringify({ ...map, sources })).toString("base64");
  return `\n${sourceMapLink(text)}`;
}
