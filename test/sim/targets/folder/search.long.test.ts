/*
 * What the search of a folder without services finds, and which runs it spares.
 */
import { describe, expect, test } from "vitest";
import { sumOfStates } from "../../../../scenarios/verdict/account.ts";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

const lack = whyNotNative();
describe.skipIf(lack)(`the default search${lack ? ` (${lack})` : ""}`, { timeout: 600_000 }, () => {
  test("fails on the same states as one whole run for each, with far fewer runs", async () => {
    const target = `${folderWith({
      first_a: "printf %16384s | tr ' ' a >f; : >log",
      singleton_driver_a: "echo x >>log; printf %16384s | dd of=f bs=16384 iflag=fullblock conv=notrunc,fsync",
      eventually_a: `exec perl -e 'open F, "f"; sysread F, $_, 8192; /^(a| .* $)/ or die "a part is lost\\n"'`,
    })}:${onlyCrashes}`;
    const [quick, whole] = [await searched(target), await searched(target, { takesShortCuts: false })];
    const statesOf = ({ tried }: typeof quick) => sumOfStates(tried.map(({ states }) => states));
    const { total, failed } = statesOf(whole);
    expect(statesOf(quick)).toMatchObject({ tried: total, total, failed, sampledPoints: 0, singlesPoints: 0 });
    expect(statesOf(quick).runs).toBeLessThan(total / 2);
    expect(quick.causes).toEqual(whole.causes);
    const reported = quick.finished.filter(({ result }) => result.verdict === "violated");
    expect(reported.length).toBeLessThan(failed);
    expect(new Set(reported.map(({ task }) => task.inquiry?.shortCut))).toEqual(new Set([undefined]));
  });

  test("finds the handling of an error that lacks a sync, although a later sync hides it", async () => {
    const folder = folderWith({
      first_a: ": >f",
      singleton_driver_a: "set -e; if echo x >>f; then sync f; else echo x >>f; fi; : >/notes/done; sync f",
      eventually_a: '[ ! -e /notes/done ] || [ "$(cat f)" = x ] || { echo lost; exit 1; }',
    });
    expect((await searched(folder)).causes).toEqual([expect.stringMatching(/lost, after a power loss$/)]);
  });
});
