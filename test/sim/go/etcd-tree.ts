/*
 * A small tree that stands in for a checkout of etcd.
 */
import { join } from "node:path";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

export const serverGoMod = "module go.etcd.io/etcd/server/v3\ngo 1.22\n";

/** Its path has a blank. */
export function treeWith(main: string, more: { readonly [path: string]: string } = {}): string {
  const files = {
    "server/go.mod": serverGoMod,
    "server/etcdmain/main.go": `package etcdmain\n${main}\n`,
    "api/version/version.go": 'package version\nvar (\n\tVersion = "3.8.0-alpha.0"\n)\n',
    ...more,
  };
  const inTree = Object.entries(files).map(([path, text]) => [`my etcd/${path}`, text]);
  return join(temporaryFolder(Object.fromEntries(inTree)), "my etcd");
}
