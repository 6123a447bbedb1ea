/*
 * Lets esbuild turn TypeScript into the CommonJS that tsc writes. esbuild moves each import to the top, but tsc leaves it
 * in its place. So after `dotenv.config(); import "./settings"`, only tsc's settings see the variables.
 */

/** The options of a tsconfig.json that decide the form of its modules. */
interface ModuleOptions {
  readonly module?: string;
  readonly esModuleInterop?: boolean;
}

/** A request as es-module-lexer reports it: its kind, the start of its name, and the end of its statement. */
interface Request {
  readonly d: number;
  readonly s: number;
  readonly ss: number;
  readonly se: number;
}

/** @param type that field of the nearest package.json */
export function isBuiltAsCommonJs(path: string, type: string | undefined, { module = "" }: ModuleOptions): boolean {
  if (/\.[cm]ts$/.test(path)) return path.endsWith(".cts");
  return type !== "module" && /^(?:commonjs|node\w+)$/i.test(module);
}

/** Numbers each statement that imports, and marks its place. @param code from esbuild, so a statement has its own line */
export function withMarkedImports(code: string, requests: readonly Request[], options: ModuleOptions): string {
  const statements = requests.filter(({ d }) => d === -1);
  return statements.reduceRight((text, { s, ss, se }, at) => {
    const isBare = !options.esModuleInterop && /^import \* /.test(code.slice(ss, s));
    const mark = `$faultline${at}${isBare ? "bare" : ""}:`;
    return `${text.slice(0, s)}${mark}${text.slice(s, se)};$faultlineImport(${at})${text.slice(se)}`;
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
