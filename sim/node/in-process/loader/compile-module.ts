/*
 * Turns one source file into the body of a function, which each start of a node calls again. Node itself evaluates an ES
 * module only once in a thread. CommonJS stays as it is, except for `import()`.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, extname, resolve } from "node:path";
import { compileFunction } from "node:vm";
import type { ImportSpecifier } from "es-module-lexer/minimal";
import type { Tsconfig } from "../../../../reports/host/tsconfig.ts";
import {
  isBuiltAsCommonJs,
  withImportsInPlace,
  withMarkedImports,
} from "../../../../scenarios/targets/store/common-js.ts";
import {
  importInText,
  importName,
  type NodeModule,
  sourceMapLink,
  withoutMetadata,
  withoutTsconfig,
} from "../../../../scenarios/targets/store/node-script.ts";
import { parse } from "./libraries.ts";
import { isOfPackage, isTypeScript, type Surroundings } from "./package-config.ts";
import type { Transform, TransformOrder } from "./transform.ts";

/** What `compileModule` needs beside the file. */
export interface Compiler {
  readonly around: Surroundings;
  readonly transform: Transform;
  /** See `NodeScript`. */
  readonly keepsModules?: boolean | undefined;
  /** What the project's own compiler has made of that file, with a source map; undefined if esbuild may compile it. */
  emittedOf(path: string, tsconfig: Tsconfig): string | undefined;
}

/** The names that the body of an ES module uses. Its n-th import is the variable `namespace` + n. */
export const bodyNames = { namespace: "$faultline", getters: "$faultlineExports", meta: "$faultlineMeta" } as const;

const moduleWord = /\b(?:import|export)\b/;
const mapLink = /\/\/# source[M]appingURL=(\S+)\s*$/;

