/*
 * The files that `faultline init` writes.
 */

/** The commands of a first folder, by name. They need only sh and coreutils, and hold under all faults. */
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

/** A first store file. Until it has the command of a server, it fails with a request for that. */
export const storeTemplate = `// Tells Faultline how to start and to call your server. Fill in the three numbered parts.
// node_modules/faultline/sim/guide.md explains them.
import { store } from "faultline";

// 1. The command of your server, such as ["python3", \`\${import.meta.dirname}/server.py\`].
const server: string[] = [];
if (server.length === 0) throw new Error("fill in the command of your server, and then parts 2 and 3 of this file");

export default store({
  nodes: 1,
  ports: ["http"],
  // Promise only what your server claims, because a broken promise is reported as a bug.
  promises: ["linearizable-writes", "linearizable-reads", "durable"],

  // 2. Its arguments. It must stay in the foreground, listen on this host, and keep all files in this directory.
  start: ({ host, ports, directory }) => [...server, host, ports.http, directory],

  // 3. Its calls. A client can be any value. A call must throw when it fails, and must not try again.
  connect: ({ host, ports }) => \`http://\${host}:\${ports.http}/\`,
  async read(url, key) {
    const response = await fetch(url + key);
    if (response.status === 404) return undefined;
    if (!response.ok) throw new Error(\`status \${response.status}\`);
    return response.text();
  },
  async write(url, key, value) {
    const response = await fetch(url + key, { method: "PUT", body: value });
    if (!response.ok) throw new Error(\`status \${response.status}\`);
  },
});
`;
