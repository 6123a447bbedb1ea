/*
 * A kept plan finds its bug after an edit of the program: in `replay`, with `--known`, and in the manual's test for vitest.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { toHold } from "../../../check.ts";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { presentMachine } from "../../../scenarios/plan/machine-label.ts";
import { planFileText, type StoredPlan } from "../../../scenarios/plan/plan-format.ts";
import { replayKnown, replayPlan } from "../../../sim.ts";
import { examples } from "../../chaos/package/examples.ts";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";
import { quietPlan } from "../scopes/cluster/quiet-plan.ts";

expect.extend({ toHold });

/** @param saving the statement that decides when the server saves its keys */
const serverWith = (saving: string): string => `import * as fs from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
const [directory, host, port] = process.argv.slice(2);
const keys = fs.existsSync(directory + "/keys") ? JSON.parse(fs.readFileSync(directory + "/keys", "utf8")) : {};
function save() {
  fs.writeFileSync(directory + "/new", JSON.stringify(keys));
  fs.renameSync(directory + "/new", directory + "/keys");
}
let afterWrite = () => {};
${saving}
createServer(async (request, response) => {
  if (request.method === "PUT") (keys[request.url] = await text(request)), afterWrite();
  response.end(JSON.stringify(keys[request.url] ?? null));
}).listen(Number(port), host);`;

const servers = {
  broken: serverWith("setInterval(save, 10_000);"),
  // A save now comes between the write and the kill of the plan.
  edited: serverWith("setInterval(save, 375);"),
  repaired: serverWith("afterWrite = save;"),
};

const storeFile = `import { store } from "faultline";
export default store({
  inProcess: true, nodes: 1, ports: ["http"], promises: ["linearizable-writes", "linearizable-reads", "durable"],
  start: (node) => ["node", import.meta.dirname + "/server.mjs", node.directory, node.host, node.ports.http],
  connect: ({ host, ports }) => "http://" + host + ":" + ports.http + "/",
  read: async (url, key) => (await fetch(url + key)).json(),
  write: async (url, key, value) => (await fetch(url + key, { method: "PUT", body: value })).text(),
});`;

const scenarioFile = `import { at, scenario, workload } from "faultline";
export default scenario({ name: "kill", durationMs: 800, faults: [at(600).kill("n1"), at(700).restart("n1")],
  workload: workload({ clients: 1, keys: 1, operationsPerSecond: 10, operations: { put: 1, get: 1 } }) });`;

/** It names its target by a relative path, so all projects share it. */
let foundPlan: string | undefined;

/** A project whose directory `known` has a plan with one write shortly before a kill. */
function project() {
  const cwd = temporaryFolder({ "server.mjs": servers.broken, "kv.ts": storeFile, "kill.ts": scenarioFile });
  const faultline = (words: string) =>
    spawnSync(process.execPath, [builtProgram, ...words.split(" ")], { cwd, encoding: "utf8" });
  const sim = `sim --target ${join(cwd, "kv.ts")} --jobs 1 --no-shrink --drills 0`;
  foundPlan ??= readFileSync(
    join(cwd, JSON.parse(faultline(`${sim} --from kill.ts --json`).stdout).run, "plan.json"),
    "utf8",
  );
  const { digest: _, ...plan }: StoredPlan = JSON.parse(foundPlan);
  const calls = [{ id: 1, atMs: 400, operation: { op: "put", key: "k00", value: "v1" } as const }];
  const clients = plan.clients.slice(0, 1).map((client) => ({ ...client, calls }));
  mkdirSync(join(cwd, "known/lost"), { recursive: true });
  writeFileSync(join(cwd, "known/lost/plan.json"), JSON.stringify({ ...plan, clients }));
  const use = (server: keyof typeof servers): void => writeFileSync(join(cwd, "server.mjs"), servers[server]);
  return { cwd, faultline, sim, use };
}

test("the commands find the bug after an edit, and count the schedules after the repair", () => {
  const { faultline, sim, use } = project();
  const traced = faultline("replay known/lost --trace");
  expect([traced.status, traced.stdout]).toEqual([1, expect.stringContaining("PUT /k00")]);
  expect(traced.stdout).toMatch(/^failure +an acknowledged write was lost/m);
  expect(traced.stdout).not.toContain("schedules");
  expect([500, 9_000].map((ms) => faultline(`replay known/lost --until-ms ${ms}`).status)).toEqual([0, 1]);

  use("repaired");
  expect(faultline("replay known/lost")).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(
      /^(?!.*simulated machine \d).*tried +33 schedules of the plan, and none of them fails/s,
    ),
  });
  expect(faultline(`${sim} --from kill.ts --known known`)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("tried    lost: 33 schedules of the plan, and none of them fails"),
  });

  use("edited");
  const further = faultline("replay known/lost");
  expect([further.status, further.stdout]).toEqual([
    1,
    expect.stringMatching(/schedules of the plan, and the last one fails/),
  ]);
  const [, repeat = ""] = /^repeat +.*faultline (replay .*)/m.exec(further.stdout) ?? [];
  expect(faultline(repeat)).toMatchObject({ status: 1, stdout: expect.not.stringContaining("schedules") });
  const known = faultline(`${sim} --search-s 0 --known known --json`);
  expect(JSON.parse(known.stdout.split("\n")[0] ?? "")).toMatchObject({ known: "lost", verdict: "violated" });
});

