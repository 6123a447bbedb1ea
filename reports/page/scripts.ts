/*
 * The two scripts that a page carries. The build writes them (`chaos/package/bundler`), so that writing a
 * page only copies text. A program with a planted bug replaces this module.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const scriptFiles = { page: "page.js", simulator: "simulator.js.gz.base64" } as const;

/** The root of the package, whether this module runs compiled or from its source. */
const root = join(import.meta.dirname, import.meta.url.endsWith(".js") ? "../../.." : "../..");

const read = (file: string): string => readFileSync(join(root, "dist/bundles", file), "utf8");

/** Draws the timeline and the charts, and controls the replay. */
export const pageScript = (): string => read(scriptFiles.page);

/** The simulator of this build as the script of a worker, compressed with gzip, in base64. */
export const simulatorScript = (): string => read(scriptFiles.simulator);
