/*
 * Procedures that change the release or the members of a cluster of stock etcd, and the notes that the drill writes about them.
 */

import { spawnSync } from "node:child_process";
import { beforeEach, expect, test } from "vitest";
import { compareReleases } from "../../../../../scenarios/verdict/signature/etcd-bugs.ts";
import { buildNativeEtcd } from "../../../../../sim/go/compile/build-etcd.ts";
import { etcdSourceOf } from "../../../../../sim/go/compile/sources/etcd-source.ts";
import { stockEtcd, whyNoStockEtcd } from "../../../cluster/stock-etcd.ts";
import { drill, eachOutage, names, rollingRestart } from "./procedure-drill.ts";

const compileMsMax = 900_000;

beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

/** Debian has etcd 3.4 or 3.5, and etcd supports no upgrade that skips a minor release. */
const next = "3.5.37";

test("an upgrade to the next release holds", { timeout: compileMsMax }, async ({ skip }) => {
  const installed = /[\d.]+/.exec(spawnSync(stockEtcd.binary, ["--version"], { encoding: "utf8" }).stdout)?.[0] ?? "";
  skip(
    !/^3\.[45]\./.test(installed) || compareReleases(installed, next) >= 0,
    `etcd ${installed} has no upgrade to ${next}`,
  );
  skip(process.env["CI"] !== "true" && spawnSync("go", ["version"]).status !== 0, "Go is not installed");
  const quiet = { signal: AbortSignal.timeout(compileMsMax), onNote: () => undefined, onProgress: () => undefined };
  const { path } = await buildNativeEtcd(etcdSourceOf(`v${next}`), quiet);
  const { code, stderr, run, failed, outages } = await (await drill(`export BINARY=${path}; ${rollingRestart}`)).ended;
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toEqual(expect.arrayContaining(eachOutage));
  for (const name of names)
    expect(run.cluster?.notes).toContainEqual(expect.stringMatching(`^${name} had version .*, and now has ${next}$`));
});

test("a replacement through a learner holds, as do a compaction and a defragmentation; a further member is named", async () => {
  const { ended } = await drill(`
    node stop n3; ctl member remove $(id $peer_n3); mv n3 n3.old
    ctl member add n3 --learner --peer-urls $peer_n3
    node start n3 --initial-cluster-state existing; sleep 2
    ctl member promote $(id $peer_n3); node wait n3; sleep 2
    ctl compact $(ctl get none -w fields | awk '/"Revision"/ { print $3 }'); ctl defrag --cluster
    ctl member add n4 --learner --peer-urls $peer_n4`);
  const { code, stderr, run, failed, outages } = await ended;
  expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  expect(outages).toContain("outage n3");
  expect(run.cluster?.notes.slice(1)).toEqual([
    expect.stringMatching(/^n3 was replaced/),
    expect.stringMatching(/^the drill has not checked the learner \w+ \(peer /),
  ]);
});
