/*
 * Runs the commands of each manifest as its scheduler would, for two of its shards and with few seeds.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { whyNoNativeGuests } from "../../../sim/linux/support.ts";
import { builtProgram } from "../../kit/build.ts";
import { whyNoImages, writeBusyBoxImage } from "../../kit/images.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { buildMsMax, whyNoGo } from "../go/go.ts";
import { failingScenario, scenarioText } from "../scenario-texts.ts";
import { folderManifests, goManifests, manifests } from "./manifests.ts";

function newMachine(): string {
  const folder = temporaryFolder({
    "package.json": "{}",
    "fails.ts": failingScenario,
    "holds.ts": scenarioText(),
    "node_modules/.bin/faultline": `#!/bin/sh\nexec "${process.execPath}" "${builtProgram}" "$@"\n`,
  });
  chmodSync(join(folder, "node_modules/.bin/faultline"), 0o755);
  return folder;
}

function hasStoredFailure(folder: string): boolean {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return [/\bknown\/.*found-\w+\.json$/, /\/shard-\d+-of-\d+\.json$/].every((file) =>
    paths.some((it) => file.test(it)),
  );
}

/** @param isKilled the job's process group gets SIGKILL when it has stored a failure */
async function job(cwd: string, command: string, variables: NodeJS.ProcessEnv, isKilled = false) {
  const env = {
    ...variables,
    PATH: `${cwd}/node_modules/.bin:${process.env["PATH"]}`,
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
  const child = spawn("sh", ["-c", `exec 2>&1; ${command}`], { cwd, env, detached: true });
  let output = "";
  let isOver = false;
  const kill = (): void => {
    if (!isOver && child.pid !== undefined) isOver = process.kill(-child.pid, "SIGKILL");
  };
  // After a timeout, the job would go on with its ten thousand seeds.
  onTestFinished(kill);
  child.stdout.on("data", (text: Buffer) => {
    output += text;
  });
  const closed = once(child, "close");
  if (isKilled) {
    await waitUntil(
      () => hasStoredFailure(cwd),
      () => `a stored failure, after:\n${output}`,
    );
    kill();
  }
  const [code] = await closed;
  isOver = true;
  return { code, output };
}

test.each(manifests)(
  "$name names a killed shard, keeps its failure, and runs that first next time",
  async (manifest) => {
    const { carried, variables, shards } = manifest;
    const merging = newMachine();
    const machine = (): string => (carried === undefined ? merging : newMachine());
    const [killed, next] = [machine(), machine()];
    const shard = (cwd: string, index: number, own: NodeJS.ProcessEnv, isKilled = false) =>
      job(cwd, manifest.shardCommand, { ...variables, ...manifest.variablesOfShard(index), ...own }, isKilled);
    const few = { SEEDS: String(shards), SEARCH_S: "1", SCENARIOS: "--from holds.ts" };

    expect(await shard(killed, 1, { SCENARIOS: "--from fails.ts" }, true)).toMatchObject({
      code: null,
    });
    if (carried !== undefined)
      cpSync(join(killed, carried.upload), join(merging, carried.download), { recursive: true });
    const merged = await job(merging, manifest.mergeCommand, variables);
    expect(merged.output).toMatch(/known\/mine\S+ \(new\)/);
    expect(merged.output).toMatch(/shard-2-of-\d+\.json is unfinished: it counts as missing.*^violated/ms);
    expect(merged.code).toBe(1);

    if (carried !== undefined) cpSync(join(merging, carried.save), join(next, carried.restore), { recursive: true });
    const again = await shard(next, 0, { ...few, CAMPAIGN: "second" });
    expect(again).toMatchObject({ code: 1, output: expect.stringMatching(/the kept plan mine.* runs, 1 failed/s) });
  },
);

test.skipIf(whyNoGo()).each(goManifests)(
  "$name compiles a Go server once, and its shards need no Go",
  { timeout: buildMsMax },
  async (manifest) => {
    const [checkout, example] = [newMachine(), join(import.meta.dirname, "../targets/store/tiny-store")];
    cpSync(example, checkout, { recursive: true });
    cpSync(join(example, "tiny.mjs"), join(checkout, "kv.ts"));
    const ofGo = Object.entries(process.env).filter(([name]) => /^(?:GO|HOME$|XDG_)/.test(name));
    const variables = { ...Object.fromEntries(ofGo), ...manifest.variables, SEARCH_S: "2" };

    const compiled = await job(checkout, manifest.compileCommand, variables);
    expect(compiled).toMatchObject({ code: 0, output: expect.stringContaining("compiling tiny") });

    writeFileSync(join(checkout, "node_modules/.bin/go"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
    const shard = await job(checkout, manifest.shardCommand, { ...variables, ...manifest.variablesOfShard(0) });
    expect(shard).toMatchObject({ code: 0, output: expect.not.stringContaining("compiling") });

    const merged = await job(checkout, manifest.mergeCommand, variables);
    expect(merged.output).toMatch(
      /shards 2 to \d+ of \d+ are missing\nreport [^\n]*\nunknown +\d+ runs? of 1 shard$/ms,
    );
  },
);

const composeText = JSON.stringify({
  name: "test",
  services: {
    app: {
      image: "app:1",
      command: ["sleep", "9999999"],
      working_dir: "/home/app",
      volumes: [{ type: "bind", source: "./commands", target: "/opt/antithesis/test/v1/save" }],
    },
  },
});

/** Stands for Docker. It saves the layout at $LAYOUT, which only the job with the images has. */
const docker = `case "$*" in
  "compose pull"* | "compose build") ;;
  *"config --images") echo app:1 ;;
  *"-o compose.json") cp compose.yaml compose.json ;;
  compose*config*) echo '${composeText}' ;;
  "save -o "*" app:1") tar -C "$LAYOUT" -cf "$3" . ;;
  *) exit 1 ;;
esac`;

/** A kill of its driver can leave an empty file. */
function newCheckout(hasCompose: boolean): string {
  const [machine, commands] = [newMachine(), hasCompose ? "test/commands" : "test"];
  mkdirSync(join(machine, commands), { recursive: true });
  const scripts = {
    "node_modules/.bin/docker": docker,
    [`${commands}/first_create`]: "echo old >state; sync",
    [`${commands}/singleton_driver_save`]: "echo new >state; echo newer >state",
    [`${commands}/eventually_whole`]: "[ -s state ] || { echo the state is empty; exit 1; }",
  };
  for (const [path, text] of Object.entries(scripts))
    writeFileSync(join(machine, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  if (hasCompose) writeFileSync(join(machine, "test/compose.yaml"), composeText);
  return machine;
}

test.skipIf(whyNoNativeGuests() ?? whyNoImages()).each(folderManifests)(
  "$name merges two shards of a folder, keeps their failure, and runs that first next time",
  async (manifest) => {
    const { carried, variables, images } = manifest;
    const checkout = (): string => newCheckout(images !== undefined);
    const [saving, merging] = [checkout(), checkout()];
    const carry = (from: string, to: string): void => cpSync(from, to, { recursive: true });
    if (images !== undefined) {
      const LAYOUT = join(saving, "layout");
      writeBusyBoxImage(LAYOUT, "app:1");
      expect(await job(saving, `set -e; ${images.command}`, { ...variables, LAYOUT })).toEqual({ code: 0, output: "" });
    }
    const shard = async (index: number, isNext = false) => {
      const cwd = carried === undefined ? merging : checkout();
      for (const path of images?.paths.map((it) => it.replace(/^[^/]+/, "test")) ?? [])
        carry(join(saving, path), join(cwd, path));
      if (carried && isNext) carry(join(merging, carried.save), join(cwd, carried.restore));
      const two = { TOTAL: "2", CI_NODE_TOTAL: "2", JOB_COMPLETIONS: "2", HOME: temporaryFolder() };
      const command = `${manifest.shardCommand} --search-runs 12 --no-shrink --jobs 1`;
      const result = await job(cwd, command, { ...variables, ...manifest.variablesOfShard(index), ...two });
      expect(result.code, result.output).toBeLessThan(2);
      if (carried) carry(join(cwd, carried.upload), join(merging, carried.download));
      return result;
    };
    for (const index of [0, 1]) await shard(index);

    const merged = await job(merging, manifest.mergeCommand, variables);
    expect(merged.output).toMatch(/the state is empty.*known\/\S+ \(new\).*^violated .* of 2 shards/ms);
    expect(merged.code).toBe(1);
    expect(await shard(0, true)).toMatchObject({
      code: 1,
      output: expect.stringMatching(/the kept plan \S*command-failed/),
    });
  },
);