/** @throws a SyntaxError with the place, or an Error if the project's build would compile the file differently */
export function compileModule(path: string, text: string, compiler: Compiler): NodeModule {
  const source = text.replace(/^\uFEFF/, "").replace(/^#!/, "//");
  if (path.endsWith(".json")) return { format: "json", code: source };
  const { around } = compiler;
  const tsconfig = /\.(?:[cm]?ts|[jt]sx)$/.test(path) ? around.tsconfigOf(path) : undefined;
  const emitted = tsconfig && compiler.emittedOf(path, tsconfig)?.replace(/^#!/, "//");
  const isPlain = !isTypeScript(path) && !path.endsWith(".jsx");
  const code = emitted ?? (isPlain ? withOwnMap(path, source) : withoutTypes(path, source, tsconfig, compiler));
  const order = { sourcefile: path, loader: "js" } as const;
  // A bundler and tsx need no attribute for JSON, and tsc turns such an import into `require`.
  const isLenient = tsconfig !== undefined && !isPlain && !/^node/i.test(tsconfig.options.module ?? "");
  const type = around.manifestOf(path)?.type;
  const isDeclaredModule = /\.m[jt]s$/.test(path) || (type === "module" && !/\.c[jt]s$/.test(path));
  if (isDeclaredModule) return { ...esModuleOf(code, order, compiler), isOfNode: true, isLenient };
  // An `await` at the top level also makes a module. So does a mistake, which esbuild then describes.
  if ((isOfPackage(path) && !moduleWord.test(code)) || isBody(code))
    return { ...commonJsOf(code), isOfNode: true, isLenient };
  const module = { ...esModuleOf(code, order, compiler), isLenient: tsconfig !== undefined && !isPlain };
  const options = tsconfig?.options ?? {};
  if (compiler.keepsModules || !isBuiltAsCommonJs(path, type, options)) return module;
  if (module.awaits || module.code.includes(bodyNames.meta)) return { ...module, isInconvertible: true };
  const marked = withMarkedImports(code, parse(code)[0], options);
  const converted = withNames(compiler.transform, marked, { ...order, format: "cjs" });
  return { ...commonJsOf(withImportsInPlace(converted)), isLenient };
}

/**
 * esbuild renames a function or a class whose name hides another. It can repair such names, but then puts a call of its
 * helper into the text of each function that has an inner one. So only a file that needs the repair gets it.
 */
function withNames(transform: Transform, source: string, order: TransformOrder): string {
  const code = transform(source, order);
  const named = code.matchAll(
    /\b(?:function\*?|class) ([\w$]+)|(?<![\w$])([\w$]+) = (?:async\b|function\b|class\b|\()/g,
  );
  const suspects = Array.from(named, ([, a, b]) => a ?? b ?? "").filter((it) => /^_[^_]|\d$|_default$/.test(it));
  const words = new Set(suspects.length > 0 ? source.match(/[\w$]+/g) : []);
  return suspects.every((it) => words.has(it)) ? code : transform(source, { ...order, keepNames: true });
}

/** The result ends with a source map. */
function withoutTypes(path: string, source: string, tsconfig: Tsconfig | undefined, compiler: Compiler): string {
  const loader = extname(path) === ".jsx" ? "jsx" : extname(path) === ".tsx" ? "tsx" : "ts";
  const tsconfigRaw = JSON.stringify({ compilerOptions: tsconfig?.options ?? withoutTsconfig });
  const code = withNames(compiler.transform, source, { sourcefile: path, loader, tsconfigRaw });
  if (tsconfig?.options.emitDecoratorMetadata && /\b__decorateClass\(/.test(code))
    throw new Error(withoutMetadata(path, tsconfig.path));
  return code;
}

/** Puts the map of a built file into its text. As under Node, a missing map is no error, and packages get none. */
function withOwnMap(path: string, source: string): string {
  const at = source.lastIndexOf("//# source");
  const [, link] = (at >= 0 && mapLink.exec(source.slice(at))) || [];
  if (link === undefined || (link.startsWith("data:") && !isOfPackage(path))) return source;
  const file = resolve(dirname(path), link);
  if (isOfPackage(path) || dirname(file) !== dirname(path) || !existsSync(file)) return source.slice(0, at);
  return source.slice(0, at) + sourceMapLink(readFileSync(file).toString("base64"));
}

function split(text: string): Pick<NodeModule, "code" | "sourceMap"> {
  const at = text.lastIndexOf("//# source");
  const [, link] = (at >= 0 && mapLink.exec(text.slice(at))) || [];
  if (!link?.includes(";base64,")) return { code: text };
  return { code: text.slice(0, at), sourceMap: Buffer.from(link.slice(link.indexOf(",") + 1), "base64").toString() };
}

const lexed = (code: string): ReturnType<typeof parse> | undefined => {
  if (!moduleWord.test(code)) return undefined;
  try {
    return parse(code);
  } catch (thrown) {
    if (Object(thrown).idx === undefined) throw thrown;
    return undefined;
  }
};

function isBody(code: string): boolean {
  try {
    compileFunction(code);
    return true;
  } catch (thrown) {
    if (Object(thrown).name !== "SyntaxError") throw thrown;
    return false;
  }
}

function commonJsOf(text: string): NodeModule {
  const { code, ...map } = split(text);
  const requests = lexed(code)?.[0] ?? [];
  return { format: "commonjs", code: withoutImports(code, requests), ...map, ...laterRequestsOf(code, requests) };
}

/**
 * esbuild first gives each import a plain statement, and collects the exports in one. Without those statements, each
 * imported name is a free variable, which esbuild then replaces by a property of its namespace. So bindings stay live.
 */
function esModuleOf(source: string, order: TransformOrder, { transform }: Compiler): NodeModule {
  const path = order.sourcefile;
  const plain = withNames(transform, `${source}\nexport {};`, { ...order, format: "esm" });
  const [requests, exported] = parse(plain);
  const statements = requests.filter(({ d }) => d === -1);
  const define: Record<string, string> = { "import.meta": bodyNames.meta };
  const quoted: string[] = [];
  const imports = statements.map(({ n: specifier = "", ss, s, e }, at) => {
    const [, given = ""] = /^" with \{(.*)\}/.exec(plain.slice(e, plain.indexOf("\n", e))) ?? [];
    const entries = Array.from(given.matchAll(/"?([^\s",]+)"?: "(.*?)"/g), ([, key, value]) => [key, value]);
    const attributes = entries.length > 0 && { attributes: Object.fromEntries(entries) };
    // A name in quotes gets a stand-in, because esbuild can only write a property after a dot.
    const standIn = (name: string): string => `$quoted${quoted.push(name) - 1}$`;
    const clause = plain
      .slice(ss, s - 1)
      .replace(/^import (?:source (?=\S+ from))?|from $/g, "")
      .replace(/"(?:[^"\\]|\\.)*"/g, standIn);
    if (clause.startsWith("export")) return { specifier, isReexported: true, ...attributes };
    const [before = "", list = ""] = clause.split(/[{}]/);
    const pairs = [
      ...before.split(",").map((it) => (/\*|^\s*$/.test(it) ? it : `default as ${it}`)),
      ...list.split(","),
    ];
    const names = pairs.flatMap((pair) => {
      const [name = "", local = name] = pair.trim().split(/ +as +/);
      if (name !== "") define[local] = `${bodyNames.namespace}${at}${name === "*" ? "" : `.${name}`}`;
      // A build drops the export of a type, but the compiler of one file cannot tell it from a value.
      const mayBeType = isTypeScript(path) && exported.some(({ ln }) => ln === local);
      return name === "" || name === "*" || mayBeType || name.startsWith("$quoted") ? [] : name;
    });
    return { specifier, names, ...attributes };
  });
  const getters = exported.map(({ n, ln }) => `[${JSON.stringify(n)}]: () => ${ln}`);
  const start = exported.length > 0 ? plain.lastIndexOf("export {", exported[0]?.s) : plain.lastIndexOf("//# source");
  const table = `function ${bodyNames.getters}() { return {${getters.join()}}; }\n`;
  const body = withoutImports(plain.slice(0, start), requests) + table + plain.slice(plain.lastIndexOf("//# source"));
  const { code, ...map } = split(
    transform(body, { ...order, define }).replace(/\.\$quoted(\d+)\$/g, (_, at) => `[${quoted[at]}]`),
  );
  // `await` is a reserved word in a static block, but not in the functions there.
  const awaits = /\bawait\b/.test(code) && !isBody(`class A { static {${code}\n} }`);
  return { format: "module", code, ...map, imports, ...(awaits && { awaits }), ...laterRequestsOf(plain, requests) };
}

/** Blanks the statements that import, and lets `import()` call the loader. All other text keeps its place. */
function withoutImports(code: string, requests: readonly ImportSpecifier[]): string {
  let [text, end] = ["", 0];
  for (const { d, ss, se } of requests.toSorted((a, b) => a.ss - b.ss)) {
    if (d < -1) continue;
    const replacement = d === -1 ? code.slice(ss, se).replace(/[^\n]/g, " ") : importName;
    text += code.slice(end, ss) + replacement;
    end = ss + replacement.length;
  }
  return (text + code.slice(end)).replace(importInText, (_, before: string) => before + importName);
}

/** A name too many or too few is harmless, because these files are only compiled in advance. */
function laterRequestsOf(code: string, requests: readonly ImportSpecifier[]): Pick<NodeModule, "requests"> {
  const required = Array.from(code.matchAll(/\brequire\(\s*["'`]([^"'`\n$]+)["'`]\s*\)/g), ([, it]) => `require ${it}`);
  const imported = requests.flatMap(({ d, n }) => (d >= 0 && n !== undefined ? `import ${n}` : []));
  return { requests: [...new Set([...required, ...imported])] };
}

/** For a request that is made in advance. The node gets the same error if it ever makes that request. */
export function unlessBroken<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (thrown) {
    if (thrown instanceof SyntaxError || Object(thrown).code !== undefined) return undefined;
    throw thrown;
  }
}
