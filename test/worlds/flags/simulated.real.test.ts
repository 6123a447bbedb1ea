/*
 * Each flag of `sim`, `replay` and `shrink` works or is refused on each kind of target. Each target fails in each run.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { merge } from "../../../reports/cli/index.ts";
import { replay, shrink, sim } from "../../../sim/cli/index.ts";
import { printedBy } from "../../kit/printed.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../../sim/go/go.ts";
import { whyNotNative } from "../../sim/linux/native.ts";
import { failingWithAnswers, scenarioText } from "../../sim/scenario-texts.ts";
import { folderWith } from "../../sim/targets/folder/scripts.ts";
import { expectEffects, type FlagUse, filesNamed, unusedFlagsOf } from "./matrix.ts";

const from = (text: string): string[] => ["--from", join(temporaryFolder({ "mine.ts": text }), "mine.ts")];
const tiny = `${join(import.meta.dirname, "../../sim/targets/store/tiny-store/tiny.mjs")}:server=no-sync`;
/** One power loss in five keeps all unsynced writes of this store, so a run has several. */
const powerLoss = scenarioText(`cluster: { voters: 1 },
  faults: [380, 680, 980].flatMap((ms) => [at(ms).powerLoss("n1"), at(ms + 10).restart("n1")]),
  workload: workload({ clients: 4, operationsPerSecond: 40, watchers: 0, operations: { put: 1 } })`);
const noSpace = failingWithAnswers.replace("requestBytesMax", "quotaBytes");
const emptiedFile = {
  first_a: "echo 1 >file",
  singleton_driver_a: "echo begins; sleep 1; echo 2 >file; echo >>/notes/a; echo 3 >file",
  eventually_a: "test -s file || { echo the file is empty; exit 1; }",
};
const repeatedStart = {
  Procfile: "app: echo >>/notes/starts; sleep 7; echo >file; exec sleep 9999",
  singleton_driver_a: "echo begins; sleep 4",
  eventually_a: "test $(wc -l </notes/starts) = 1 || { echo it has started twice; exit 1; }",
};

/** The cheap kinds come first. */
const targets = {
  core: () => from(failingWithAnswers),
  folder: () => ["--target", folderWith(emptiedFile)],
  services: () => ["--target", folderWith(repeatedStart)],
  wasmStore: () => ["--target", tiny, ...from(powerLoss)],
  nativeStore: () => ["--target", tiny, "--guest", "native", ...from(powerLoss)],
  wasmEtcd: () => ["--target", "etcd@3.7.5", ...from(noSpace)],
  nativeEtcd: () => ["--target", "etcd", ...from(noSpace)],
};
type Kind = keyof typeof targets;
type Commands = readonly (readonly FlagUse<Kind>[])[];

const kinds = Object.keys(targets) as Kind[];
const allBut = (...others: Kind[]): Kind[] => kinds.filter((kind) => !others.includes(kind));
const folders: Kind[] = ["folder", "services"];

