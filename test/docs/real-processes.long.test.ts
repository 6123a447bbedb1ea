/*
 * Runs the first examples of the pages about drills, etcd and Faultline's member. test/chaos/package runs that of a cluster in a test.
 */
import { execFileSync } from "node:child_process";
import { test } from "vitest";
import { stockEtcd, whyNoStockEtcd } from "../chaos/cluster/stock-etcd.ts";
import { expectFirstExampleToWork, expectToWork, firstExampleOf } from "../kit/readme-commands.ts";
import { whyNotNative } from "../sim/linux/native.ts";

const ofMember = ["One member", "Backup and restore", "Monitoring", "API v2"];

test.for(ofMember)("the first example of %s in member.md works", (heading) => {
  // The member of the test listens on a free port, and curl reads no variable for it.
  const { commands } = firstExampleOf("member.md", heading);
  return expectToWork(
    commands.map((it) => ({ ...it, text: it.text.replace("http://localhost:2379", "$ETCDCTL_ENDPOINTS") })),
  );
});

test.for(["drills.md", "member-recovery.md"])("the first example of %s works", (page) =>
  expectFirstExampleToWork(page),
);

test("the first example of runbooks works", () => expectFirstExampleToWork("member-recovery.md", "Runbooks"));

test("the first example of your-nodes.md works", () => {
  // A probe contacts no node. Even if it did, it must not reach other machines.
  const { commands, files } = firstExampleOf("your-nodes.md");
  const onLoopback = Object.entries(files).map(([path, text]) => [path, text.replaceAll("10.0.0.", "127.0.0.")]);
  return expectToWork(commands, {}, Object.fromEntries(onLoopback));
});

test("the first example of testing-etcd.md works", ({ skip }) => {
  const whyNot = whyNoStockEtcd ?? whyNotNative();
  skip(whyNot !== undefined, whyNot);
  const version = execFileSync(stockEtcd.binary, ["--version"], { encoding: "utf8" });
  skip(!version.includes("3.4.23"), "the example shows a bug of etcd 3.4.23, but another release is installed");
  return expectFirstExampleToWork("testing-etcd.md");
});
