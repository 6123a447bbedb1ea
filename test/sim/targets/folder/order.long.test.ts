/*
 * The order of a folder's commands, and what its checks see of each other.
 */

import { describe, expect, test } from "vitest";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

const intact = 'read -r word <a && [ "$word" = old -o "$word" = new ] || { echo "a is lost"; exit 1; }';
const safe = { first_a: "echo old >a", singleton_driver_a: "echo new >t && mv t a", eventually_intact: intact };
const onlyKills = "powerLoss+failedWrite+failedSync+fullDisk";
const search = (files: { readonly [name: string]: string }, except = onlyKills) =>
  searched(`${folderWith({ ...safe, ...files })}:except=${except}`);

const lack = whyNotNative();

describe.skipIf(lack)(`a folder${lack ? ` (${lack})` : ""}`, () => {
  test("a parallel driver also runs after a serial one", async () => {
    const { causes } = await search({
      parallel_driver_b: '[ ! -e packed ] || { echo "it is packed"; exit 1; }',
      serial_driver_c: ": >packed",
    });
    expect(causes).toEqual([expect.stringContaining("it is packed, without any fault")]);
  });

  test.for([0, 0.1])("a command anytime_ of %d s sees the state between two adjacent steps", async (seconds) => {
    const { causes } = await search({
      singleton_driver_a: "sleep 1; : >b; echo new >a",
      anytime_a: `[ -s a ] || { echo "a is empty"; exit 1; }; sleep ${seconds}`,
    });
    expect(causes).toContainEqual(expect.stringContaining("a is empty, without any fault"));
  });

  test("a command anytime_ passes at each step of a correct driver", async () => {
    expect(await search({ anytime_a: intact })).toMatchObject({ verdict: "holds" });
  });

  test.for(["finally_drain", "eventually_drain"])("%s may destroy the data", async (name) => {
    const { verdict, untested } = await search({ [name]: `${intact}; rm a` }, "powerLoss");
    expect(verdict).toBe("holds");
    expect(untested.some((it) => it.name === "recovery")).toBe(name === "eventually_drain");
  });

  test("a check that repairs a file does not hide its loss from the next check", async () => {
    const files = { singleton_driver_a: "echo new >a", eventually_a: "[ -s a ] || echo old >a" };
    expect((await search(files)).causes).toEqual([expect.stringContaining("a is lost, after a kill")]);
    expect(await search(files, `${onlyKills}+separateChecks`)).toMatchObject({ verdict: "holds" });
  });

  test.for([{}, { eventually_other: ":" }])(
    "a recovery must not remove a log that it still needs: %o",
    async (more) => {
      const { causes } = await search({
        singleton_driver_a: ": >log; : >/notes/logged",
        eventually_intact: `${intact}; rm log 2>/dev/null || [ ! -e /notes/logged ] || { echo "the log is lost"; exit 1; }`,
        ...more,
      });
      expect(causes).toEqual([expect.stringContaining("the log is lost")]);
    },
  );

  test("the scratch file of one check does not make the data durable for the next", async () => {
    const files = {
      singleton_driver_a: "echo new 1<>a; sync a",
      eventually_a: ": >/tmp/b",
      eventually_intact: `${intact}; : >/notes/$word
        [ $word = new -o ! -e /notes/new ] || { echo "a served word is lost"; exit 1; }`,
    };
    const { causes } = await search(files, "failedWrite+failedSync+fullDisk");
    expect(causes).toEqual([expect.stringContaining("a served word is lost")]);
  });

  test.for(["", ": >b;"])("all checks follow a crash that has ended the daemon: %s", async (step) => {
    const files = {
      first_a: "echo old >a; sleep 99 &",
      singleton_driver_a: `${step} echo new >a`,
      eventually_drain: "rm a",
    };
    const { causes } = await search(files, `${onlyKills}+recovery`);
    expect(causes).toEqual([expect.stringContaining("a is lost, after a kill")]);
  });

  test("checks that need each other's files share them", async () => {
    expect(await search({ eventually_a: ": >/tmp/b", eventually_b: "[ -e /tmp/b ]" })).toMatchObject({
      verdict: "holds",
    });
  });

  test("a check that repairs a file only while another one is intact hides no loss either", async () => {
    const { causes } = await search(
      {
        first_a: "echo old >a; echo good >meta",
        singleton_driver_a: "echo new >a",
        eventually_a: "grep -q good meta || exit; grep -q 'old\\|new' a || echo old >a",
      },
      `${onlyKills}+recovery`,
    );
    expect(causes).toEqual([expect.stringContaining("a is lost, after a kill")]);
  });

  test("one check may recover for the next, unless the folder gives each its own copy", async () => {
    const files = { eventually_a: "rm -f t", eventually_b: '[ ! -e t ] || { echo "it is not recovered"; exit 1; }' };
    const undeclared = await search(files);
    expect([undeclared.verdict, ...doubtsIn(undeclared)]).toMatchObject([
      "unknown",
      { name: "eventually_b: it is not recovered" },
    ]);
    expect(await search(files, `${onlyKills},checks=shared`)).toMatchObject({ verdict: "holds" });
    expect((await search(files, `${onlyKills},checks=separate`)).causes).toEqual([
      expect.stringContaining("not recovered"),
    ]);
  });

  test("a check sees the damage that an earlier check does to a torn file", async () => {
    const files = {
      singleton_driver_a: "printf ne >>a; echo w >>a",
      eventually_a: "echo new >>a",
      eventually_b: '! grep -q nenew a || { echo "a record is damaged"; exit 1; }',
    };
    expect((await search(files, `${onlyKills}+recovery`)).causes).toEqual([
      expect.stringContaining("record is damaged"),
    ]);
  });

  test("beside a daemon, checks that destroy the data take turns", async () => {
    const files = { singleton_driver_a: "sleep 99 & : >b", finally_drain: `${intact}; rm a` };
    const { verdict, untested } = await search(files);
    expect(verdict).toBe("holds");
    expect(untested.map(({ name }) => name)).toContain("all checks together");
  });

  test("a restart must not confirm what only the cache of a failed sync has", async () => {
    const confirms = (repair: string) => ({
      singleton_driver_a: "echo new 1<>a; sync a",
      eventually_intact: `${intact}
        [ $word = new -o ! -e /notes/new ] || { echo "a confirmed word is lost"; exit 1; }
        [ $word = old ] || { ${repair} sync a && : >/notes/new; }`,
    });
    const onlySyncs = "kill+powerLoss+failedWrite+fullDisk";
    expect((await search(confirms(""), onlySyncs)).causes).toEqual([expect.stringContaining("confirmed word is lost")]);
    expect(await search(confirms("echo new 1<>a;"), onlySyncs)).toMatchObject({ verdict: "holds" });
    const { tried } = await searched(folderWith({ ...safe, ...confirms("") }), { isExhaustive: true });
    expect(tried.map(({ name }) => name)).toContain("powerLoss in the recovery");
    expect(tried.filter(({ runs, total }) => runs !== total)).toEqual([]);
  });

  test("an assertion that only the end of a driver meets is not listed as untested", async () => {
    const say = (message: string, is: boolean) => {
      const assertion = { hit: is, condition: is, display_type: "Sometimes", assert_type: "sometimes", message };
      return `echo '${JSON.stringify({ antithesis_assert: assertion })}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl`;
    };
    const { untested } = await search({
      singleton_driver_a: `: >b; ${say("met", true)}`,
      eventually_declare: `${say("met", false)}; ${say("missed", false)}`,
    });
    expect(untested.flatMap(({ name }) => name.match(/Sometimes.*/) ?? [])).toEqual(["Sometimes: missed"]);
  });
});
