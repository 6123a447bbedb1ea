/*
 * Servers in Node, Go and Java on this computer's processor. The emulated machine runs this file too, so each test has
 * one written plan instead of a search.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { writtenPlanOf } from "../../targets/folder/single-runs.ts";
import { whyNotNative } from "../native.ts";
import { compileCounters } from "./counters.ts";
import { replayed } from "./replayed.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

/** Its server must count two requests. */
const counterFolder = (command: string): string =>
  folderWith({
    Procfile: `counter: exec ${command}\n`,
    singleton_driver_count: `#!/bin/bash
      ask() { { printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3 && tail -n 1 <&3; } 3<>/dev/tcp/counter/8000; }
      { ask && ask; } >/notes/counts`,
    eventually_counted: "grep -x 01 /notes/counts",
  });

const pause = { by: "pause", node: "counter", point: 1, forMs: 1_000 } as const;

test("a server in Node answers", async () => {
  const source = "let count = 0; http.createServer((_, reply) => reply.end(String(count++))).listen(8000)";
  const plan = await writtenPlanOf(counterFolder(`${process.execPath} -e '${source}'`), [pause]);
  expect(await replayed(plan)).toMatch(/^exit code 0\n/);
});

test.for([
  ["Go", '"$TEST_DIR/helper_built/counter"'],
  ["Java", 'java -cp "$TEST_DIR/helper_built" Counter'],
] as const)("a server in %s answers", async ([, command], { skip }) => {
  const compiled = process.env["FAULTLINE_COUNTERS"];
  const lacksCompiler = compiled === undefined && !["go", "javac"].every((name) => programNamed(name));
  skip(lacksCompiler, "Go or a JDK is not installed (Debian packages golang-go and default-jdk-headless)");
  const folder = counterFolder(command);
  cpSync(compiled ?? compileCounters(temporaryFolder()), join(folder, "helper_built"), { recursive: true });
  expect(await replayed(await writtenPlanOf(folder, [pause]))).toMatch(/^exit code 0\n/);
});