const json = { flag: "--json", shows: /^\{.*"seed":\d/m };
const verbose = { flag: "--verbose", shows: /^(?:checked |tried +\d| +\S.* \(commands )/m };
const out = { flag: "--out DIR/out", in: "report.html", shows: /violated/ };
const noShrink = { flag: "--no-shrink", in: "shrunk.json", shows: /^$/ };
const shrinkRuns = { flag: "--shrink-runs 3", in: "shrunk.json", shows: /faultline-plan/ };
const shrinkS = { flag: "--shrink-s 0", in: "shrunk.json", shows: /^$/ };
const withoutInvariants = { flag: "--without-invariants", ignoredOn: allBut("core"), shows: /--without-invariants/ };
const recorded = { flag: "--build recorded", refusedOn: ["core", ...folders], shows: /^violated /m } as const;

const ofSim: Commands = [
  [
    { flag: "--search-runs 3", shows: /^violated 3 runs/m },
    { flag: "--keep-going", shows: /^violated 3 runs/m },
    { flag: "--seed 7", in: "plan.json", shows: /"seed": 7/ },
    { flag: "--file-system posix", refusedOn: ["core"], in: "plan.json", shows: /"fileSystem": "posix"/ },
    {
      flag: "--drills 1",
      refusedOn: ["core"],
      ignoredOn: folders,
      shows: /real processes (?:broke|did not)|not tried on real processes/,
    },
    { flag: "--excuse DIR/excused", in: "cause.json", shows: /faultline-cause/ },
    ...[shrinkRuns, out, json, verbose],
  ],
  [
    { flag: "--search-s 60", shows: /a search of 60 s.*, then up to \d+ s to finish runs/ },
    { flag: "--no-keep-going", shows: /^violated \d+ runs?, 1 failed/m },
    { flag: "--verify", shows: /--verify/ },
    { flag: "--accepted DIR/accepted", shows: /^accept /m },
    { flag: "--known DIR/known", shows: /\/known\/\S+/ },
    ...[noShrink, withoutInvariants, out],
  ],
  [
    { flag: "--exhaustive", refusedOn: allBut(...folders), in: "blob.json", shows: /"config":"[^"]*--exhaustive/ },
    { flag: "--seeds 4..5", in: "blob.json", shows: /"seed":[45]/ },
    { flag: "--shard 2/2", in: "blob.json", shows: /"index":2/ },
    { flag: "--blob DIR/blob.json", in: "blob.json", shows: /faultline-shard/ },

    ...[shrinkS, out],
  ],
];

const ofReplay: Commands = [
  [{ flag: "--verify", in: "verdict.json", shows: /"repeatable"/ }, recorded, withoutInvariants, noShrink, out, json],
  [shrinkRuns, out, verbose],
  [shrinkS, out],
  [{ flag: "--trace", shows: /^(?:start\+)?[\d.]+ ms /m }, out],
  [
    { flag: "--until-ms 0", shows: /^(?!.*\n[1-9][\d.]* ms)/s },
    { flag: "--files DIR/files", refusedOn: ["core"], shows: /^wrote +the files/m },
  ],
];

/** Only `sim` on Faultline's core takes these. */
const ofCore = ["--scope raft", "--depth 1", "--states-max 1", "--budget-s 1"].map((flag) => ({
  flag,
  refusedOn: kinds,
  shows: /^$/,
}));

const debuggingOf = (node: string): readonly FlagUse<Kind>[] => [
  { flag: `--goroutines ${node}`, refusedOn: allBut("wasmStore", "wasmEtcd"), shows: /goroutine \d+/ },
  { flag: `--debug ${node}`, refusedOn: ["core", "wasmStore", "wasmEtcd"], shows: /gdb / },
];

const ofShrink: Commands = [
  [{ flag: "--shrink-runs 1", shows: /after [0-2] tr/ }, recorded, withoutInvariants, json],
  [{ flag: "--shrink-s 1", shows: /^wrote +\S+shrunk\.json after \d+ tr/m }, verbose],
];

test("the tables have each flag whose effect could depend on the kind of target", async () => {
  // --target, --from and --guest choose the kinds. A result must not depend on --jobs, and --points only prints more of it.
  const ofTargets = ["--from", "--guest", "--jobs", "--points", "--target"];
  expect(await unusedFlagsOf(sim, [...ofSim.flat(), ...ofCore])).toEqual(ofTargets);
  // --attach needs --debug, and waits for Ctrl-C.
  expect(await unusedFlagsOf(replay, [...ofReplay.flat(), ...debuggingOf("n1")])).toEqual(["--attach", "--target"]);
  expect(await unusedFlagsOf(shrink, ofShrink.flat())).toEqual(["--target"]);
});

test.for(kinds.slice(0, repetitions({ short: 2, full: kinds.length })))(
  "each flag works or is refused on %s",
  { timeout: buildMsMax },
  async (kind, { skip }) => {
    const reason = whyNotNative() ?? whyNoGo();
    skip(kind !== "core" && reason !== undefined, reason);
    const start = [...targets[kind](), "--jobs", "1"];
    const results: string[] = [];
    for (const uses of ofSim) results.push(await expectEffects({ command: sim, start, kind }, uses));
    await expectEffects({ command: sim, start, kind }, ofCore);
    const plans = results.flatMap((folder) => filesNamed("plan.json", join(folder, "out")));
    const plan = plans.at(-1) ?? expect.unreachable("a failed run has a plan");
    for (const uses of ofReplay) await expectEffects({ command: replay, start: [plan], kind }, uses);
    const node = kind === "folder" ? "test" : kind === "services" ? "app" : "n1";
    const stopped = [plan, "--until-ms", "100", "--out", "DIR"];
    await expectEffects({ command: replay, start: stopped, kind }, debuggingOf(node));
    for (const uses of ofShrink) await expectEffects({ command: shrink, start: [plan], kind }, uses);
  },
);

test("merge refuses the shards of a folder whose driver has read another program", async ({ skip }) => {
  skip(whyNotNative() !== undefined, whyNotNative());
  const files = {
    singleton_driver_a: 'name=app; . "$TEST_DIR/$name"',
    first_a: "echo 1 >file",
    eventually_a: "grep 1 file",
  };
  const [folder, results] = [folderWith(files), temporaryFolder()];
  const target = `${folder}:except=failedWrite+fullDisk+powerLoss`;
  const mergedAfter = async (shard: string, app: string) => {
    writeFileSync(join(folder, "app"), app);
    await printedBy(() => sim(["--target", target, "--jobs", "1", "--shard", shard, "--out", results]));
    return printedBy(() => merge([results, "--out", temporaryFolder()]));
  };
  await mergedAfter("1/2", "echo 2 >>file");
  expect(await mergedAfter("2/2", "echo 2 >>file")).toMatchObject({ code: 0 });
  const refusal = { code: 2, stderr: expect.stringContaining("tested different versions of app") };
  expect(await mergedAfter("2/2", "echo 33 >>file")).toMatchObject(refusal);
});
