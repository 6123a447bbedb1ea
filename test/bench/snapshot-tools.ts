/*
 * Saves and restores snapshot files with the tools that an operator uses. The stock tools are those beside
 * `FAULTLINE_ETCD`, or in `PATH`. Since etcd 3.6 only etcdutl can restore; etcd 3.4 has only etcdctl.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { ours, root, type Server, stockRelease, stockTool, type Target } from "./servers.ts";

/** Saving measures the member, so all members are called with the same client. */
export const saveSnapshot = ({ clientPort }: Server, file: string): Promise<number> =>
  run([stockTool("etcdctl"), "snapshot", "save", file, "--endpoints", `127.0.0.1:${clientPort}`]);

/** Uses the tool that belongs to the target. */
export function restoreSnapshot(target: Target, file: string, flags: readonly string[]): Promise<number> {
  const tool =
    target === ours
      ? [process.execPath, join(root, "dist/faultline.js"), "etcdutl"]
      : [stockTool(stockRelease().startsWith("etcd 3.4.") ? "etcdctl" : "etcdutl")];
  return run([...tool, "snapshot", "restore", file, ...flags]);
}

/** @returns its duration in milliseconds */
async function run(command: readonly string[]): Promise<number> {
  const [program = "", ...args] = command;
  const startedMs = performance.now();
  const env = { ...process.env, ETCDCTL_API: "3" };
  const child = spawn(program, args, { cwd: root, stdio: ["ignore", "ignore", "pipe"], env });
  let errors = "";
  child.stderr.on("data", (piece: Buffer) => {
    errors += piece;
  });
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error(`${command.join(" ")} ended with ${code}:\n${errors}`);
  return performance.now() - startedMs;
}
