/*
 * Runs Go's and CPython's own tests as native guests, and compares them with the same tests on Linux.
 *
 *   node test/sim/linux/outside-tests.ts FOLDER [SUITE…]
 *
 * The folder keeps the compiled tests and the results on Linux. PYTHON names an interpreter that has its tests. On Linux
 * the tests run without privileges, and in namespaces of their own, so they reach no network and no other process.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import type { NativeCommand } from "../../../sim/linux/command.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { Obstacle } from "../../../sim/linux/ptrace/errors.ts";

interface Suite {
  /** Runs these tests, or all. It prints the lines of `go test -v`. */
  commandOf(tests?: readonly string[]): NativeCommand;
  /** Whether one process can run several tests, so that the first one without a result has ended it. */
  readonly isSequential: boolean;
}

const goSuites = ["os", "net", "syscall", "time", "os/exec", "os/signal"];
const pythonSuites = ["test_socket", "test_threading", "test_select", "test_poll", "test_epoll", "test_mmap"];
const leftOut = new Map([["TestSplice", "it is not run, because its gigabytes would take minutes"]]);
const [limitMs, callsMax] = [1_800_000, 400_000];

const [given = "reports/out/outside-tests", ...chosen] = process.argv.slice(2);
const folder = resolve(given);

function goSuite(name: string): Suite {
  const program = join(folder, `${basename(name)}.test`);
  if (!existsSync(program)) execFileSync("go", ["test", "-c", "-vet=off", "-o", program, name], { stdio: "inherit" });
  const directory = join(execFileSync("go", ["env", "GOROOT"], { encoding: "utf8" }).trim(), "src", name);
  // Without its root, the tests that would compile a program are skipped.
  const variables = new Map([["GOROOT", "/missing"]]);
  const words = [program, "-test.short", "-test.v", "-test.timeout=10m"];
  return {
    commandOf: (tests) => ({
      words: [...words, `-test.run=^(${tests?.join("|") ?? "Test.*"})$`],
      variables,
      directory,
    }),
    isSequential: false,
  };
}

/** It leaves out the families of sockets beside IP and Unix, because a network namespace does not confine all of them. */
const pythonDriver = `
import importlib, re, socket, sys, unittest
# With this constant, the import of test_socket would open /dev/vsock.
vars(socket).pop("IOCTL_VM_SOCKETS_GET_LOCAL_CID", None)
def cases(suite):
    for each in suite:
        yield from cases(each) if isinstance(each, unittest.TestSuite) else [each]
for case in cases(unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module("test." + sys.argv[1]))):
    name = case.id().split(".", 2)[2]
    if re.search("VSOCK|HyperV|Bluetooth|Qipcrtr|CAN|ISOTP|J1939|RDS|TIPC|CryptoAPI", name): continue
    if len(sys.argv) > 2 and name not in sys.argv: continue
    result = unittest.TestSuite([case]).run(unittest.TestResult())
    for _, text in result.errors + result.failures: print(text)
    print("\\n---", "FAIL:" if not result.wasSuccessful() else "SKIP:" if result.skipped else "PASS:", name, *[why for _, why in result.skipped], flush=True)`;

function pythonSuite(name: string): Suite {
  const python = execFileSync(process.env["PYTHON"] ?? "python3", ["-c", "import sys; print(sys.executable)"]);
  const words = [`${python}`.trim(), "-c", pythonDriver, name];
  return { commandOf: (tests = []) => ({ words: [...words, ...tests] }), isSequential: true };
}

/** Each test that has ended, with undefined if it has passed, or else with the last lines before its result. */
function resultsIn(lines: readonly string[]): ReadonlyMap<string, string | undefined> {
  const results = new Map<string, string | undefined>();
  let output: string[] = [];
  for (const line of lines) {
    const [, outcome, test = "", rest = ""] = /^--- (PASS|FAIL|SKIP): (\S+)(?: \(.*s\))?(.*)/.exec(line) ?? [];
    if (outcome === undefined) output.push(...(/^(?:=== |\s*$)/.test(line) ? [] : [line.trim()]));
    else {
      results.set(test, outcome === "PASS" ? undefined : `${outcome}${rest} ${output.slice(-3).join(" | ")}`);
      output = [];
    }
  }
  return results;
}

function passedOnLinux(name: string, suite: Suite): readonly string[] {
  const path = join(folder, `${basename(name)}.linux.txt`);
  if (!existsSync(path)) {
    const { words, variables = [], directory = mkdtempSync(join(folder, "work-")) } = suite.commandOf();
    const namespaces = [
      "--user",
      "--map-user=1000",
      "--map-group=1000",
      "--keep-caps",
      "--net",
      "--pid",
      "--fork",
      "--mount-proc",
    ];
    const script = 'ip link set lo up && setpriv --inh-caps=-all --ambient-caps=-all "$@"; exit';
    const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", HOME: folder, ...Object.fromEntries(variables) };
    const { stdout, stderr } = spawnSync("unshare", [...namespaces, "sh", "-c", script, "sh", ...words], {
      cwd: directory,
      env,
      maxBuffer: 2 ** 28,
    });
    if (stdout.length === 0) throw new Error(`${name} does not run on Linux: ${stderr}`);
    writeFileSync(path, stdout);
  }
  return [...resultsIn(readFileSync(path, "utf8").split("\n"))].flatMap(([test, why]) =>
    why === undefined ? test : [],
  );
}

/** Yields each test that does not pass, with the reason. */
function* failuresAsGuest(suite: Suite, tests: readonly string[]): Generator<string> {
  for (const [test, why] of leftOut) if (tests.includes(test)) yield `${test}: ${why}`;
  for (let open = tests.filter((test) => !leftOut.has(test)); open.length > 0;) {
    const batch = suite.isSequential ? open : open.slice(0, 1);
    let calls = 0;
    const onCall = (): void => {
      if (++calls > callsMax) throw new Obstacle(`makes more than ${callsMax} calls`);
    };
    const commands = [suite.commandOf(batch)];
    const { lines, obstacle, exitCode } = runAlone(
      machineWithData(),
      (start) => new NativeGuest({ ...start, commands, onCall }),
      limitMs,
    );
    const results = new Map(resultsIn(lines));
    const unfinished = batch.find((test) => !results.has(test));
    const end =
      exitCode === undefined
        ? "it does not end"
        : `exit code ${exitCode}: ${lines.find((line) => /^(?:panic|fatal)/.test(line)) ?? lines.at(-1)}`;
    if (unfinished !== undefined) results.set(unfinished, obstacle ?? end);
    for (const [test, why] of results) if (why !== undefined) yield `${test}: ${why.slice(0, 300)}`;
    open = open.filter((test) => !results.has(test));
  }
}

mkdirSync(folder, { recursive: true });
for (const name of chosen.length > 0 ? chosen : [...goSuites, ...pythonSuites]) {
  const suite = name.startsWith("test_") ? pythonSuite(name) : goSuite(name);
  const tests = passedOnLinux(name, suite);
  let passed = tests.length;
  for (const failure of failuresAsGuest(suite, tests)) {
    console.log(`  ${failure}`);
    passed -= 1;
  }
  console.log(`${name}: ${passed} of the ${tests.length} tests that pass on Linux`);
}
