/*
 * Lets esbuild turn TypeScript into the CommonJS that tsc writes. esbuild moves each import to the top, but tsc leaves it
 * in its place. So after `dotenv.config(); import "./settings"`, only tsc's settings see the variables.
 */

/** The options of a tsconfig.json that decide the form of its modules. */
interface ModuleOptions {
  readonly module?: string;
  readonly esModuleInterop?: boolean;
}

/** A request as es-module-lexer reports it: its kind, the start of its name, and the ends of its statement. */
interface Request {
  readonly type: "static" | "reexport-star" | "dynamic" | "import-meta";
  readonly start: number;
  readonly importStart: number;
  readonly importEnd: number;
}

/** @param type that field of the nearest package.json */
export function isBuiltAsCommonJs(path: string, type: string | undefined, { module = "" }: ModuleOptions): boolean {
  if (/\.[cm]ts$/.test(path)) return path.endsWith(".cts");
  return type !== "module" && /^(?:commonjs|node\w+)$/i.test(module);
}

/** Numbers each statement that imports, and marks its place. @param code from esbuild, so a statement has its own line */
export function withMarkedImports(code: string, requests: readonly Request[], options: ModuleOptions): string {
  const statements = requests.filter(({ type }) => type === "static" || type === "reexport-star");
  return statements.reduceRight((text, { start, importStart, importEnd }, at) => {
    const isBare = !options.esModuleInterop && /^import \* /.test(code.slice(importStart, start));
    const mark = `$faultline${at}${isBare ? "bare" : ""}:`;
    return `${text.slice(0, start)}${mark}${text.slice(start, importEnd)};$faultlineImport(${at})${text.slice(importEnd)}`;
  }, code);
}

/** Moves each `require` back to its mark. All lines keep their numbers. @param converted a result of `withMarkedImports` */
export function withImportsInPlace(converted: string): string {
  const moved = new Map<string, string>();
  const rest = converted.replace(/^(.*require\(")\$faultline(\d+)(bare)?:(.*)$/gm, (_, start, at, bare, end) => {
    // Without esModuleInterop, `import * as express` is the function itself.
    if (!moved.has(at)) moved.set(at, (bare ? start.replace("__toESM(", "(") : start) + end);
    return start.trimStart().startsWith("...") ? start + end : "";
  });
  // The first line belongs to the helpers of esbuild.
  return `"use strict";${rest.replace(/^\$faultlineImport\((\d+)\);$/gm, (_, at) => moved.get(at) ?? "")}`;
}
