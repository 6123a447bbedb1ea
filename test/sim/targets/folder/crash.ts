/*
 * Starts `faultline crash` in a directory.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { cacheFolder } from "../../../../sim/go/compile/cache.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const program = join(import.meta.dirname, "../../../../dist/faultline.js");

/** The flag that leaves only kills. */
export const onlyKills = ["--except", "powerLoss+failedWrite+failedSync+fullDisk"];

/** Returns the exit code and all output. Its temporary files end with the test. */
export function faultlineIn(cwd: string, words: readonly string[], home = temporaryFolder()) {
  const env = { ...process.env, TMPDIR: temporaryFolder(), HOME: home, FAULTLINE_CACHE: cacheFolder() };
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], { cwd, env, encoding: "utf8" });
  return { status, text: stderr + stdout };
}

/** The same for `faultline crash`, with the signatures of its failures. */
export const crashIn = (cwd: string, words: readonly string[], home?: string) =>
  faultlineIn(cwd, ["crash", "--verbose", "--jobs", "1", ...words], home);
