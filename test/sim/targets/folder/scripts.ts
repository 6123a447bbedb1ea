/*
 * Writes a folder of shell scripts for one test.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** A service with this line says that the commands may begin. */
export const reportSetup = `echo '{"antithesis_setup":{"status":"complete"}}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl`;

/** Each file with an underscore in its name becomes executable, and gets a first line unless it has one. */
export function folderWith(files: { readonly [name: string]: string }): string {
  const scripts = Object.entries(files)
    .filter(([name]) => name.includes("_"))
    .map(([name, text]) => [name, text.includes("#!") ? text : `#!/bin/sh\n${text}\n`] as const);
  const folder = temporaryFolder({ ...files, ...Object.fromEntries(scripts) });
  for (const [name] of scripts) chmodSync(join(folder, name), 0o755);
  return folder;
}
