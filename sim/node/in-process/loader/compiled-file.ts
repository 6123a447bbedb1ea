/*
 * One file of a node as a function of V8, and the places in its source.
 */

import inspector from "node:inspector";
import { SourceMap } from "node:module";
import { dirname, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { CallSiteObject } from "node:util";
import { compileFunction } from "node:vm";
import { importName, type NodeModule, sourceMapLink } from "../../../../scenarios/targets/store/node-script.ts";
import { bodyNames } from "./compile-module.ts";

/** The variables around a file. It may declare its own of the same names. */
export interface Scope {
  readonly global: object;
  readonly load?: (specifier: unknown, options?: unknown) => Promise<unknown>;
  readonly meta?: object;
  /** Only a file that a drill joins with TypeScript has these beside `import`. */
  readonly require?: unknown;
  readonly module?: object;
  readonly filename?: string;
}

/** Lines and columns count from 1. */
interface Place {
  readonly path: string;
  readonly line: number;
  readonly column: number;
}

type Body = (...given: unknown[]) => unknown;

const scopeNames = ["globalThis", "global", importName, bodyNames.meta, "require", "module", "__filename", "__dirname"];

export class CompiledFile {
  readonly path: string;
  readonly folder: string;
  readonly module: NodeModule;
  #url: string | undefined;
  /** Stacks name each file from this folder, so that they are equal in all checkouts. */
  readonly #base: string;
  #enclose: ReturnType<typeof compileFunction> | undefined;
  #literal: ReturnType<typeof compileFunction> | undefined;
  #places: SourceMap | undefined;

  constructor(path: string, module: NodeModule, entry: string) {
    this.path = path;
    this.folder = dirname(path);
    this.module = module;
    this.#base = dirname(entry);
  }

  get url(): string {
    this.#url ??= pathToFileURL(this.path).href;
    return this.#url;
  }

  /** Returns the function that runs the file. `headOf` has its parameters. @throws SyntaxError */
  bodyIn({ global, load, meta, require, module, filename }: Scope): Body {
    return this.#compiled()(global, global, load, meta, require, module, filename, filename && this.folder);
  }

  /** Returns a fresh value of a file in JSON. V8 copies a literal much faster than it parses. @throws SyntaxError */
  value(): unknown {
    if (this.#literal !== undefined) return this.#literal();
    const { code } = this.module;
    const value: unknown = JSON.parse(code);
    // In a literal, the key `__proto__` would set the prototype.
    if (!/__proto__|\\u00[5-7]/.test(code)) this.#literal = compileFunction(`return (${code});`);
    return value;
  }

  /** A debugger knows a source only when it is compiled. A node that never loads a broken file must not notice it. */
  showToDebugger(): void {
    try {
      if (this.module.format !== "json") this.#compiled();
    } catch (thrown) {
      if (Object(thrown).name !== "SyntaxError") throw thrown;
    }
  }

  /** Returns the text of a frame in this file; undefined for a helper of the compiler. */
  lineOf(frame: NodeJS.CallSite): string | undefined {
    const [line, column] = [Number(frame.getLineNumber()), Number(frame.getColumnNumber())];
    const place = this.#placeAt(line, column);
    if (place === undefined) return undefined;
    const text = `${relative(this.#base, place.path)}:${place.line}:${place.column}`;
    return String(frame).replace(`${this.path}:${line}:${column}`, () => text);
  }

  /** As `lineOf`, for `util.getCallSites`. Node names an ES module, and the source of a built file, by a URL. */
  siteOf(site: CallSiteObject): object | undefined {
    const place = this.#placeAt(site.lineNumber, site.columnNumber);
    if (place === undefined) return undefined;
    const { path, line, column } = place;
    const scriptName = this.module.format === "module" || path !== this.path ? pathToFileURL(path).href : path;
    return { ...site, scriptId: "0", scriptName, lineNumber: line, column, columnNumber: column };
  }

  #placeAt(line: number, column: number): Place | undefined {
    const { sourceMap } = this.module;
    if (sourceMap === undefined) return { path: this.path, line, column };
    this.#places ??= new SourceMap(JSON.parse(sourceMap));
    const entry = this.#places.findEntry(line - 1, column - 1);
    if (!("originalSource" in entry) || entry.generatedLine !== line - 1 || !entry.originalSource) return undefined;
    return { path: this.#pathOf(entry.originalSource), line: entry.originalLine + 1, column: entry.originalColumn + 1 };
  }

  #pathOf(source: string): string {
    return source.startsWith("file:") ? fileURLToPath(source) : resolve(this.folder, source);
  }

  #compiled(): ReturnType<typeof compileFunction> {
    if (this.#enclose !== undefined) return this.#enclose;
    const head = `return ${headOf(this.module)}`;
    const text = `${head}${this.module.code}\n}${inspector.url() === undefined ? "" : this.#link()}`;
    this.#enclose = compileFunction(text, scopeNames, { filename: this.path, columnOffset: -head.length });
    return this.#enclose;
  }

  #link(): string {
    if (this.module.sourceMap === undefined) return "";
    const map: { readonly sources: readonly string[] } = JSON.parse(this.module.sourceMap);
    const sources = map.sources.map((source) => pathToFileURL(this.#pathOf(source)).href);
    return `\n${sourceMapLink(Buffer.from(JSON.stringify({ ...map, sources })).toString("base64"))}`;
  }
}

/**
 * An ES module first hands over its exports, and then waits until its imports have run. So a module in a cycle can call
 * its functions.
 */
function headOf({ format, imports = [], awaits }: NodeModule): string {
  if (format !== "module") return "function (exports, require, module, __filename, __dirname) {";
  const names = ["$faultlineOffer", ...imports.map((_, at) => bodyNames.namespace + at)].join();
  return `${awaits ? "async " : ""}function* (${names}) {"use strict";$faultlineOffer(${bodyNames.getters}());yield;`;
}
