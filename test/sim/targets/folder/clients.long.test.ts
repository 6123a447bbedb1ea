/*
 * The contract with real clients, each on a correct and on a broken service.
 */
import { describe, expect, test } from "vitest";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { whyNotNative } from "../../linux/native.ts";
import { clientFolders, complaint } from "./client-folders.ts";
import { searched } from "./folders.ts";

/** Redis can need an operator after a fault of its disk. */
const settings = "except=failedWrite+failedSync+fullDisk+powerLoss+clockJump+longOutage";

describe.for(clientFolders)("a driver with $client", { timeout: 1_200_000 }, ({ needs, isPresent, write }) => {
  const lack = whyNotNative() ?? (isPresent() ? undefined : `it needs ${needs}`);

  test("is interrupted without any doubt on a correct service", async ({ skip }) => {
    skip(lack !== undefined, lack);
    const result = await searched(`${write()}:${settings}`, { runsMax: 30 });
    expect([result.verdict, ...result.causes, ...doubtsIn(result)]).toEqual(["holds"]);
    expect(result.finished.flatMap((it) => Object.keys(it.result.excused ?? {}))).toContainEqual(
      expect.stringMatching(/^(?:broken connection|refusal)$/),
    );
  });

  test("finds the second order of a broken service", async ({ skip }) => {
    skip(lack !== undefined, lack);
    const result = await searched(`${write()}:${settings},BUG=yes`, { runsMax: 60, endsAtViolation: true });
    expect([...result.causes, ...doubtsIn(result)]).toEqual([expect.stringContaining(complaint)]);
  });
});
