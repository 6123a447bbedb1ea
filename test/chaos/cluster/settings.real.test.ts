import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { StockEtcd } from "../../../chaos/cluster/member-program.ts";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { settingsOf } from "../../../chaos/cluster/settings.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";
import { memberFlag } from "../../../scenarios/plan/plan-shape.ts";

const directory = mkdtempSync(join(tmpdir(), "faultline-settings-"));
afterAll(() => rmSync(directory, { recursive: true }));

/** A program that answers like a release of etcd with these flags. */
function releaseWith(name: string, flags: readonly string[]): StockEtcd {
  const binary = join(directory, name);
  const known = ["pre-vote", ...flags].map((flag) => `--${flag}=*`).join("|");
  writeFileSync(
    binary,
    `#!/bin/sh\ncase $1 in ${known}) ;; *) echo "flag provided but not defined" >&2; exit 2 ;; esac\n`,
  );
  chmodSync(binary, 0o755);
  return etcdAt(binary);
}
const old = releaseWith("old", ["experimental-corrupt-check-time", "experimental-initial-corrupt-check"]);
const recent = releaseWith("recent", ["corrupt-check-time", "feature-gates", "snapshot-catchup-entries"]);
const config = { corruptCheckMs: 300, initialCorruptCheck: true, snapshotCatchUpEntries: 10 };
const always = ["--heartbeat-interval=100", "--election-timeout=1000", "--pre-vote=true"];

test("each release gets its own spelling, and a setting that it lacks is reported", async () => {
  expect(await settingsOf(old, { config })).toEqual({
    flags: [...always, "--experimental-corrupt-check-time=300ms", "--experimental-initial-corrupt-check=true"],
    lacking: ["the target has no flag for snapshotCatchUpEntries=10"],
    changed: [],
  });
  expect(await settingsOf(recent, { config })).toEqual({
    flags: [
      ...always,
      "--corrupt-check-time=300ms",
      "--feature-gates=InitialCorruptCheck=true",
      "--snapshot-catchup-entries=10",
    ],
    lacking: [],
    changed: [],
  });
});

test("a further flag gains or loses its prefix, an unknown one is dropped, and both are reported", async () => {
  const flags = ["--experimental-corrupt-check-time=1s", "--misspelled=1"];
  expect(await settingsOf(recent, { config: {}, flags })).toEqual({
    flags: [...always, "--corrupt-check-time=1s"],
    lacking: [],
    changed: [{ given: flags[0], passed: "--corrupt-check-time=1s" }, { given: "--misspelled=1" }],
  });
});

test("a setting that only the simulator has is reported for Faultline's member too", async () => {
  const { lacking } = await settingsOf(ownProgram, { config: { appendBytesMax: 0 } });
  expect(lacking).toEqual(["the target has no flag for appendBytesMax=0"]);
});

test.each(["snapshot-count=1", "--data-dir=/x", "--listen-peer-urls=x"])("a plan cannot pass %s", (flag) => {
  expect(memberFlag(flag, "flag")?.place).toBe("flag");
});
