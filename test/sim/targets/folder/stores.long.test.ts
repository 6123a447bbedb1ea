/*
 * The default search of three embedded stores with their safe settings.
 */
import { describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";
import { buildStoreTest, whyNotBuilt } from "./stores/build.ts";

/** `DBImpl::RecoverLogFile` ignores a failed read of the log without `paranoid_checks`, and the log is then removed. */
const ofLevelDb = ["a confirmed commit", "the number of the last commit"].map(
  (what) => `commands: command-failed: eventually_intact: ${what} is lost, after a disk error`,
);

describe.each(["sqlite3", "lmdb", "leveldb"] as const)("the default search of %s", { timeout: 600_000 }, (name) => {
  const lack = whyNotNative() || whyNotBuilt(name);

  test.skipIf(lack)(`ends with its known result, and has each fault${lack ? ` (${lack})` : ""}`, async () => {
    const { verdict, causes, doubts, tried } = await searched(buildStoreTest(name, temporaryFolder({})));
    expect([verdict, ...causes.sort(), ...doubts]).toEqual(name === "leveldb" ? ["violated", ...ofLevelDb] : ["holds"]);
    expect(tried.filter(({ runs }) => runs > 0).map((row) => row.name)).toEqual(
      expect.arrayContaining(["kill", "powerLoss", "failedWrite", "failedSync", "fullDisk", "kill in the recovery"]),
    );
  });
});
