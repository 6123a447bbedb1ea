/*
 * Whole searches of `faultline crash` and `faultline test` that depend on the user's date, name, files and secrets.
 */
import { readdirSync, readFileSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { crashIn, faultlineIn, onlyKills } from "./crash.ts";

const files = { list: "b\na\n", twin: "b\na\n", built: "1\n", status: "none\n" };
const likeMake = "echo 2 >new; sync new; mv new built; [ list -nt built ] || sort -o list list";
const put = 'put() { echo "$2" >new && sync new && mv new $1; }; s=$(sort list) && put list "$s"';
const outcome = (status: number, text: RegExp) => ({ status, text: expect.stringMatching(text) });
const server = "busybox httpd -f -p $PORT";

const lack = whyNotNative();
describe.skipIf(lack)(`the user's surroundings${lack ? ` (${lack})` : ""}`, () => {
  afterEach(() => void vi.unstubAllEnvs());

  test.for<[name: string, flags: string[], script: string, status: number, text: RegExp]>([
    ["the command has the user's name", onlyKills, `[ $USER = ada ]; ${put}`, 0, /^holds/m],
    [
      "--date sets the clock",
      [...onlyKills, "--date", "2031-05-06"],
      `[ $(date +%F) = 2031-05-06 ]; ${put}`,
      0,
      /^holds/m,
    ],
    [
      "a safe write on an error path is a doubt",
      [],
      `${put} || { put status failed; exit 1; }`,
      1,
      /^doubt +status may be wrong.*--ignore\s+status/ms,
    ],
    ["a write in place there is damage", [], `${put} || { echo failed >status; exit 1; }`, 1, /error: status$/m],
    [
      "a published file with a failed write is damage",
      [],
      "echo failed >t; echo more >>t || { mv t status; exit 1; }",
      1,
      /file-damaged\): after a disk error, status has 7 bytes/,
    ],
    ["a restored file can be lost", onlyKills, 'old=$(cat list); echo b >list; echo "$old" >list', 1, /error: list$/m],
    ["a link may replace a twin", [], "ln list new; mv new twin", 0, /^holds/m],
    ["a check of that twin can fail", ["--check", "cmp list twin"], "ln list new; mv new twin", 0, /^holds/m],
    ["files without an extension are named", onlyKills, "for f in *; do echo >$f; done", 1, /error: built, list/],
  ])("%s", ([, flags, script, status, text]) => {
    vi.stubEnv("USER", "ada");
    expect(crashIn(temporaryFolder(files), [...flags, "--", "sh", "-ec", script])).toEqual(outcome(status, text));
  });

  test("a step that depends on times runs after the files, also a year later, and shards of both days merge", () => {
    const [project, kept, out] = [temporaryFolder(files), temporaryFolder(), temporaryFolder()];
    // Files of the future decide the date, so the real one does not matter.
    vi.stubEnv("FAULTLINE_DATE", undefined);
    utimesSync(join(project, "list"), 0, new Date("2090-01-01"));
    const loss = outcome(1, /list has 0 bytes/);
    const first = crashIn(project, [...onlyKills, "--keep", kept, "--", "sh", "-ec", likeMake]);
    expect(first).toEqual(loss);
    expect(first.text).toContain("FAULTLINE_DATE=2090-01-01T00:01");
    const runShard = (index: number) =>
      faultlineIn(project, [
        "sim",
        "--target",
        kept,
        "--jobs",
        "1",
        "--shard",
        `${index}/2`,
        "--out",
        `${out}/${index}`,
      ]);
    runShard(1);
    utimesSync(join(project, "list"), 0, new Date("2091-01-01"));
    runShard(2);
    const merged = faultlineIn(project, ["merge", out, "--out", temporaryFolder()]);
    expect(merged).toEqual(loss);
    expect(merged.text).toContain("different simulated dates");
    const run = /faultline replay (\S+)/.exec(first.text)?.[1] ?? expect.unreachable(first.text);
    expect(faultlineIn(project, ["replay", run, "--out", temporaryFolder()])).toEqual(loss);
  });

  test("no output or file of a failed suite has a secret", () => {
    const headers = '-H "Authorization: Bearer sesame" -H "Cookie: id=sesame" -H "X-Key: $API_TOKEN"';
    const project = temporaryFolder({
      ".env": "API_TOKEN=example4711\n",
      // The service loses its page at the second start.
      Procfile: `web: [ -e started ] && rm -f page; touch started; exec ${server}\n`,
      page: "example4711\n",
      tests: `echo "token $API_TOKEN"; curl -vfsS ${headers} "localhost:5000/page?t=$API_TOKEN"`,
    });
    const out = temporaryFolder();
    const flags = ["--except", "partition+pause", "--jobs", "1", "--no-keep-going", "--no-shrink", "--out", out];
    const { status, text } = faultlineIn(project, ["test", ...flags, "--", "sh", "tests"]);
    expect({ status, text }).toEqual(outcome(1, /Authorization: \*\*\*/));
    const written = readdirSync(out, { recursive: true, withFileTypes: true }).filter((it) => it.isFile());
    expect(written.map(({ name }) => name)).toEqual(expect.arrayContaining(["junit.xml", "report.html", "trace.json"]));
    const all = [text, ...written.map(({ parentPath, name }) => readFileSync(join(parentPath, name), "utf8"))];
    expect(all.join("\n").match(/(?:example4711|sesame).{0,60}/g)).toBeNull();
  });

  test("tests that fail beside a line release learn how to wait for it", () => {
    const project = temporaryFolder({ Procfile: "release: sleep 3\nweb: sleep 9999\n" });
    expect(faultlineIn(project, ["test", "--jobs", "1", "--", "false"])).toEqual(outcome(2, /web \(after release\):/));
  });
});
