/*
 * `faultline crash` on small projects. crash.long.test.ts has the searches with all faults.
 */
import {
  chmodSync,
  linkSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { crashIn, faultlineIn, onlyKills } from "./crash.ts";

const lack = whyNotNative();
describe.skipIf(lack)(`faultline crash${lack ? ` (${lack})` : ""}`, () => {
  test("it names a damaged file with its sizes, leaves the real one alone, and gives a replay", () => {
    const folder = temporaryFolder({ "a b": "old\n" });
    const script = 'cat ./*; echo newer >"$0"';
    const { status, text } = crashIn(folder, [...onlyKills, "--", "sh", "-c", script, join(folder, "a b")]);
    const finding = "after a kill, a b has 0 bytes (old: 4 bytes, new: 6 bytes)";
    expect({ status, text }).toEqual({ status: 1, text: expect.stringContaining(finding) });
    expect(text).not.toMatch(/singleton_driver|eventually_/);
    expect([readdirSync(folder), readFileSync(join(folder, "a b"), "utf8")]).toEqual([["a b"], "old\n"]);
    const run = /faultline replay (\S+)/.exec(text)?.[1] ?? expect.unreachable(text);
    expect(run).toMatch(/\/folder-faults-1-varied-\w{6}-sh-\w{6}$/);
    const drawn = readFileSync(join(run, "report.html"), "utf8").match(/<g class="row \w+ evidence.*?<\/g>/gs);
    expect(drawn).toEqual(Array(2).fill(expect.stringContaining("truncate")));
    writeFileSync(join(folder, "added"), "more\n");
    const replay = faultlineIn(folder, ["replay", run]).text;
    expect(replay).toContain(finding);
    expect(replay).toContain("./ has changed since");
  });

  test.each([
    ["sort a >t && mv t a && chmod 600 a", 1, /after a kill, a has the mode 6[46]4 \(old: 600, new: 600\)/],
    ["umask 77; sort a >t && mv t a", 0, /^run +sh, .*^holds/ms],
  ])("a private file under %s", (script, status, shows) => {
    const folder = temporaryFolder({ a: "2\n1\n" });
    chmodSync(join(folder, "a"), 0o600);
    const result = crashIn(folder, [...onlyKills, "--", "sh", "-c", script]);
    expect(result).toEqual({ status, text: expect.stringMatching(shows) });
  });

  test.each([
    ["|| n=0", 1, /^doubt +a may be wrong after a disk error.*give\s+--check.*^unknown .*1 doubt/ms],
    ["|| n=$(cat a) || exit", 0, /^holds/m],
    ["|| exit", 0, /^holds/m],
  ])("a dated file after a failed read with %s", (handling, status, shows) => {
    const script = `n=$(cat a) ${handling}; echo $(date +%s%N) $n >t && mv t a`;
    const flags = ["--except", "kill+powerLoss+fullDisk"];
    const result = crashIn(temporaryFolder({ a: "7\n" }), [...flags, "--", "sh", "-c", script]);
    expect(result).toEqual({ status, text: expect.stringMatching(shows) });
  });

  test("it describes a crash of the command without nodes", () => {
    const script = "echo new >b || kill -SEGV $$; mv b a";
    const flags = ["--except", "kill+powerLoss+fullDisk"];
    const { text } = crashIn(temporaryFolder({ a: "old\n" }), [...flags, "--", "sh", "-c", script]);
    expect(text).toMatch(/^failure +a process crashed\n +violates no-process-crash: sh crashed at \d+ ms \(SIGSEGV\)/m);
    // A failure signature keeps the released name of its check.
    expect(text.replace(/^cause .*/gm, "")).not.toMatch(/member|driver/);
  });

  test("the copy has the links, times and packages of its project, and neither reports nor variables", () => {
    const root = temporaryFolder({
      "package.json": "",
      "node_modules/p/big": "",
      "src/a": "a",
      "src/b": "b",
      "src/reports/out/x": "",
    });
    const folder = join(root, "src");
    truncateSync(join(root, "node_modules/p/big"), 200e6);
    linkSync(join(folder, "a"), join(folder, "hard"));
    symlinkSync(join(folder, "a"), join(folder, "soft"));
    utimesSync(join(folder, "b"), 1_000, 1_000);
    const facts = [
      "a -ef hard",
      "a -ef soft",
      "b -ot a",
      "-s ../node_modules/p/big",
      "! -e reports",
      "! -e o",
      "$(date -r . +%F) = 2031-05-05",
      '-z "$VITEST"',
    ];
    const script = facts.map((fact) => `[ ${fact} ]`).join(";");
    expect(crashIn(folder, ["--date", "2031-05-06", "--out", "o", "--", "sh", "-exc", script])).toEqual({
      status: 1,
      text: expect.stringContaining("         commands: the command changes no file"),
    });
  });

  test("a missing command is refused with a remedy", () => {
    expect(crashIn(temporaryFolder(), ["--", "sed -i x"])).toEqual({
      status: 2,
      text: expect.stringContaining("-- sh -c 'sed -i x'"),
    });
  });
});