test("a plan of another machine finds its bug, and says where it was recorded only if it holds", async () => {
  const { cwd, faultline, sim, use } = project();
  const [path, target] = [join(cwd, "known/lost/plan.json"), join(cwd, "kv.ts")];
  const note = `the plan was recorded on simulated machine 5, and this is machine ${presentMachine}`;
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), machine: 5 }));
  const failed = faultline("replay known/lost --json");
  expect(failed).toMatchObject({ status: 1, stdout: expect.not.stringContaining(note) });
  expect(readPlanFile(join(cwd, JSON.parse(failed.stdout).run))).not.toHaveProperty("otherMachine");

  use("repaired");
  const held = faultline("replay known/lost --json");
  expect(held).toMatchObject({ status: 0, stderr: expect.stringContaining(`note     ${note}`) });
  expect(JSON.parse(held.stdout)).toMatchObject({ verdict: "holds", recordedOnMachine: 5 });
  expect(faultline(`${sim} --from kill.ts --known known`).stdout).toContain(`note     lost: ${note}`);
  expect(faultline("shrink known/lost/plan.json")).toMatchObject({ status: 2, stderr: expect.stringContaining(note) });
  expect(await replayPlan(path, { target, out: join(cwd, "out") })).toMatchObject({ recordedOnMachine: 5 });
});

test("the manual's test fails after the edit, and passes after the repair", async () => {
  const { cwd, use } = project();
  const { code } = examples.find((it) => it.code.includes("replayKnown(")) ?? expect.unreachable("the manual has it");
  writeFileSync(join(cwd, "known.test.ts"), code);
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(root, join(cwd, "node_modules/faultline"));
  symlinkSync(join(root, "node_modules/vitest"), join(cwd, "node_modules/vitest"));
  // vitest would transform a linked package as if it were a part of the project.
  writeFileSync(
    join(cwd, "vitest.config.mjs"),
    "export default { test: { server: { deps: { external: [/\\.js$/] } } } };",
  );
  const vitest = () =>
    spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run"], { cwd, encoding: "utf8" });
  use("edited");
  expect(vitest()).toMatchObject({ status: 1, stderr: expect.stringContaining("an acknowledged write was lost") });
  use("repaired");
  expect(vitest()).toMatchObject({ status: 0 });
  const run = await replayPlan(join(cwd, "known/lost"), { target: join(cwd, "kv.ts"), out: join(cwd, "out") });
  expect(run).toHold();
  expect(run).toMatchObject({ schedules: 33, report: undefined, history: expect.arrayContaining([expect.anything()]) });
});

test("the replay of a known failure also tries its original plan", () => {
  const { cwd, faultline } = project();
  const file = join(cwd, "known/lost/plan.json");
  const original = readFileSync(file, "utf8");
  writeFileSync(join(cwd, "known/lost/original-ab.json"), original);
  const harmless = { ...JSON.parse(original), faults: [] };
  writeFileSync(file, JSON.stringify(harmless));
  expect(faultline("replay known/lost")).toMatchObject({ status: 1, stdout: expect.stringContaining("original-ab") });
});

test("an original plan decides for a shrunk one only on the same target, and replayKnown runs it once", async () => {
  const { cwd, use } = project();
  use("repaired");
  const [known, out] = [join(cwd, "known"), join(cwd, "out")];
  const [shrunk, original] = [join(known, "lost/plan.json"), join(known, "lost/original-ab.json")];
  const whole = readFileSync(shrunk, "utf8");
  writeFileSync(shrunk, JSON.stringify({ ...JSON.parse(whole), faults: [], checks: ["watch"], requires: ["watch"] }));
  const verdicts = async () => (await replayKnown(known, { out })).map(({ plan, verdict }) => [plan, verdict]);

  writeFileSync(original, whole);
  expect(await verdicts()).toEqual([[original, "holds"]]);

  writeFileSync(original, planFileText({ ...quietPlan([]), checks: [], requires: [] }));
  expect(await verdicts()).toEqual([
    [shrunk, "unknown"],
    [original, "holds"],
  ]);
});

test("a replay without a plan is an error, and no test that passes", async () => {
  await expect(replayKnown(temporaryFolder())).rejects.toThrow("has no known failure");
  await expect(replayPlan(join(temporaryFolder(), "none.json"))).rejects.toThrow("none.json does not exist");
  await expect(replayPlan("plan.json", { target: "" })).rejects.toThrow("options.target");
});
