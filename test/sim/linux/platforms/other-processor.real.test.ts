/*
 * Plans, compose files and programs that were made for the other processor.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { readPlanFile } from "../../../../reports/files/plan-file.ts";
import { folderIn } from "../../../../scenarios/plan/plan.ts";
import { toStored } from "../../../../scenarios/plan/plan-format.ts";
import { processor } from "../../../../sim/linux/processor/current.ts";
import { otherArchitectureOf } from "../../../../sim/targets/other-system.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { faultlineIn } from "../../targets/folder/crash.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { writtenPlanOf } from "../../targets/folder/single-runs.ts";
import { whyNotNative } from "../native.ts";
import { otherProcessor } from "./processors.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const [own, other] = [processor.names, otherProcessor.names];
const change = `the plan ran on ${other.text}, and this computer is ${own.text}`;
const commands = { first_file: "echo a >a", singleton_driver_write: "echo b >b", eventually_kept: "grep -qx a a" };
const faultline = (...words: string[]) => printedBy(() => run(words));

/** A known failure whose programs, images and digest all differ from the present ones. */
async function foreignPlan() {
  const target = folderWith(commands);
  const plan = await writtenPlanOf(target, [{ by: "kill", node: "test", point: 1 }]);
  expect(folderIn(plan).folder.native?.architecture).toBe(own.text);
  const native = { ...folderIn(plan).folder.native, architecture: other.text };
  const recorded = { digest: "0", projectFiles: [{ name: "/usr/bin/dash", hash: "0" }] };
  const text = JSON.stringify({ ...toStored(plan), ...recorded, folder: { target, hash: "0", images: {}, native } });
  const known = temporaryFolder({ "bug/plan.json": text });
  return { target, known, path: join(known, "bug/plan.json") };
}

test("a plan of a release without the field has run on x86-64", () => {
  const { plan } = readPlanFile(join(import.meta.dirname, "../released/plans/4/checks-kill.json"));
  expect(otherArchitectureOf(plan) ?? own.text).toBe("x86-64");
});

test("a replay names the processor as the only reason for another digest", async () => {
  const { code, ...printed } = await faultline("replay", (await foreignPlan()).path);
  const stderr = printed.stderr + printed.stdout;
  expect(code).toBe(0);
  expect(stderr).toContain(`a run that holds confirms no fix; replay it on ${other.text}`);
  expect(stderr).toMatch(new RegExp(`has digest 0, this one \\w+: ${change};`));
  expect(stderr).not.toMatch(/changed|dash/);
});

test.for([
  [["shrink"], `does not fail: ${change}`],
  [["replay", "--build", "recorded"], `--build recorded: ${change}`],
] as const)("%j refuses the plan with that reason", async ([words, message]) => {
  const printed = await faultline(...words, (await foreignPlan()).path);
  expect(printed).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

test("the result of a search warns of a known failure that holds here", async () => {
  const { target, known } = await foreignPlan();
  const flags = ["--known", known, "--seeds", "1", "--jobs", "1", "--out", temporaryFolder()];
  expect((await faultline("sim", "--target", target, ...flags)).stdout).toMatch(
    new RegExp(`untested .*bug.*${change}`),
  );
});

test("a compose file cannot ask for the other platform", async () => {
  const services = { db: { image: "app:1", platform: `linux/${other.image}` } };
  const target = folderWith({ ...commands, "compose.json": JSON.stringify({ services }) });
  await expect(writtenPlanOf(target)).rejects.toThrow(`remove the key, and use an image for linux/${own.image}`);
});

test("a command for the other processor gets no verdict", async () => {
  const [target, program] = [folderWith(commands), readFileSync("/bin/true")];
  program.writeUInt16LE(other.elf, 18);
  writeFileSync(join(target, "singleton_driver_write"), program);
  const printed = await faultline("sim", "--target", target, "--jobs", "1", "--out", temporaryFolder());
  expect(printed.stdout).toMatch(new RegExp(`^ +.* no program for Linux on ${own.text}; build it for`, "m"));
});

test.for(["crash", "test"])("faultline %s names the processor for a program of the other one", (command) => {
  const [project, program] = [temporaryFolder({ Procfile: "idle: sleep 1000\n" }), readFileSync("/bin/true")];
  program.writeUInt16LE(other.elf, 18);
  writeFileSync(join(project, "tool"), program, { mode: 0o755 });
  const { status, text } = faultlineIn(project, [command, "--jobs", "1", "--", "./tool"]);
  expect([status, text]).toEqual([2, expect.stringContaining(`no program for Linux on ${own.text}. Build or install`)]);
});
