/*
 * A module that asks for a later Go gets it, and the simulator can read the heap and the stacks of that release.
 */
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { buildNativeCommand } from "../../../sim/go/compile/build-command.ts";
import { newestGo } from "../../../sim/go/compile/go/go-releases.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildIn, observer, runBuild } from "./commands.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const main = 'package main\nimport ("runtime"; _ "b.test/b")\nfunc main() { println(runtime.Version()) }\n';

/** Only the vendored dependency has the go line. */
const askingFor = (version: string): string =>
  temporaryFolder({
    "go.mod": "module a.test/a\ngo 1.24\nrequire b.test/b v1.0.0\n",
    "main.go": main,
    "vendor/modules.txt": `# b.test/b v1.0.0\n## explicit; go ${version}\nb.test/b\n`,
    "vendor/b.test/b/b.go": "package b\n",
  });

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("both worlds compile with the release that a module needs", async () => {
    const base = temporaryFolder({ "go.mod": "module a.test/a\ngo 1.27.0\n", "main.go": main.replace(/; _ .*"/, "") });
    expect(runBuild((await buildIn(base)).hash).lines).toEqual([`go${newestGo}`]);
    const { path } = await buildNativeCommand({ name: "a", written: ".", base }, observer);
    expect(execFileSync("sh", ["-c", '"$0" 2>&1', path], { encoding: "utf8" })).toBe(`go${newestGo}\n`);
  });

  test("a dependency that needs a later Go than all of the simulator's is named", async () => {
    await expect(buildIn(askingFor("1.99.0"))).rejects.toMatchObject({
      reason: `b.test/b needs Go 1.99.0, and virtual time has at most Go ${newestGo}`,
      message: expect.stringMatching(/the advice$/),
    });
  });

  test.for([
    ["goroutine-leak", /^leaks: goroutine-leak: main\.hold/],
    ["memory-leak", /^leaks: memory-leak/],
    ["garbage", /^none$/],
  ] as const)("the check of leaks judges a server with %s on the newest release", async ([server, cause]) => {
    const folder = temporaryFolder();
    cpSync(join(import.meta.dirname, "../targets/store/tiny-store"), folder, { recursive: true });
    writeFileSync(join(folder, "go.mod"), `module a.test/tiny\ngo ${newestGo}\n`);
    const subject = subjectOf((await guestOfTarget(join(folder, `tiny.mjs:server=${server}`))) ?? expect.unreachable());
    // The audit of restarts would free what a node has leaked.
    const run = await guestScope.run({ ...subject.planOf(subject.searched, 1), faults: [], audits: [] });
    expect(causeOf(run) ?? "none").toMatch(cause);
    expect(run.untested?.filter(({ name }) => name.startsWith("leaks")) ?? []).toEqual([]);
  });
});
