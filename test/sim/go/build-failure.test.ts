/*
 * The release of Go that a build takes, and the explanations of Go's errors. No test here runs Go.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { explainFailure } from "../../../sim/go/compile/build-failure.ts";
import { NoWebAssembly } from "../../../sim/go/compile/go/build-error.ts";
import { blamedIn } from "../../../sim/go/compile/go/complaints.ts";
import { failureOf, GoFailure } from "../../../sim/go/compile/go/go-failure.ts";
import { exactReleaseFor, releaseFor } from "../../../sim/go/compile/go/go-releases.ts";
import type { Listed } from "../../../sim/go/compile/go/listed-packages.ts";
import { goVersionsOf } from "../../../sim/go/compile/sources/local-modules.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test.for([
  ["1.9 1.24", "1.26.8", "1.26.8"],
  ["1.26.8", "1.26.8", "1.26.8"],
  ["1.26.10", "1.27.5", "1.26.10"],
  ["1.24 1.27rc1", "1.27.5", "1.27rc1"],
  ["1.27 1.27.0", "1.27.5", "1.27.0"],
  ["1.28", undefined, "1.28.0"],
] as const)("modules that ask for Go %s get %s in the simulator, and need %s", ([asked, simulated, exact]) => {
  expect([releaseFor(asked.split(" ")), exactReleaseFor(asked.split(" "))]).toEqual([simulated, exact]);
});

test("the go lines of all the user's modules count, and for a drill also the line toolchain", () => {
  const folder = temporaryFolder({
    "go.mod": "module a.test/a\ngo 1.24\ntoolchain go1.27.1-custom\nreplace a.test/b => ./b\n",
    "b/go.mod": "module a.test/b\ngo 1.27.0\n",
  });
  expect(goVersionsOf(folder)).toEqual(["1.24", "1.27.0"]);
  expect(goVersionsOf(folder, { withToolchain: true })).toContain("1.27.1");
});

test.for([
  "go: a.test/b@v1.0.0 requires go >= 1.27.0 (running go 1.26.8; GOTOOLCHAIN=local)",
  "go: a.test/b@v1.0.0 in vendor/modules.txt requires go >= 1.27.0 (running go 1.26.8; GOTOOLCHAIN=local)",
])("a refused go line is no failed download: %s", (output) => {
  expect(failureOf(output)).toMatchObject({ needed: "1.27.0", message: "a.test/b@v1.0.0 needs Go 1.27.0" });
});

test.for([
  ['Get "https://proxy.test/a.zip": dial tcp: lookup proxy.test: no such host', /needs the network/],
  ["reading https://proxy.test/a.test/b/@v/v1.0.0.zip: 404 Not Found", /the proxy does not have it/],
  ["reading https://proxy.test/a.test/b/@v/v1.0.0.zip: 502 Bad Gateway", /the proxy has failed/],
  ['Get "https://proxy.test/a.zip": tls: x509: certificate signed by unknown authority', /SSL_CERT_FILE/],
  ["verifying a.test/b@v1.0.0: checksum mismatch", /its checksum is not the recorded one/],
  ["invalid version: git ls-remote: could not read Username: terminal prompts disabled", /GOPRIVATE/],
  ["go: mkdir /mod/cache: read-only file system", /GOMODCACHE to folders of your own/],
  ["something new", /^Go cannot download it:\n/],
] as const)("a download that fails with %s gets its own remedy", ([output, remedy]) => {
  expect(new GoFailure(output).asDownloadOf("it").message).toMatch(remedy);
});

function program() {
  const folder = temporaryFolder({
    "main/x_linux.go": 'package main\nimport "syscall"\n',
    "main/store.go": 'package main\nimport (\n\tdb "b.test/sqlite"\n)\n',
    "sqlite/c.go": 'package sqlite\nimport "C"\n',
  });
  const other = { Path: "b.test" };
  const packages: readonly Listed[] = [
    { ImportPath: "b.test/grpc/syscall", Name: "syscall", Module: other },
    {
      ImportPath: "b.test/sqlite",
      Name: "sqlite",
      Module: other,
      Dir: join(folder, "sqlite"),
      IgnoredGoFiles: ["c.go"],
    },
    { ImportPath: "b.test/libc", Name: "libc", Module: other },
    {
      ImportPath: "a.test/kv",
      Module: { Path: "a.test/kv", Main: true },
      Dir: join(folder, "main"),
      Imports: ["b.test/grpc/syscall", "b.test/sqlite", "b.test/libc"],
    },
  ];
  const explain = (output: string) =>
    explainFailure(new GoFailure(output), { written: ".", packages, advice: "drill" });
  return { packages, explain };
}

const ofLinux = "  # a.test/kv\n  ./x_linux.go:3:9: undefined: syscall.PtraceAttach";
const ofCgo = "  # a.test/kv\n  ./store.go:9:2: undefined: db.Error";
const ofLibc = "  # b.test/libc\n  libc.go:1:1: undefined: size";

test("a name that Go's syscall lacks is not blamed on another package that is named syscall", () => {
  expect(blamedIn(ofLinux, program().packages)).toMatchObject([{ ImportPath: "a.test/kv" }]);
});

test.for([
  [ofLinux, "a.test/kv makes calls that only Linux has (syscall.PtraceAttach)"],
  [ofCgo, "b.test/sqlite uses cgo"],
  [ofLibc, "b.test/libc does not compile for WebAssembly"],
  [
    "  package a.test/kv\n  \timports b.test/libc: build constraints exclude all",
    "b.test/libc has no code for WebAssembly",
  ],
])("the errors %j have the reason that %s", ([output = "", reason]) => {
  expect(program().explain(output)).toMatchObject({ reason });
});

test("a refusal has one reason, with only its own errors and its own chain", () => {
  expect(program().explain(`${ofLibc}\n${ofCgo}`).message).toBe(
    `the Go package . does not compile for virtual time, because b.test/sqlite uses cgo:\n${ofCgo}\n` +
      "The chain of imports:\n  a.test/kv\n  imports b.test/sqlite\ndrill",
  );
});

test.for(["./main.go:1:1: undefined: absent", './main.go:1:1: "dial tcp" is not used', "compile: signal: killed"])(
  "the error %s is not blamed on WebAssembly or on the network",
  (line) => {
    const error = program().explain(`  # a.test/kv\n  ${line}`);
    expect(error).not.toBeInstanceOf(NoWebAssembly);
    expect(error.message).not.toMatch(/network|drill/);
  },
);
