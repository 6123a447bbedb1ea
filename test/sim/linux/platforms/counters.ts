/*
 * Compiles the servers in Go and Java. The emulated machine gets them from its host, because it is too slow for that.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** Writes `counter` and `Counter.class`. @param architecture as Go names it. Default: that of this computer */
export function compileCounters(folder: string, architecture = ""): string {
  const env = { ...process.env, GOARCH: architecture, CGO_ENABLED: "0" };
  execFileSync("go", ["build", "-o", join(folder, "counter"), "counter.go"], { cwd: import.meta.dirname, env });
  execFileSync("javac", ["--release", "17", "-d", folder, join(import.meta.dirname, "../images/Counter.java")]);
  return folder;
}
