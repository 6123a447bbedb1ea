/*
 * A function of a user's file that never returns is a usage error. The tests shorten the limit.
 */

import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runCheck } from "../../reports/cli/check-command.ts";
import { usersLimits } from "../../reports/host/cpu-limit/users-code.ts";
import { loadScenarioFiles, planOfFile } from "../../reports/load/load.ts";
import { planOf } from "../../sim/scopes/cluster/runner.ts";
import { builtProgram } from "../kit/build.ts";
import { printedBy } from "../kit/printed.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";

const { cpuMs } = usersLimits;
beforeEach(() => void Object.assign(usersLimits, { cpuMs: 300 }));
afterEach(() => void Object.assign(usersLimits, { cpuMs }));

const loop = "for (;;);";
const fileWith = (name: string, text: string): string => join(temporaryFolder({ [name]: text }), name);

function checkWith({ top = "", allows = "", reads = 1 }, ...flags: string[]) {
  const line = (at: number) => ({ client: 0, name: "get", output: 1, call: 2 * at + 2, ret: 2 * at + 3, status: "ok" });
  const calls = [
    { client: 0, name: "set", input: 1, call: 0, ret: 1, status: "ok" },
    ...Array.from({ length: reads }, (_, at) => line(at)),
  ];
  const model = `${top} export default { initial: 0, calls: {
    set: { step: (_, input) => input }, get: { allows(state, _, output) { ${allows} return state === output; } } } };`;
  const history = fileWith("calls.jsonl", calls.map((call) => `${JSON.stringify(call)}\n`).join(""));
  return printedBy(() => runCheck([history, "--model", fileWith("model.mjs", model), ...flags]));
}

test("check names the function of a model that loops, and the model without the loop holds", async () => {
  expect(await checkWith({ allows: loop })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("model.calls.get.allows has not returned within"),
  });
  expect(await checkWith({ top: loop })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("the file has not returned within"),
  });
  expect((await checkWith({})).code).toBe(0);
});

test("the budget of check ends the search with a slow model, which has steps left", async () => {
  const allows = "for (const end = performance.now() + 20; performance.now() < end; );";
  expect(await checkWith({ allows, reads: 10_000 }, "--budget-s", "1")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("their search reached its limit"),
  });
});

test("a scenario whose faults loop is refused with its seed", async () => {
  const planWith = async (body: string) => {
    const text = `import { scenario } from "faultline"; export default scenario({ name: "a", faults() { ${body} return []; } });`;
    const [file] = await loadScenarioFiles([fileWith("a.ts", text)], []);
    return file && planOfFile(file.compiled, 7, planOf);
  };
  await expect(planWith(loop)).rejects.toThrow("seed 7: the file or one of its functions has not returned within");
  expect(await planWith("")).toMatchObject({ seed: 7 });
});

test.for([
  ["the file has not returned", { top: loop, start: "" }],
  ["it has not returned", { top: "", start: loop }],
] as const)("a store file that loops before its first run is refused: %s", ([message, { top, start }]) => {
  const text = `import { store } from "faultline"; ${top}
    export default store({ nodes: 1, ports: ["http"], promises: ["durable"], start() { ${start} return ["true"]; },
      connect: () => 0, read: () => null, write() {} });`;
  // The evaluation replaces the globals of its thread.
  const moduleOf = (path: string): string => JSON.stringify(join(dirname(builtProgram), path));
  const script = `require(${moduleOf("reports/host/cpu-limit/users-code.js")}).usersLimits.cpuMs = 300;
    import(${moduleOf("sim/targets/store/store-target.js")}).then((it) => it.storeTargetOf(process.argv[1]));`;
  const { stderr } = spawnSync(process.execPath, ["-e", script, fileWith("kv.ts", text)], { encoding: "utf8" });
  expect(stderr).toMatch(new RegExp(`UsageError: .*${message}`));
});
