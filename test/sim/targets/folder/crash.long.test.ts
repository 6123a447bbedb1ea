/*
 * Whole searches of `faultline crash`: safe commands must give no noise, and each kind of loss must be found.
 */
import { execSync } from "node:child_process";
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { crashIn, faultlineIn, onlyKills } from "./crash.ts";

const noPowerLoss = ["--except", "powerLoss"];
/** A correct command, which writes a later time after a disk error. */
const stamp = "{ date +%s%N >t || { sleep 11; date +%s%N >t; }; } && mv t a || exit 1";

const lack = whyNotNative();
describe.skipIf(lack)(`faultline crash${lack ? ` (${lack})` : ""}`, () => {
  test("takes no copy in an existing folder of /tmp for a backup", () => {
    const script = `cp a ${temporaryFolder()}/bak; echo new >a`;
    expect(crashIn(temporaryFolder({ a: "old" }), [...onlyKills, "--", "sh", "-c", script]).text).toMatch(
      /file-damaged: a/,
    );
  });

  test.each<[script: string, flags: string[], status: number, shows: RegExp]>([
    ["date +%s%N >t && sync t && mv t a", [], 0, /^holds/m],
    ["sed -i s/o/x/ a && sed -i s/l/y/ a", onlyKills, 0, /^holds/m],
    ["gzip a b", [], 1, /disk error: none found\nimpact +damaged only after a power loss: a, b$/m],
    ["echo newer >t; mv t a", [], 1, /after a disk error, a has 0 bytes .* exits with 0/],
    ["echo new >a; true", noPowerLoss, 1, /^impact .* error: a$/m],
    ["echo new >t && mv t a; true", noPowerLoss, 1, /^impact .* error: a \(only a false success\)$/m],
    ["echo new >c; true", noPowerLoss, 1, /false-success: c, after a disk error/],
    ["echo new >/tmp/t && mv /tmp/t a", noPowerLoss, 1, /file-damaged: a, after a kill/],
    ["echo new >a", [...onlyKills, "--check", "test -s a"], 1, /after a kill, the check fails/],
    ["echo new >a", [...onlyKills, "--check", "test -s b"], 1, /so they cannot fail/],
    ["echo 'Go on? [y/n]'; read answer", [], 2, /no input and no terminal/],
    ["mv a w; x=$(sort w); rm w; echo $x >out", onlyKills, 1, /file-damaged: a, after a kill/],
    ["x=$(cat a); : >a; echo $x >a.1", onlyKills, 1, /file-damaged: a, after a kill/],
    ["set -e; mv a a.1; echo head >a; gzip a.1", [], 1, /none found\nimpact +damaged only after a power loss: a$/m],
    ["for f in a b; do mv $f t; sed s/o/x/ t >$f; rm t; done", onlyKills, 0, /^holds/m],
    ["tar cf x.tar a; rm a; gzip x.tar", onlyKills, 0, /^holds/m],
    ["set -e; date +%s%N >t; echo end >>t || true; mv t a", noPowerLoss, 1, /file-damaged: a, after a disk error/],
    ["sed -i s/o/xx/ a", [], 1, /ync the temporary file/],
    ["(sleep 1; echo new >a) & echo x >c", onlyKills, 1, /file-damaged: a, after a kill/],
    ["(sleep 1; sed -i s/o/x/ a) &", noPowerLoss, 0, /^holds/m],
    ["(sleep 1; echo new >t; mv t a) &", noPowerLoss, 1, /file-damaged: a, after a disk error/],
    ["(sleep 1; mv t a) & echo new >t", noPowerLoss, 1, /file-damaged: a, after a disk error/],
    ["(sleep 1; sed -i s/o/x/ a) & sed -i s/o/x/ b", noPowerLoss, 0, /^holds/m],
    [
      "echo newer >t; mv t a; [ $(date +%m) = 01 ] || { (sleep 6; echo newer) >a & }",
      noPowerLoss,
      1,
      /file-damaged: a, after a disk error/,
    ],
    [`${stamp}; [ $(date +%m) = 01 ] || { sleep 8 & }`, noPowerLoss, 0, /^holds/m],
    [`[ $(date +%m) = 01 ] || exit 1; ${stamp}`, noPowerLoss, 0, /^holds/m],
    [stamp, noPowerLoss, 0, /^holds/m],
    ["(sleep 6; echo new) >a &", [], 1, /work \(sh, sleep\) still runs .* contents of the files are unknown/],
    ["(sleep 7; sed -i s/o/xx/ a) & sed -i s/o/x/ b", [], 1, /new contents of the files are unknown/],
    ["(sed -i s/o/x/ a || (sleep 8; echo new) >a) &", noPowerLoss, 1, /new contents of the files are unknown/],
    ["(sleep 9; :) & sed -i s/o/x/ a", [...onlyKills, "--check", "grep ld a"], 0, /untested.*sleep.*runs 5 s after/],
    [
      "set -e; date >t; for i in $(seq 12); do echo row $i >>t || :; done; echo end >>t; mv t a",
      noPowerLoss,
      1,
      /file-damaged: a, after a disk error/,
    ],
    ["set -e; grep -q old a; rm a; echo 1 >c; sync c", [], 1, /^unknown(?![\s\S]*file-damaged)/m],
    ["tar cf x.tar a && rm a", [], 1, /file-damaged: a, after a power loss/],
    ["set -e; echo new >t; sync t; mv a a.old; mv t a; sync .; rm a.old", [], 0, /^excused .*only a backup/m],
    ["echo new >t && sync t && mv t a || { echo new >u && mv u a; }", [], 1, /file-damaged: a, after a power loss/],
    ["save() { date +%s%N >t && sync t && mv t a; }; save || { sleep 11; save; }", [], 0, /^holds/m],
    ["set -e; echo $(cat a | wc -l) $(date +%F) >t; mv t a", noPowerLoss, 1, /^impact +damaged files: undecided/m],
    [`perl -e'open I, $ARGV[0]; print <I>, 1' a >t && mv t a`, noPowerLoss, 1, /file-damaged: a, after a disk error/],
    ["sleep 1000", [], 2, /input or for the network/],
  ])("%s with %j", (script, flags, status, shows) => {
    // Some scripts recognize the second run without faults by its month.
    const words = ["--date", "2026-01-01", ...flags, "--", "sh", "-c", script];
    const result = crashIn(temporaryFolder({ a: "old\n", b: "other\n" }), words);
    expect(result).toEqual({ status, text: expect.stringMatching(shows) });
  });

  test.each<[script: string, flags: string[], status: number, shows: RegExp]>([
    ["echo x >x.log; sed -i s/o/x/ a", noPowerLoss, 0, /untested.*x\.log/],
    ["echo x >x.log; true", [...noPowerLoss, "--include", "x.log"], 1, /false-success: x\.log/],
    ["sed -i.bak s/o/x/ a; echo new >b", onlyKills, 1, /file-damaged: b, after a kill/],
    ["cp a t; mv t b; echo new >a", onlyKills, 0, /^holds/m],
  ])("with equal files and ignored logs: %s", (script, flags, status, shows) => {
    const cwd = temporaryFolder({ a: "old\n", b: "old\n", ".gitignore": "*.log" });
    expect(crashIn(cwd, [...flags, "--", "sh", "-c", script])).toEqual({ status, text: expect.stringMatching(shows) });
  });

  test.each(["./save", "sh -e save"])("the reads of the script in %s do not fail", (line) => {
    const cwd = temporaryFolder({ a: "b\na\n", save: "#!/bin/sh -e\nsort a >t; sync t; mv t a\n" });
    chmodSync(join(cwd, "save"), 0o755);
    expect(crashIn(cwd, ["--", ...line.split(" ")])).toEqual({ status: 0, text: expect.stringMatching(/^holds/m) });
  });

  test("an accepted cause covers the same damage if it is only suspected", () => {
    const [cwd, results] = [temporaryFolder({ a: "old\n" }), temporaryFolder()];
    const search = (accepted: string, out: string, text: string) =>
      crashIn(cwd, [
        ...onlyKills,
        "--accepted",
        join(results, accepted),
        "--out",
        join(results, out),
        "--",
        "sh",
        "-c",
        `cat a; rm a; echo ${text} >b`,
      ]);
    mkdirSync(join(results, "none"));
    expect(search("none", "proven", "old")).toEqual({ status: 1, text: expect.stringMatching(/^violated/m) });
    expect(search("none", "guessed", "new")).toEqual({ status: 1, text: expect.stringMatching(/^unknown/m) });
    expect(search("proven/new-causes", "last", "new")).toEqual({
      status: 0,
      text: expect.stringMatching(/^impact .* error: a \(accepted\)$/m),
    });
  });

  const homeFiles = {
    ".toolrc": "token=hunter2hunter2\n",
    ".cache/x": "old",
    ".tool/debug.log": "old",
    "p/a": "old\n",
    "p/b": "second\n",
    "p/c": "third\n",
  };
  test.each<[script: string, flags: string[], status: number, shows: RegExp]>([
    ["echo n >~/.cache/x; echo n >~/.tool/debug.log; sed -i s/o/x/ a", noPowerLoss, 0, /debug\.log.*suggests a cache/],
    ["echo n >~/.cache/x", [...onlyKills, "--include", "../.cache"], 1, /file-damaged: \.\.\/\.cache\/x/],
    ["echo n >~/.toolrc; sed -i s/o/x/ a", [...onlyKills, "--ignore", "../.toolrc"], 0, /untested.*toolrc/],
    ["echo n >~/.started; sed -i s/o/x/ a", noPowerLoss, 1, /^doubt +~\/\.started is not new/m],
    ["cp a ~/.cache/a; cp a /tmp/copy-of-a; echo n >a", onlyKills, 1, /file-damaged: a, after a kill/],
    ["cd; x=$(cat .toolrc); echo n $x >t && mv t .toolrc", noPowerLoss, 1, /file-damaged: ~\/\.toolrc, after a disk/],
    ["for f in a ~/.toolrc b c; do echo n >$f; done", onlyKills, 1, /^impact .* error: a, b, c, ~\/\.toolrc$/m],
    ["echo n >a", ["--read-only", "a"], 2, /cannot change a path of --read-only/],
  ])("in the home: %s with %j", (script, flags, status, shows) => {
    const home = temporaryFolder(homeFiles);
    const result = crashIn(join(home, "p"), [...flags, "--", "sh", "-c", script], home);
    expect(result).toEqual({ status, text: expect.stringMatching(shows) });
  });

  test("no report has the contents of a lost setting, and a replay names the file after a change", () => {
    const [home, out] = [temporaryFolder(homeFiles), temporaryFolder()];
    const [cwd, file] = [join(home, "p"), join(home, ".toolrc")];
    const script = 'x=$(cat ~/.toolrc) && echo "read $x" && echo "$x 3" >~/.toolrc';
    const { text } = crashIn(cwd, ["--except", "kill+powerLoss", "--out", out, "--", "sh", "-c", script], home);
    expect(text).toContain("~/.toolrc has 0 bytes");
    const paths = readdirSync(out, { recursive: true, encoding: "utf8" }).map((name) => join(out, name));
    const all = text + paths.map((path) => (statSync(path).isFile() ? readFileSync(path, "utf8") : "")).join();
    expect([all.includes("read ***"), all.includes("hunter2")]).toEqual([true, false]);
    expect(readFileSync(file, "utf8")).toBe(homeFiles[".toolrc"]);
    const replay = ["replay", /faultline replay (\S+)/.exec(text)?.[1] ?? ""];
    expect(faultlineIn(cwd, replay, home).text).not.toMatch(/^note/m);
    writeFileSync(file, homeFiles[".toolrc"].toUpperCase());
    expect(faultlineIn(cwd, replay, home).text).toContain("~/.toolrc was written since");
  });

  test("a folder of format 1 still has an empty home, and its project below /data", () => {
    const copy = { format: 1, from: "../p", named: [], include: [], readOnly: [], titles: [] };
    const home = temporaryFolder({
      ...homeFiles,
      "kept/faultline-copy.json": JSON.stringify(copy),
      "kept/singleton_driver_command": "#!/bin/sh -e\n[ ! -e ~/.toolrc ]; echo n >~/new; echo n >/data/p/a\n",
    });
    chmodSync(join(home, "kept/singleton_driver_command"), 0o755);
    const { text } = faultlineIn(home, ["sim", "--verbose", "--jobs", "1", "--target", "./kept"], home);
    expect(text).toContain("file-damaged: a, after a kill");
  });

  test("the search leaves a damaged file for the next one", () => {
    const writes = 150;
    const script = `for f in a b; do for i in $(seq ${writes}); do echo $i; done >$f; done`;
    const { text } = crashIn(temporaryFolder({ a: "old", b: "other" }), [...onlyKills, "--", "sh", "-c", script]);
    expect(text).toMatch(/disk error: a, b$/m);
    expect(Number(/(\d+) of 30\d with kill/.exec(text)?.[1])).toBeLessThan(writes);
  });

  test("a tracked file counts although a pattern ignores it, and so do the files of a moved directory", () => {
    const cwd = temporaryFolder({ ".gitignore": "*.gen", "a.gen": "old", "d/e/f": "other" });
    execSync("git init -q && git add -f .", { cwd });
    const script = "echo n >a.gen; mv d /tmp/moved-d; mv /tmp/moved-d d";
    expect(crashIn(cwd, [...onlyKills, "--", "sh", "-c", script]).text).toMatch(/disk error: a\.gen, d\/e\/f$/m);
  });

  test("a commit from a subfolder damages nothing without a power loss", () => {
    const cwd = temporaryFolder({ a: "a", "sub/b": "b" });
    execSync(
      "git init -q && git add . && git -c user.name=a -c user.email=a@example.invalid commit -qm 1 && echo >>a",
      { cwd },
    );
    const result = crashIn(join(cwd, "sub"), [...noPowerLoss, "--", "git", "commit", "-am", "2"]);
    expect(result).toEqual({ status: 0, text: expect.stringMatching(/^holds/m) });
  });

  test("an ignored file counts only if the command names it, and sim takes the kept folder", () => {
    const script = "echo new >build/x; echo new >$1";
    const cwd = temporaryFolder({ ".gitignore": "build\nbig\n.env", ".env": "old", "build/x": "old", big: "", script });
    truncateSync(join(cwd, "big"), 200e6);
    const { text } = crashIn(cwd, [...onlyKills, "--keep", "kept", "--", "sh", "script", ".env"]);
    expect(text).toMatch(/untested.*build\/x[\s\S]*disk error: \.env$/m);
    expect(faultlineIn(cwd, ["sim", "--verbose", "--jobs", "1", "--target", "./kept"]).text).toContain(
      "file-damaged: .env, after a kill",
    );
  });
});
