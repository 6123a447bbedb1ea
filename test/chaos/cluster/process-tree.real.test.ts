/*
 * A scan of /proc takes time, in which a daemon can replace its program or leave its work to a child.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { ProcessTree } from "../../../chaos/cluster/process/process-tree.ts";

const scans = 100;
const replace = 'exec sh -c "$0" "$0"';

test.skipIf(process.platform !== "linux").each([
  ["replaces its program", replace, 0],
  ["replaces its program, with an environment that needs several reads", replace, 100_000],
  ["starts a successor and exits", 'sleep 0.01; sh -c "$0" "$0" &', 0],
])("on Linux, each scan finds a daemon that always %s", async (_name, step, paddingBytes) => {
  const { variables } = new ProcessTree();
  const root = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  // A tree remembers the processes that it has found, so each scan gets a new one.
  const trees = Array.from({ length: scans }, () => new ProcessTree(variables.FAULTLINE_TREE_ID));
  for (const tree of trees) tree.adopt(Number(root.pid));
  root.kill();
  await once(root, "exit");

  const script = `kill -0 ${process.pid} || exit; ${step}`;
  // The shell orders the variables in its own way, so several names carry the padding.
  const padding = Object.fromEntries([..."AEIMQUYaei"].map((name) => [name, "x".repeat(paddingBytes / 10)]));
  const env = { PATH: process.env["PATH"], ...padding, ...variables };
  const daemon = spawn("sh", ["-c", script, script], { detached: true, stdio: "ignore", env });
  onTestFinished(() => void process.kill(-Number(daemon.pid), "SIGKILL"));
  const misses = trees.filter((tree) => tree.scan().length === 0).length;
  expect(misses).toBe(0);
});
