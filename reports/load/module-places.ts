/*
 * Keeps the meaning of `__dirname`, `__filename`, `require.resolve` and `import.meta` in each of the user's files after
 * they are joined into one script. The script has only relative paths; the code that runs it defines `entryName`.
 */

/** The variable with the real path of the file that the user has named. */
export const entryName = "$faultlineEntry";

/** For esbuild. Each name refers to the variable that `withPlace` declares in the same file. */
export const placeDefinitions = {
  "import.meta": "$faultlinePlace.meta",
  __dirname: "$faultlinePlace.meta.dirname",
  __filename: "$faultlinePlace.meta.filename",
  "require.resolve": "$faultlinePlace.resolve",
};

/** Precedes the script. */
export const placeFunction = `function $faultlinePlaceOf(relative) {
  const [path, { pathToFileURL }, { createRequire }] = ["path", "url", "module"].map((name) => process.getBuiltinModule(name));
  const filename = path.resolve(${entryName}, "..", relative);
  const url = pathToFileURL(filename).href;
  const { resolve } = createRequire(filename);
  const urlOf = (name) => (/^([./]|\\w+:)/.test(name) ? new URL(name, url) : pathToFileURL(resolve(name))).href;
  return { resolve, meta: { url, filename, dirname: path.dirname(filename), resolve: urlOf } };
}`;

/**
 * Declares the place of a source file in its first line, so that all lines keep their numbers.
 *
 * @param relative the path from the folder of the entry
 */
export function withPlace(source: string, relative: string): string {
  if (!/__dirname|__filename|require\s*\.\s*resolve|import\s*\.\s*meta/.test(source)) return source;
  return `var $faultlinePlace = $faultlinePlaceOf(${JSON.stringify(relative)});${source.replace(/^#!/, "//")}`;
}

/** Removes the paths from the declarations of `withPlace`. */
export const withoutPlaces = (code: string): string => code.replace(/\$faultlinePlaceOf\(".*?"\)/g, "");
