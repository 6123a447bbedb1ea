/*
 * A Go package in virtual time has the files, flags and tests that it has on Linux, or its run says what it lacks. A
 * failure of the simulator is never the program's.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { run } from "../../../chaos/cli/run/run-job.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

afterEach(() => vi.unstubAllEnvs());

const client = readFileSync(join(import.meta.dirname, "programs/etcd/etcd.go"), "utf8");
const moduleOf = (files: { readonly [name: string]: string }): string =>
  temporaryFolder({ "go.mod": "module a.test/lib\ngo 1.24\n", "etcd.go": client, ...files });
const testFile = (name: string, body: string, imports = ""): string =>
  `package etcd\nimport ("testing"; ${imports})\nfunc Test${name}(t *testing.T) { New().Put("key", "", 0); ${body} }\n`;
const optionsIn = (folder: string): string[] => [
  ..."--seeds 1 --faults none --jobs 1 --out".split(" "),
  join(folder, "out"),
];
const runIn = (folder: string, options: readonly string[], ...command: readonly string[]) =>
  printedBy(() => run([...optionsIn(folder), ...options, "--", ...command]));

const program = `package main
import ("bytes"; "errors"; "io"; "log"; "net/http"; "os"; "syscall"; "time"; etcd "a.test/lib")
var version string
var kept [][]byte
func depth(n int) int { if n == 0 { return 0 }; return 1 + depth(n-1) }
func must(ok bool, what any) { if !ok { log.Fatal(what) } }
func main() {
	etcd.New().Put("key", "", 0)
	switch os.Args[1] {
	case "offsets":
		file, _ := os.CreateTemp("", "tail")
		_, err := file.Seek(-4096, io.SeekEnd)
		must(errors.Is(err, syscall.EINVAL), err)
		must(errors.Is(file.Truncate(-1), syscall.EINVAL), "truncated")
		must(version == "1.2", "no version")
	case "hoard":
		for { kept = append(kept, make([]byte, 256<<20)) }
	case "recurse":
		depth(1_000_000)
	case "half-close":
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		client := http.Client{Transport: &http.Transport{Protocols: &protocols}, Timeout: 8 * time.Second}
		reply, err := client.Post(os.Args[2]+"/etcdserverpb.Lease/LeaseKeepAlive", "application/grpc", bytes.NewReader([]byte{0, 0, 0, 0, 2, 8, 7}))
		must(err == nil, err)
		_, err = io.ReadAll(reply.Body)
		must(err == nil, err)
	}
}`;

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("the tests for Linux and Unix run under their own names, and those for other systems do not", async () => {
    const folder = moduleOf({
      "lock_linux_test.go": testFile("Linux", 't.Error("on Linux")'),
      "signal_test.go": `//go:build unix\n\n${testFile("Unix", 't.Error("on Unix")')}`,
      "other_test.go": `//go:build !linux\n\n${testFile("Other", 't.Error("elsewhere")')}`,
    });
    const { code, stdout } = await runIn(folder, [], folder);
    expect(stdout).toMatch(/lock_linux_test\.go:3: on Linux.*signal_test\.go:5: on Unix/s);
    expect(stdout).not.toContain("elsewhere");
    expect(code).toBe(1);
  });

  test("a file that cannot be compiled leaves no verdict unless it is ignored, and skips and flags are listed", async () => {
    const folder = moduleOf({
      "plain_test.go": testFile("Plain", ""),
      "skip_test.go": testFile("Skips", 't.Skip("no database")'),
      "poll_linux_test.go": testFile("Poll", "syscall.EpollCreate(1)", '"syscall"'),
    });
    vi.stubEnv("GOFLAGS", "-race");
    const strict = await runIn(folder, ["--verbose"], folder);
    expect(strict.stdout).toMatch(/^untested .*file \S*poll_linux_test\.go.*: Linux compiles it.*^unknown /ms);
    expect(strict.stdout).toMatch(/^untested test TestSkips: /m);
    expect(strict.stdout).toMatch(/^untested flag: .*-race/m);
    expect(strict.code).toBe(1);
    expect(await runIn(folder, ["--ignore", "files"], folder)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("poll_linux"),
    });
    const skipped = await runIn(folder, ["--ignore", "files"], folder, "-run", "Skips");
    expect(skipped).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("no test ran, because all were skipped"),
    });
    const none = await runIn(folder, [], folder, "-run", "Nothing");
    expect(none).toMatchObject({ code: 2, stderr: expect.stringContaining("no test ran, because none matches") });
  });

  test("the last JSON object of ./... names the packages that were not tested", async () => {
    const folder = moduleOf({
      "data_test.go": testFile("Data", "os.Getpid()", '"os"'),
      "plain/x.go": "package plain\n",
    });
    const { stdout } = await runIn(folder, ["--json"], `${folder}/...`);
    const { command, packages } = JSON.parse(stdout);
    expect([command.verdict, packages.verdict]).toEqual(["holds", "holds"]);
    expect(packages.untested).toContainEqual(expect.objectContaining({ reason: "the package has no tests" }));
  });

  test("./... with one package prints its verdict once", async () => {
    const folder = moduleOf({ "data_test.go": testFile("Data", 't.Fatal("wrong")', "") });
    const { stdout } = await runIn(folder, ["--no-shrink"], `${folder}/...`);
    expect(stdout.match(/^violated \d+ runs?,/gm), stdout).toHaveLength(1);
  });

  test("./... runs each package with its flags, names each test, and writes one JUnit file", async () => {
    const other = (name: string, body: string, imports = ""): string =>
      `package ${name}\nimport ("testing"; ${imports})\nfunc TestIt(t *testing.T) { ${body} }\n`;
    const put = 'etcd.New().Put("key", "", 0)';
    const ofEtcd = 'etcd "a.test/lib"';
    const folder = moduleOf({
      "data_test.go": `//go:build slow\n\n${testFile("Data", "_, file, _, _ := runtime.Caller(0); if _, err := os.Stat(file); err != nil { t.Fatal(err) }", '"os"; "runtime"')}`,
      "cmd/main.go": "package main\nfunc main() {}\n",
      "cmd/main_test.go": other("main", 't.Run("sub", func(t *testing.T) { t.Fatal("too early") })'),
      "panics/x_test.go": other("panics", `${put}; var m map[int]int; m[0] = 1`, ofEtcd),
      "stuck/x_test.go": other("stuck", `${put}; time.Sleep(time.Hour)`, `"time"; ${ofEtcd}`),
      "spins/x_test.go": other(
        "spins",
        `${put}; a, b := make(chan int), make(chan int); close(a); for { select { case <-a: case <-b: } }`,
        ofEtcd,
      ),
      "unit/x_test.go": other("unit", "t.Skip()"),
      "teardown/x_test.go": `${other("teardown", "", '"os"')}func TestMain(m *testing.M) { m.Run(); os.Exit(1) }\n`,
      "plain/x.go": "package plain\n",
    });
    const { code, stdout } = await runIn(folder, ["--verbose"], `${folder}/...`, "-tags", "slow", "-count=1");
    expect(stdout).toContain("tried    TestData: passed in 1 run");
    expect(stdout).toMatch(/^tried +\S+unit → no call: .*\(1 skipped\)/m);
    expect(stdout).toMatch(/^tried +\S+teardown → violated$/m);
    expect(stdout).toMatch(/^tried +\S+plain → no tests$/m);
    expect(stdout).toContain("TestIt/sub failed in instance 1: main_test.go:3: too early");
    expect(stdout).toContain("panic: assignment to entry in nil map, in panics.TestIt (x_test.go:3)");
    expect(stdout).toContain("did not end within 120 s after healing, in stuck.TestIt (x_test.go:3)");
    expect(stdout).toMatch(/instance 1 spins .* in spins\.TestIt \(x_test\.go:3\)/);
    expect(readFileSync(join(folder, "out", "junit.xml"), "utf8")).toMatch(
      /name="TestData .*\/>.*name="TestIt\/sub [^>]*>\s*<failure message="main_test.go:3: too early"/s,
    );
    expect(code).toBe(1);
  });

  test("a test decides by its result, and not by its output, its length or the exit code of TestMain", async () => {
    const folder = moduleOf({
      "main_test.go": 'package etcd\nimport ("os"; "testing")\nfunc TestMain(m *testing.M) { m.Run(); os.Exit(0) }\n',
      "bad_test.go": testFile("Bad", 't.Error("wrong\\x00")'),
      "noisy_test.go": testFile(
        "Noisy",
        'fmt.Println("--- FAIL: TestInner (0.00s)"); time.Sleep(time.Minute)',
        '"fmt"; "time"',
      ),
    });
    const noisy = await runIn(folder, [], folder, "-run", "Noisy");
    expect(noisy).toMatchObject({ code: 0, stdout: expect.not.stringContaining("TestInner") });
    for (const flags of [[], ["-v"]]) {
      const { code, stdout } = await runIn(folder, [], folder, ...flags);
      expect(stdout).toContain("TestBad failed in instance 1: bad_test.go:3: wrong\ufffd");
      expect(code).toBe(1);
    }
    const misplaced = await runIn(folder, [], "-run", "Bad", folder);
    expect(misplaced).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("put the program or the Go package first"),
    });
  });

  test("all modules of the user may ask for a later Go, and an error then names both releases", async () => {
    const later = (main: string): string =>
      moduleOf({
        "go.mod":
          "module a.test/lib\ngo 1.99.0\ngodebug default=go1.99\nrequire b.test/b v0.0.0\nreplace b.test/b => ./b\n",
        "b/go.mod": "module b.test/b\ngo 1.99.0\n",
        "b/b.go": 'package b\nconst Key = "key"\n',
        "main/main.go": `package main\nimport (etcd "a.test/lib"; "b.test/b")\nfunc main() { etcd.New().${main}(b.Key, "", 0) }\n`,
      });
    const [works, lacks] = [later("Put"), later("Unknown")];
    expect(await runIn(works, [], join(works, "main"))).toMatchObject({ code: 0 });
    const { stderr } = await runIn(lacks, [], join(lacks, "main"));
    expect(stderr).toContain("its module asks for Go 1.99.0, and virtual time has 1.27.5");
  });

  test("an old release of golang.org/x/sys compiles with the files that the simulator adds", async () => {
    const folder = moduleOf({
      "go.mod": "module a.test/lib\ngo 1.24\nrequire golang.org/x/sys v0.15.0\n",
      "unix_test.go": testFile("Unix", "_ = unix.Flock", '"golang.org/x/sys/unix"'),
    });
    expect(await runIn(folder, [], folder)).toMatchObject({ code: 0 });
  });

  test.for([
    ["offsets", 0, /^run +faultline \S+, simulated, from seed 1\n/],
    ["hoard", 3, /instance 1 needs more than 512 MiB/],
    ["recurse", 3, /WebAssembly stops .* calls cannot nest as deeply.*main\.depth/s],
  ] as const)("the program %s gets exit code %i", async ([name, code, text]) => {
    const folder = moduleOf({ "main/main.go": program });
    vi.stubEnv("GOFLAGS", "'-ldflags=-X main.version=1.2'");
    expect(await runIn(folder, [], join(folder, "main"), name)).toMatchObject({
      code,
      [code === 0 ? "stdout" : "stderr"]: expect.stringMatching(text),
    });
  });

  test.skipIf(process.platform !== "linux")("a limit on addresses does no harm or is explained", () => {
    const limited = (command: readonly string[]) =>
      spawnSync("sh", ["-c", 'ulimit -v 8000000; exec "$@"', "sh", ...command], { encoding: "utf8" });
    // Node 26 reserves fewer addresses under a limit.
    const fits = limited([process.execPath, "-e", "new WebAssembly.Memory({ initial: 1 })"]).status === 0;
    const folder = moduleOf({ "main/main.go": program });
    const command = [process.execPath, builtProgram, "run", ...optionsIn(folder), "--", join(folder, "main"), "none"];
    const { status, stderr } = limited(command);
    expect([status, stderr.includes('remove the limit of "ulimit -v"')], stderr).toEqual(fits ? [0, false] : [3, true]);
  });

  test("a stock etcd ends a stream that the program has half closed", async () => {
    const folder = moduleOf({ "main/main.go": program });
    const ended = await runIn(folder, ["--target", "etcd@3.7.5"], join(folder, "main"), "half-close", "{endpoint}");
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/^holds /m) });
  });
});
