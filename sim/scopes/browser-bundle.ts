/*
 * Bundles the scripts of report pages with esbuild. The build calls it for the compiled product, and `faultline bugs` for
 * a simulator with a planted bug.
 */
import { gzipSync } from "node:zlib";
import { build, type Plugin } from "esbuild";

export interface BrowserBundle {
  /** A classic script, because a page that is opened from a file cannot load modules. */
  readonly script: string;
  /** The files that it was made of. */
  readonly files: readonly string[];
}

/** Names stay as they are, because a failed assertion names its function. @param entry absolute path of a module */
export async function bundleForBrowser(entry: string, plugins: readonly Plugin[] = []): Promise<BrowserBundle> {
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    platform: "browser",
    format: "iife",
    target: "es2023",
    minifyWhitespace: true,
    minifySyntax: true,
    legalComments: "none",
    write: false,
    metafile: true,
    logLevel: "error",
    plugins: [...plugins],
  });
  return { script: outputFiles.map(({ text }) => text).join(""), files: Object.keys(metafile.inputs) };
}

/** The form in which a page carries the simulator. */
export const packScript = (script: string): string => gzipSync(script, { level: 9 }).toString("base64");
