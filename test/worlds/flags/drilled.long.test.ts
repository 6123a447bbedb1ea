/*
 * Each flag of `drill` that chooses the runs or sets up the nodes works or is refused on each kind of target.
 */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { $ } from "zx";
import { startCluster } from "../../../chaos/cluster/start-cluster.ts";
import { findEtcd } from "../../../chaos/cluster/stock-etcd.ts";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { scenarioText } from "../../sim/scenario-texts.ts";
import { folderWith } from "../../sim/targets/folder/scripts.ts";
import { expectEffects, type FlagUse, filesNamed, unusedFlagsOf } from "./matrix.ts";

/** A drill in namespaces starts its own command line again, so it needs a process. */
async function command(argv: readonly string[]): Promise<number> {
  const { stdout, stderr, exitCode } = await $({
    nothrow: true,
    quiet: true,
  })`${process.execPath} ${builtProgram} drill ${argv}`;
  process.stdout.write(stdout);
  process.stderr.write(stderr);
  return exitCode ?? expect.unreachable("the drill was killed");
}

async function endpoint(): Promise<string> {
  const cluster = await startCluster({ members: 1 });
  onTestFinished(() => cluster.close());
  return cluster.endpoints.join();
}

const fileWith = (name: string, text: string): string => join(temporaryFolder({ [name]: text }), name);
const urls = "--listen-client-urls http://{client-address} --advertise-client-urls http://{client-address}";
const targets = {
  faultline: async () => "faultline",
  etcd: async () => "etcd",
  store: async () => "redis",
  folder: async () => folderWith({ first_a: "echo 1 >a", singleton_driver_a: "echo 2 >>a", eventually_a: "grep 1 a" }),
  template: async () => `command:${findEtcd()} --data-dir {data-dir} ${urls} --listen-peer-urls http://127.0.0.1:0`,
  nodes: async () => `nodes:${fileWith("nodes.json", JSON.stringify({ nodes: [{ endpoint: await endpoint() }] }))}`,
  endpoints: endpoint,
};
type Kind = keyof typeof targets;

const kinds = Object.keys(targets) as Kind[];
const allBut = (...others: Kind[]): Kind[] => kinds.filter((kind) => !others.includes(kind));
const running: Kind[] = ["nodes", "endpoints"];
const otherPrograms = allBut("faultline", "etcd");
const out = { flag: "--out DIR", in: "report.html", shows: /holds/ };

function commandsOf(): readonly (readonly FlagUse<Kind>[])[] {
  const load =
    "workload: workload({ clients: 2, operationsPerSecond: 30, watchers: 0, operations: { put: 1, get: 1 } })";
  const scenario = fileWith("mine.ts", scenarioText(`cluster: { voters: 1, swarm: false }, ${load}`));
  const from = { flag: `--from ${scenario}`, refusedOn: ["folder"], shows: /mine seed/ } as const;
  return [
    [
      { flag: "--seed 7", in: "plan.json", shows: /"seed": 7/ },
      { flag: "--network netns", refusedOn: running, in: "verdict.json", shows: /--network netns/ },
      { flag: "--file-system posix", refusedOn: running, in: "verdict.json", shows: /--file-system posix/ },
      { flag: "--tls", refusedOn: otherPrograms, in: "verdict.json", shows: /tls/ },
      { flag: "--member-flag=--max-txn-ops=99", refusedOn: otherPrograms, in: "plan.json", shows: /max-txn-ops=99/ },
      { flag: `--release ${findEtcd()}`, refusedOn: allBut("etcd"), in: "verdict.json", shows: /--release/ },
      { flag: "--installed", refusedOn: allBut("store"), shows: /^run +redis/m },
      { flag: "--json", shows: /^\{.*"seed":7/m },
      ...[from, out],
    ],
    [
      { flag: "--seeds 4..5", in: "shard-2-of-2.json", shows: /"seed":5/ },
      { flag: "--shard 2/2", in: "shard-2-of-2.json", shows: /"index":2/ },
      ...[from, out],
    ],
    [
      { flag: "--search-s 1", refusedOn: running, in: "search.json", shows: /"runs"/ },
      // Each job begins one run, which takes longer than the search.
      { flag: "--jobs 2", refusedOn: [...running, "folder"], shows: /^holds +2 runs/m },
      ...[from, { flag: out.flag, shows: /report +\/.*html/ }],
    ],
  ];
}

const probe = { flag: "--probe", shows: /^faults supported with/m };
const dryRun = { flag: "--dry-run", refusedOn: allBut("nodes"), shows: /--seed 7:$.*nothing was changed$/ms };

test("the table has each flag that a target can read", async () => {
  // The campaign reads these without the target.
  const ofCampaign = ["--keep-going", "--no-keep-going", "--excuse", "--accepted", "--shrink-s", "--no-shrink"];
  expect(await unusedFlagsOf(command, [...commandsOf().flat(), probe, dryRun])).toEqual(
    ["--target", ...ofCampaign, "--plan", "--verbose"].sort(),
  );
});

test.for(kinds)("each flag works or is refused on %s", { timeout: 900_000 }, async (kind) => {
  // A drill of endpoints needs an empty cluster each time.
  const tried = async (uses: readonly FlagUse<Kind>[], ...words: string[]) =>
    expectEffects({ command, kind, start: ["--target", await targets[kind](), ...words] }, uses);
  const results: string[] = [];
  for (const uses of commandsOf()) results.push(await tried(uses));
  const [plan] = results.flatMap((folder) => filesNamed("plan.json", folder));
  await tried([{ flag: `--plan ${plan}`, shows: /seed 7/ }, out]);
  await tried([dryRun], "--plan", `${plan}`, "--out", "DIR");
  await tried([probe], "--out", "DIR");
});
