/*
 * A scan of /proc takes time, in which a daemon can replace its program or leave its work to a child.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { ProcessTree } from "../../../chaos/cluster/process/process-tree.ts";

const scans = 200;

test.each([
  ["replaces its program", 'exec sh -c "$0" "$0"'],
  ["starts a successor and exits", 'sleep 0.01; sh -c "$0" "$0" &'],
])("each scan finds a daemon that always %s", async (_name, script) => {
  const { variables } = new ProcessTree();
  const root = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  const trees = Array.from({ length: scans }, () => new ProcessTree(variables.FAULTLINE_TREE_ID));
  for (const tree of trees) tree.adopt(Number(root.pid));
  root.kill();
  await once(root, "exit");

  const env = { PATH: process.env["PATH"], ...variables };
  const daemon = spawn("sh", ["-c", script, script], { detached: true, stdio: "ignore", env });
  onTestFinished(() => void process.kill(-Number(daemon.pid), "SIGKILL"));
  const misses = trees.filter((tree) => tree.scan().length === 0).length;
  expect(misses).toBe(0);
});
