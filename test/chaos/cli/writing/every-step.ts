/*
 * Stops each writing command at each of its file steps.
 */
import { join } from "node:path";
import { afterAll, beforeAll, onTestFinished, test } from "vitest";
import type { RealCluster } from "../../../kit/real-members.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";
import { whyNoFuse } from "../../drill/disk/why.ts";
import {
  backingUp,
  converting,
  defragmenting,
  restoring,
  saving,
  startingFirst,
  startSource,
} from "./data-commands.ts";
import { atFileSteps, type FileFault, type WritingCommand } from "./file-steps.ts";
import { reportInputs, reporting, shardOfFailure } from "./report-commands.ts";

let source: RealCluster;

async function stoppedEtcd(): Promise<string> {
  const cluster = await startSource({ etcd: stockEtcd.binary });
  onTestFinished(() => cluster.close());
  await cluster.members[0]?.end("SIGKILL");
  return join(cluster.directory, "m1");
}

const reportOf = (line: string) => () => reporting(reportInputs(), line.split(" "));

const commands: { readonly [name: string]: () => WritingCommand | Promise<WritingCommand> } = {
  restore: () => restoring(source, []),
  "restore --wal-dir": () => restoring(source, ["--wal-dir=log"]),
  convert: async () => converting(await stoppedEtcd(), []),
  "convert --wal-dir": async () => converting(await stoppedEtcd(), ["--wal-dir=log"]),
  backup: () => backingUp(source, ["--backup-wal-dir=log"]),
  defrag: () => defragmenting(source),
  "snapshot save": () => saving(source),
  "first start": startingFirst,
  "inspect --html": () => reportOf(`etcdutl inspect space ${join(source.directory, "snapshot.db")} --html page.html`)(),
  "check --report": reportOf("check run --report run/report.html"),
  report: reportOf("report run"),
  merge: reportOf("merge shards --known known --out shards"),
  shrink: reportOf("shrink run --shrink-s 1"),
  "sim --shard": reportOf(`${shardOfFailure.join(" ")} --out shards`),
};

/** A test starts its command once for each file step, which takes minutes beside other work. */
const patience = { timeout: 900_000 };

/** Each fault has a test file of its own, so that both run at the same time. */
export function testEveryStep(fault: FileFault): void {
  beforeAll(async () => {
    source = await startSource();
  });
  afterAll(() => source.close());
  for (const [name, commandOf] of Object.entries(commands)) {
    test(name, patience, async ({ skip }) => {
      const whyNot = whyNoFuse ?? (name.startsWith("convert") ? whyNoStockEtcd : undefined);
      skip(whyNot !== undefined, whyNot);
      await atFileSteps(fault, await commandOf(), 1);
    });
  }
}
