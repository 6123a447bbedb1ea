/*
 * The examples and Debian's servers on this computer's processor. Programs take other paths on each one. The emulated
 * machine runs this file too, so each test has one written plan instead of a search.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { parse } from "yaml";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { layerOfHost } from "../../../kit/host-images.ts";
import { whyNoRedis } from "../../../kit/redis.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { runOf, writtenPlanOf } from "../../targets/folder/single-runs.ts";
import { legacyArchive } from "../images/prepared.ts";
import { shortPlan, whyNotNative } from "../native.ts";
import { replayed } from "./replayed.ts";

const reason = whyNotNative() ?? whyNoRedis();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const examples = join(import.meta.dirname, "../../../../sim/examples");
const afterLastStep = 1_000_000;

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
