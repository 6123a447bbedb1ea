import { realpathSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { packageTree } from "../../../sim/targets/etcd/launch/package-tree.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test("the packages of a guest share a dependency, unless they need different versions of it", () => {
  const user = JSON.stringify({ dependencies: { shared: "*", split: "*" }, optionalDependencies: { absent: "*" } });
  const from = realpathSync(
    temporaryFolder({
      "node_modules/a/package.json": user,
      "node_modules/a/node_modules/split/package.json": "{}",
      "node_modules/b/package.json": user,
      "node_modules/shared/package.json": "{}",
      "node_modules/split/package.json": "{}",
    }),
  );
  expect(Object.fromEntries(packageTree(["a", "b"], { from, to: "/guest" }))).toEqual({
    "/guest/node_modules/a": join(from, "node_modules/a"),
    "/guest/node_modules/b": join(from, "node_modules/b"),
    "/guest/node_modules/shared": join(from, "node_modules/shared"),
    "/guest/node_modules/split": join(from, "node_modules/a/node_modules/split"),
    "/guest/node_modules/b/node_modules/split": join(from, "node_modules/split"),
  });
});
