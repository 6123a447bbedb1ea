/*
 * The cache key of an etcd checkout follows every file that can change its program.
 */
import { appendFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { etcdSourceOf } from "../../../sim/go/compile/sources/etcd-source.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const files = {
  "go.work": "use ./server\nuse ./api\n",
  "api/go.mod": "module a.test/api\nreplace a.test/raft => ../raft\n",
  "raft/go.mod": "module a.test/raft\n",
  "raft/raft.go": "",
  "server/go.mod": "module go.etcd.io/etcd/server/v3\n",
  "server/main.go": 'package main\n//go:embed *.txt "pages/index.html"\nvar files embed.FS\n',
  ...Object.fromEntries(
    ["limits.txt", "pages/index.html", "sum.s", "_hooks/hook.go", "README.md"].map((name) => [`server/${name}`, ""]),
  ),
  "vendor/modules.txt": "",
  "vendor/a.test/bolt/db.go": "",
  linked: "",
};

test.each([
  ...["go.work", "raft/raft.go", "vendor/a.test/bolt/db.go", "linked"].map((file) => [file, true] as const),
  ...["limits.txt", "pages/index.html", "sum.s", "_hooks/hook.go"].map((file) => [`server/${file}`, true] as const),
  ["server/README.md", false] as const,
])("an edit of %s changes the key: %s", (file, changes) => {
  const tree = temporaryFolder(files);
  symlinkSync(join(tree, "linked"), join(tree, "server/link.go"));
  symlinkSync(join(tree, "server"), join(tree, "server/circle"));
  const before = etcdSourceOf(tree).fingerprint;
  appendFileSync(join(tree, file), "\n");
  expect(etcdSourceOf(tree).fingerprint !== before).toBe(changes);
});
