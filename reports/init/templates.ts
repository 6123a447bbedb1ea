/*
 * The files that `faultline init` writes.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, import.meta.url.endsWith(".js") ? "../../.." : "../..");

/** The files of a first folder, by name. Its commands need only sh and coreutils, and hold under all faults. */
export const folderTemplate = {
  ".env": "# A failure that may or may not be a bug makes the verdict unknown.\nstrict=true\n",
  first_create: `#!/bin/sh -e
# Prepares the data in the working directory, /data. No fault hits this command.
echo 0 >counter
echo 0 >/notes/saved
`,
  singleton_driver_count: `#!/bin/sh -e
# Does the work, under faults. Replace the steps that save the counter by a call of your program.
for n in 1 2; do
  echo $n >counter.new
  sync counter.new
  mv counter.new counter
  # Remove the next line to see a failure: a power loss then undoes the rename.
  sync .
  # No fault reaches /notes. Record there what your program has confirmed.
  echo $n >>/notes/saved
done
`,
  eventually_intact: `#!/bin/sh
# Runs after the fault. If a promise is broken, it says which one, and exits with an error.
# The step that was in progress may have happened, so the counter may be ahead of the notes.
[ "$(cat counter)" -ge "$(tail -n 1 /notes/saved)" ] || { echo "a saved count is lost"; exit 1; }
`,
};

/** A first store file. Until it has the command of a server, it fails with a request for that. */
export const storeTemplate = (): string => readFileSync(join(root, "sim/examples/store.ts.template"), "utf8");
