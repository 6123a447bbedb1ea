/*
 * How plans and shards name the store that they have tested.
 */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { chooseCampaign } from "../../../../chaos/cli/drill/choose-campaign.ts";
import { capabilitiesFrom } from "../../../../chaos/drill/machine/abilities.ts";
import { parseTarget } from "../../../../chaos/targets/parse-target.ts";
import { readPlanFile } from "../../../../reports/files/plan-file.ts";
import { compileStore, plannedTargetOf } from "../../../../reports/load/compile-store.ts";
import { toStored } from "../../../../scenarios/plan/plan-format.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { quietPlan } from "../../../sim/scopes/cluster/quiet-plan.ts";

const files = { "kv.ts": 'export { default } from "./base.ts";', "base.ts": "export default 1;", "server.sh": "serve" };

async function configOf(changed: Partial<typeof files>): Promise<string | undefined> {
  const folder = temporaryFolder({ ...files, ...changed });
  const own = parseTarget("faultline");
  if ("problem" in own) return expect.unreachable(own.problem);
  const target = { ...own, programFiles: () => [join(folder, "server.sh")] };
  const storeFiles = (await compileStore(join(folder, "kv.ts"))).files;
  const flags = { searchS: 1, shard: "1/2", network: "proxy", out: folder };
  const campaign = await chooseCampaign({
    argv: [],
    names: [],
    flags,
    seeds: { seed: 1 },
    target,
    plan: undefined,
    storeFiles,
  });
  const machine = { network: "proxy", capabilities: capabilitiesFrom(() => ({ how: "a test" })) } as const;
  return (await campaign.orderOf({ target, machine, out: folder, signal: new AbortController().signal })).shard?.config;
}

test("the shards of a drill differ after an edit of the store file, its imports or its server, but not by their folder", async () => {
  const edits = [{}, {}, { "kv.ts": `${files["kv.ts"]} 2;` }, { "base.ts": "export default 2;" }, { "server.sh": "" }];
  const [first, again, ...edited] = await Promise.all(edits.map(configOf));
  expect(again).toBe(first);
  expect(new Set([first, ...edited]).size).toBe(4);
});

test("a plan finds its store file after the project has moved, from any working directory, and an old plan keeps its path", () => {
  const before = process.cwd();
  onTestFinished(() => process.chdir(before));
  const root = temporaryFolder({ "old/stores/kv.ts": "", "old/known/a/plan.json": "", "elsewhere/x": "" });
  const write = (project: string, target: string): void => {
    const plan = { ...toStored(quietPlan([])), builds: [], store: { target, hash: "0123456789abcdef" } };
    writeFileSync(join(root, project, "known/a/plan.json"), JSON.stringify(plan));
  };
  const readFrom = (folder: string) => {
    process.chdir(join(root, folder));
    return toStored(readPlanFile(join(root, "new/known/a")).plan);
  };
  process.chdir(join(root, "old"));
  write("old", plannedTargetOf(`${join(root, "old/stores/kv.ts")}:mode=a`));
  renameSync(join(root, "old"), join(root, "new"));
  expect(["new", "new/stores", "elsewhere"].map(readFrom)).toMatchObject(
    ["./stores/kv.ts:mode=a", "./kv.ts:mode=a", "../new/stores/kv.ts:mode=a"].map((target) => ({ store: { target } })),
  );
  write("new", "/gone/kv.ts");
  expect(readFrom("new")).toMatchObject({ store: { target: "/gone/kv.ts" } });
});
