/*
 * The folder of Faultline's caches, and the bytecode that Node keeps in it.
 */

// An `import` of these would also load their optional parts, which takes some milliseconds.
const { existsSync, mkdirSync, statSync } = process.getBuiltinModule("node:fs");
const { enableCompileCache } = process.getBuiltinModule("node:module");
const { homedir } = process.getBuiltinModule("node:os");
const { dirname, join, resolve } = process.getBuiltinModule("node:path");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

export function cacheFolder(): string {
  const { FAULTLINE_CACHE, XDG_CACHE_HOME } = process.env;
  return resolve(FAULTLINE_CACHE || join(XDG_CACHE_HOME || join(homedir(), ".cache"), "faultline"));
}

/**
 * Lets Node keep the bytecode of the modules that this thread loads from now on. The library must not call it, because
 * the thread is then the user's.
 *
 * Node runs that bytecode, so no other user may be able to write it. That rules out Node's default, a folder in /tmp. It
 * also keeps `sudo -E` from using the caller's cache, and from leaving folders there that only root can write.
 */
export function cacheBytecode(): void {
  if (process.env["NODE_COMPILE_CACHE"] || process.env["NODE_DISABLE_COMPILE_CACHE"]) return;
  try {
    const folder = join(cacheFolder(), "node-compile-cache");
    if (statSync(nearestExisting(folder)).uid !== process.geteuid?.()) return;
    mkdirSync(dirname(folder), { recursive: true });
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if ((statSync(folder).mode & 0o022) !== 0) return;
    // The two compile a bundle with different flags, so each would replace the bytecode of the other.
    enableCompileCache(join(folder, isMainThread ? "main" : "workers"));
  } catch (error) {
    // Without a home, or on a read-only or full disk, the program only starts more slowly.
    if (!(error instanceof Error && "syscall" in error)) throw error;
  }
}

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));
