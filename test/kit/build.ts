/*
 * Compiles the project to dist/ once before all tests, because tests start the same program as users. Starting it from
 * the TypeScript sources would take a second longer for each of hundreds of processes.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** Path of the compiled command line, to run with node. */
export const builtProgram = join(root, "dist", "faultline.js");

/** The environment for commands that reach a registry, which may lie behind a proxy with a certificate of its own. */
export const withCertificates = (): NodeJS.ProcessEnv => ({
  NODE_EXTRA_CA_CERTS: process.env["FAULTLINE_EXTRA_CA_CERTS"],
  ...process.env,
});

export default function setup(): void {
  // Each Node process would read these certificates at its start, and most tests need none of them.
  const certificates = process.env["NODE_EXTRA_CA_CERTS"];
  if (certificates !== undefined) process.env["FAULTLINE_EXTRA_CA_CERTS"] = certificates;
  delete process.env["NODE_EXTRA_CA_CERTS"];
  const build = ["chaos/package/bundler/build.ts"];
  const { status, stdout, stderr } = spawnSync(process.execPath, build, { cwd: root, encoding: "utf8" });
  if (status !== 0) throw new Error(`the sources do not compile:\n${stdout}${stderr}`);
}
