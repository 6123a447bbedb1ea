/*
 * Reads the project's source files and their imports as text, for the tests in this folder.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, normalize, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";

export const root = join(dirname(fileURLToPath(import.meta.url)), "..", "..");

/** The folders of the product. Tests and benchmarks are in `test`. */
export const productFolders = ["core", "scenarios", "sim", "chaos", "reports"] as const;

export interface SourceFile {
  /** From the root, with forward slashes. */
  readonly path: string;
  readonly text: string;
  /** The text with comments replaced by spaces. */
  readonly code: string;
  readonly imports: readonly string[];
}

/** Static imports and re-exports, imports for their side effects, and dynamic imports. */
const importPatterns: readonly RegExp[] = [
  /^(?:import|export)\b[^;"']*\bfrom\s+"([^"]+)"/gm,
  /^import\s+"([^"]+)"/gm,
  /\bimport\(\s*"([^"]+)"\s*\)/g,
];

/** Reads every .ts file below these folders, except generated code. */
export function sourceFiles(folders: readonly string[]): readonly SourceFile[] {
  return folders.flatMap((folder) => filesBelow(join(root, folder))).map(readOnce);
}

/** @param path from the root */
export const sourceFile = (path: string): SourceFile => readOnce(join(root, path));

/** Returns the path of an imported file from the root, or the name of an imported package. */
export function resolveImport(from: SourceFile, specifier: string): string {
  if (!specifier.startsWith(".")) return specifier;
  return normalize(join(dirname(from.path), specifier))
    .split(sep)
    .join("/");
}

/** Replaces comments by spaces, so that line numbers stay the same. */
export function withoutComments(text: string): string {
  return text.replaceAll(
    /("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`)|\/\*[\s\S]*?\*\/|\/\/[^\n]*/g,
    (match, quoted) => (quoted === undefined ? match.replaceAll(/[^\n]/g, " ") : match),
  );
}

function filesBelow(folder: string): string[] {
  // Commands write their results there, and some of those have copies of sources.
  if (folder === join(root, "reports", "out")) return [];
  return readdirSync(folder, { withFileTypes: true })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      if (entry.isDirectory())
        return entry.name === "gen" || entry.name === "node_modules" ? [] : filesBelow(join(folder, entry.name));
      return entry.name.endsWith(".ts") ? [join(folder, entry.name)] : [];
    });
}

const sources = new Map<string, SourceFile>();

function readOnce(file: string): SourceFile {
  const source = sources.get(file) ?? readSource(file);
  sources.set(file, source);
  return source;
}

function readSource(file: string): SourceFile {
  const text = readFileSync(file, "utf8");
  const code = withoutComments(text);
  const imports = importPatterns.flatMap((pattern) => [...code.matchAll(pattern)].map((match) => match[1] as string));
  return { path: relative(root, file).split(sep).join("/"), text, code, imports };
}
