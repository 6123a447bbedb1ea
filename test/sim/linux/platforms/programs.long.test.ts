/*
 * The examples, servers and runtimes on this computer's processor. Programs take other paths on each one. The emulated
 * machine runs this file too, so each test has one written plan instead of a search.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { parse } from "yaml";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { planFileText } from "../../../../scenarios/plan/plan-format.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { layerOfHost } from "../../../kit/host-images.ts";
import { printedBy } from "../../../kit/printed.ts";
import { whyNoRedis } from "../../../kit/redis.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { runOf, writtenPlanOf } from "../../targets/folder/single-runs.ts";
import { legacyArchive } from "../images/prepared.ts";
import { shortPlan, whyNotNative } from "../native.ts";
import { compileCounters } from "./counters.ts";

const reason = whyNotNative() ?? whyNoRedis();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const examples = join(import.meta.dirname, "../../../../sim/examples");
const afterLastStep = 1_000_000;

/** Runs the plan, and then replays its file with the same digest. Returns the exit code and the report of the replay. */
async function replayed(plan: Plan): Promise<string> {
  const { digest = expect.unreachable("a simulated run has a digest") } = (await runOnGuests(plan)).result;
  const out = temporaryFolder({ "plan.json": planFileText(plan) });
  const words = ["replay", join(out, "plan.json"), "--json", "--verbose", "--out", out];
  const { code, stdout, stderr } = await printedBy(() => run(words));
  expect(stdout, stderr).toContain(`"digest":"${digest}"`);
  return `exit code ${code}\n${stderr}`;
}

test("git loses its history in a power loss", async () => {
  const fault = { by: "powerLoss", node: "test", point: afterLastStep, loss: "data" } as const;
  const report = await replayed(await writtenPlanOf(join(examples, "git"), [fault]));
  expect(report).toMatch(/^exit code 1\n.*git cannot read the history.*because no fsync/s);
});

test("the payment example charges twice, with Python from an image", async () => {
  const python = "/usr/bin/python3";
  const listModules = `import socket, sys, encodings.idna
for it in list(sys.modules.values()): print(getattr(it, "__file__", ""), getattr(it, "__cached__", ""))`;
  const modules = execFileSync(python, ["-ISc", listModules], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  const folder = temporaryFolder({
    "images/python.tar": legacyArchive([layerOfHost([python, ...modules])], ["python:3.11"]),
  });
  cpSync(join(examples, "payment"), folder, { recursive: true });
  const target = join(folder, "compose.json");
  writeFileSync(target, JSON.stringify(parse(readFileSync(join(folder, "compose.yaml"), "utf8"))));
  const { points = [], violations } = await runOf(target);
  expect(violations).toEqual([]);
  const point = 1 + points.filter((it) => it.startsWith("bank ")).findIndex((it) => it.endsWith(" proxy"));
  const report = await replayed(await writtenPlanOf(target, [{ by: "lostReply", node: "bank", point }]));
  expect(report).toMatch(/^exit code 1\n.*the card is charged 2 times for one order/s);
});

test("the store file of Redis loses writes without a sync", async () => {
  const plan = await shortPlan("redis:appendfsync=no", [at(300).powerLoss("n1"), at(350).restart("n1")]);
  expect(await replayed(plan)).toMatch(/^exit code 1\n.*violates (?:linearizable|durable) /s);
});

test("the store file of PostgreSQL holds", async ({ skip }) => {
  skip(!existsSync("/usr/lib/postgresql"), "PostgreSQL is not installed (Debian package postgresql)");
  const plan = await shortPlan("postgres");
  const clients = plan.clients.slice(0, 2).map((it) => ({ ...it, calls: it.calls.slice(0, 10) }));
  expect(await replayed({ ...plan, clients })).toMatch(/^exit code 0\n/);
});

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
