/*
 * What the tests that compile Go programs share.
 */
import { spawnSync } from "node:child_process";

/** The first build of etcd takes minutes, and far longer beside other tests. */
export const buildMsMax = 1_200_000;

/** Returns why these tests must be skipped, or undefined. Throws in CI, where Go must be installed. */
export function whyNoGo(): string | undefined {
  if (spawnSync("go", ["version"]).status === 0) return undefined;
  if (process.env["CI"] === "true") throw new Error("Go is missing: install the Debian package golang-go");
  return "Go is not installed (Debian package golang-go)";
}
