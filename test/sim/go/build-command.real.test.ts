/*
 * Compiles the commands of store files. No test here downloads a module.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { symptomsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { cacheFolder } from "../../../sim/go/compile/cache.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { assertingProgram, brokenInProgram, buildIn, runBuild, sdk } from "./commands.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const useNewCache = () => vi.stubEnv("FAULTLINE_CACHE", join(temporaryFolder(), "my cache"));
beforeEach(() => {
  useNewCache();
  vi.stubEnv("GOPROXY", "off");
});
afterEach(() => void vi.unstubAllEnvs());

const goMod = "module a.test/kv\ngo 1.24\n";
const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("each place and outcome of an assertion is reported once, and each broken one has its own cause", async () => {
    const { hash } = await buildIn(
      temporaryFolder({
        "go.mod": `${goMod}require ${sdk} v0.0.0\nreplace ${sdk} => ./sdk\n`,
        "main.go": assertingProgram,
        "sdk/go.mod": `module ${sdk}\ngo 1.18\n`,
        ...Object.fromEntries(["assert", "lifecycle", "random"].map((name) => [`sdk/${name}/a.go`, `package ${name}`])),
      }),
    );
    const { assertions, reports } = runBuild(hash);
    const { checks, met } = assertions;
    expect(checks).toMatchObject([{ judged: 5, violations: brokenInProgram.map((text) => ({ text })) }]);
    expect(symptomsOf({ checks })[0]).toBe("assertions: always: few");
    expect(met).toEqual(["Reachable: loop", "Sometimes: seven"]);
    // Five of them are declarations at the start.
    expect(reports).toBe(17);
  });

  test("only the file that needs Linux is given up, and neither folder nor cache changes the bytes", async () => {
    const files = {
      "go.work": "go 1.24\nuse ./kv\nreplace a.test/lib => ./lib\n",
      "lib/go.mod": "module a.test/lib\n",
      "lib/lib.go": "package lib\n",
      "kv/go.mod": `${goMod}require a.test/lib v1.0.0\n`,
      "kv/main.go": 'package main\nimport _ "a.test/lib"\nfunc main() { println(stop(), poll()) }\n',
      "kv/stop_linux.go": 'package main\nfunc stop() string { return "linux" }\n',
      "kv/stop_wasm.go": 'package main\nfunc stop() string { return "wasm" }\n',
      "kv/poll_linux.go":
        'package main\nimport "syscall"\nfunc poll() string { _ = syscall.PtraceAttach; return "" }\n',
      "kv/other_wasm.go": 'package main\nfunc poll() string { return "wasm" }\n',
    };
    const built = await buildIn(temporaryFolder(files), "./kv");
    expect(runBuild(built.hash).lines).toEqual(["linux wasm"]);
    expect(built).toMatchObject({ version: "local", untested: [{ name: "a.test/kv/poll_linux.go" }] });
    useNewCache();
    const other = temporaryFolder(files);
    expect(await buildIn(other, "./kv")).toEqual(built);
    vi.stubEnv("PATH", temporaryFolder());
    expect(await buildIn(join(other, "kv"))).toEqual(built);
  });

  test("a package that needs cgo names the chain of imports and the advice, and leaves nothing in the cache", async () => {
    const folder = temporaryFolder({
      "go.mod": goMod,
      "main.go": 'package main\nimport _ "a.test/kv/store"\nfunc main() {}\n',
      "store/store.go": 'package store\nimport _ "a.test/kv/rocks"\n',
      "rocks/rocks.go": 'package rocks\nimport "C"\n',
    });
    const refused = buildIn(folder);
    await expect(refused).rejects.toMatchObject({ reason: "a.test/kv/rocks uses cgo" });
    await expect(refused).rejects.toThrow(
      /rocks uses cgo:.*imports:\n {2}a.test\/kv\n {2}imports a.test\/kv\/store\n {2}imports a.test\/kv\/rocks\nthe advice$/s,
    );
    expect(readdirSync(cacheFolder())).toEqual([]);
  });

  test("a mistake in the code gets no advice, because a drill would not compile either", async () => {
    const folder = temporaryFolder({ "go.mod": goMod, "main.go": "package main\nfunc main() { absent() }\n" });
    await expect(buildIn(folder)).rejects.toThrow(/main\.go:2:\d+: undefined: absent$/);
  });

  test.for([
    ["a library", ".", /is the library "kv"; give a package main, such as a.test\/kv\/cmd$/],
    ["a missing dependency", "./cmd", /cannot download a module that \.\/cmd needs/],
    ["a module without the network", "a.test/other@v1.0.0", /cannot download a.test\/other@v1.0.0.*GOPROXY/],
  ] as const)("%s is named with its remedy", async ([, written, message]) => {
    const main = 'package main\nimport _ "b.test/gone"\nfunc main() {}\n';
    const folder = temporaryFolder({ "go.mod": goMod, "kv.go": "package kv\n", "cmd/main.go": main });
    await expect(buildIn(folder, written)).rejects.toThrow(message);
  });
});
