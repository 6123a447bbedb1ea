/*
 * The stacks of programs in C++ and Rust, whose compilers are slow.
 */
import { spawnSync } from "node:child_process";
import { beforeEach, expect, test } from "vitest";
import { whyNotNative } from "../native.ts";
import { compiled, ownFunctions } from "./crashing.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const lacks = (compiler: string): boolean => spawnSync(compiler, ["--version"]).status !== 0;

test.for(["-O0", "-O2", "-O2 -static"])("an uncaught exception of C++ names its method, with %s", (flags, { skip }) => {
  skip(lacks("g++"), "g++ is not installed");
  const server = compiled("g++", `${flags} -pthread crashes.cpp`);
  expect(ownFunctions(server, "throws")).toEqual(["Store::put(std::string const&)", "main"]);
  expect(ownFunctions(server, "out_of_range")).toEqual(["Store::get(int) const", "main"]);
  expect(ownFunctions(server, "in_thread")[0]).toBe("Store::put(std::string const&)");
});

test.for(["-g", "-O -Csymbol-mangling-version=v0", "-O -Ctarget-feature=+crt-static"])(
  "a crash in Rust names its function, with %s",
  (flags, { skip }) => {
    skip(lacks("rustc"), "rustc is not installed");
    const server = compiled("rustc", `${flags} -Cpanic=abort crashes.rs`);
    for (const name of ["panics", "reads", "recurses"])
      expect.soft(ownFunctions(server, name)[0]).toBe(`crashes::${name}`);
  },
);
