/*
 * The files that `faultline init` writes.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, import.meta.url.endsWith(".js") ? "../../../.." : "../../..");

/** The files of a first crash test, by name. Its commands need only sh and coreutils, and hold under all faults. */
export const folderTemplate = {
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

/** The files of a first test of services, by name. They need Redis. */
export const servicesTemplate = {
  ".env": "# Redis can need a manual repair after these faults.\nexcept=redis.failedSync+redis.powerLoss\n",
  Procfile: `# Each line starts a service, and its name becomes a host name. $TEST_DIR is this folder.
# A service must stay in the foreground and listen on 0.0.0.0.
redis: exec redis-server --protected-mode no --appendonly yes --appendfsync always
`,
  singleton_driver_visit: `#!/bin/sh
# Uses the application, under faults. Replace the call of Redis by a call of your service.
for attempt in 1 2 3 4 5; do
  # Replace sadd with rpush to see a failure: a retry then repeats the visit.
  if redis-cli -e -h redis sadd visitors ada; then
    # No fault reaches /notes. Record there what your service has confirmed.
    echo ada >/notes/confirmed
    exit 0
  fi
  sleep 3
done
# This code says that the driver has stopped waiting.
exit 75
`,
  eventually_once: `#!/bin/sh -e
# Runs after the faults. If a promise is broken, it says which one, and exits with an error.
visitors=$(redis-cli -e -h redis sort visitors alpha)
case $visitors in
  ada) ;;
  "") [ ! -s /notes/confirmed ] || { echo "a confirmed visit is lost"; exit 1; } ;;
  *) echo "a visit is repeated"; exit 1 ;;
esac
`,
};

/** A first store file. Until it has the command of a server, it fails with a request for that. */
export const storeTemplate = (): string => readFileSync(join(root, "sim/examples/store.ts.template"), "utf8");

const filesOf = (example: string, names: readonly string[]): Record<string, string> =>
  Object.fromEntries(
    names.map((name) => [name, readFileSync(join(root, `sim/examples/${example}/${name}.template`), "utf8")]),
  );

/** The files of a first test of nodes in TypeScript, by name. Its server has a marked bug. */
export const inProcessTemplate = () => filesOf("in-process", ["server.ts", "kv.ts", "kv.test.ts"]);

/** A core with a marked bug, its server, a store file for each of the two, and their tests. */
export const coreTemplate = () =>
  filesOf("core", ["core.ts", "messages.ts", "server.ts", "sockets.ts", "core.test.ts"]);
