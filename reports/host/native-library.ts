/*
 * Explains why a native library cannot be loaded. LMDB's binary needs a newer system than Node does. Imports nothing,
 * because it is used when modules cannot be loaded.
 */

/** @returns the problem with a remedy; undefined for all other errors */
export function nativeLibraryProblem(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const [reason = ""] = error.message.split("\n");
  if (/version `GLIBC\w*_[\d.]+' not found/.test(reason)) {
    return `LMDB, which stores the data, cannot be loaded: ${reason}; it needs glibc 2.34 or later: use Debian 12, Ubuntu 22.04, RHEL 9 or later, or a container image based on one of them`;
  }
  const isLibrary = "code" in error && error.code === "ERR_DLOPEN_FAILED";
  if (
    !isLibrary &&
    !/^No native build was found|^Cannot find the native Koffi|^The package "@esbuild\/.*could not be found/.test(
      reason,
    )
  )
    return undefined;
  return `a native library cannot be loaded: ${reason.replace(/\.$|; did you bundle.*/, "")}; install Faultline again on this system, with optional packages`;
}
