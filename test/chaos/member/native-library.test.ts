/*
 * A native library that does not work on this system is explained, with a remedy.
 */
import { expect, test } from "vitest";
import { nativeLibraryProblem } from "../../../reports/host/native-library.ts";

test("a library that needs a newer system names the systems that have it", () => {
  const text =
    "/lib/x86_64-linux-gnu/libc.so.6: version `GLIBC_2.34' not found (required by /app/node.abi115.glibc.node)";
  const error = Object.assign(new Error(text), { code: "ERR_DLOPEN_FAILED" });
  expect(nativeLibraryProblem(error)).toContain("GLIBC_2.34' not found");
  expect(nativeLibraryProblem(error)).toContain("Debian 12, Ubuntu 22.04, RHEL 9");
});

test("a missing library names the installation, and other errors are not explained", () => {
  const missing = new Error("No native build was found for platform=linux arch=x64 libc=musl\n    attempted loading …");
  expect(nativeLibraryProblem(missing)).toMatch(/libc=musl; install Faultline again/);
  const ofOtherSystem = new Error("Cannot find the native Koffi module; did you bundle it correctly?");
  expect(nativeLibraryProblem(ofOtherSystem)).toMatch(/Koffi module; install Faultline again on this system/);
  expect(nativeLibraryProblem(new Error("x is not a function"))).toBeUndefined();
});
