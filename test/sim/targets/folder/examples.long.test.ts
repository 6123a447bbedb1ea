/*
 * Each example under all faults, with its default and with its safe setting.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";

const lack = whyNotNative();
describe.skipIf(lack).each([
  ["sqlite", "SYNCHRONOUS=EXTRA", "the confirmed order N is missing, after a power loss"],
  ["git", "FSYNC=all", "git cannot read the history, after a power loss"],
  ["sentinel", "CONFIRM=both", "history: set-lost"],
  ["job-queue", "TAKE=keep", "is not finished after three minutes"],
  ["lock", "FENCING=on", "the seat is sold twice"],
  ["payment", "CHARGE=once", "the card is charged N times for one order"],
])(`the example %s${lack ? ` (${lack})` : ""}`, { timeout: 1_800_000 }, (name, safe, cause) => {
  const folder = join(import.meta.dirname, "../../../../sim/examples", name);

  test("is violated", async () => {
    // These searches take minutes. With the safe setting they run to their end, and would show a false alarm.
    const endsAtViolation = ["sentinel", "lock"].includes(name);
    const { verdict, causes } = await searched(folder, { endsAtViolation });
    expect([verdict, ...causes.filter((it) => !it.includes(cause))]).toEqual(["violated"]);
  });

  test(`holds with ${safe}`, async () => {
    const { verdict, causes, doubts } = await searched(`${folder}:${safe}`);
    expect([verdict, ...causes, ...doubts]).toEqual(["holds"]);
  });
});
