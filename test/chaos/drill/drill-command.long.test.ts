/*
 * `faultline drill` as users and scripts run it: bad input, machines without the needed privileges, interrupted drills,
 * and what remains afterwards. The plans are short; `drill.long.test.ts` tests the behaviour of the members.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { run as runHere } from "../../../chaos/drill/commands/drill-command.ts";
import type { FaultRow } from "../../../reports/explain/verdict.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { whyNoStockEtcd } from "../stock-etcd.ts";
import { whyNoFuse } from "./disk/why.ts";
import { atMachineSpeed, drillPlanOf, failedChecks, hasNewLeader, leadersOf, runIn } from "./drill-plan.ts";
import { unshared, whyNoNamespaces } from "./namespaces/why.ts";

let directory: string;
/** The directory for temporary files of the drills. */
let temporary: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-drillcommand-"));
  temporary = join(directory, "tmp");
  mkdirSync(temporary);
});
afterEach(() => rmSync(directory, { recursive: true }));

const entry = builtProgram;
const drillCommand = (...args: readonly string[]): readonly string[] => [process.execPath, entry, "drill", ...args];

interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;
}
function begin(command: readonly string[]): Running {
  const [program = "", ...args] = command;
  const child = spawn(program, args, { env: { ...process.env, TMPDIR: temporary }, stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (bytes) => {
    stdout += bytes;
  });
  child.stderr.on("data", (bytes) => {
    stderr += bytes;
  });
  return {
    child,
    ended: new Promise((resolve) => child.once("close", (code) => resolve({ code, stdout, stderr }))),
  };
}
const drill = (...args: readonly string[]) => begin(drillCommand(...args)).ended;

function planFile(plan: Plan): string {
  const path = join(directory, "plan.json");
  writeFileSync(path, JSON.stringify(plan));
  return path;
}

/** For tests of how a drill ends. They need only one member. */
const endlessPlan = (): string => planFile(drillPlanOf([], 240_000, 1));

function isRecorded(runDirectory: string, text: string): boolean {
  const history = join(runDirectory, "history.jsonl");
  return existsSync(history) && readFileSync(history, "utf8").includes(text);
}

/** Processes with this test's directory and that text in their command line. */
function processesOfOurs(text = ""): string[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        const command = readFileSync(`/proc/${name}/cmdline`, "utf8");
        return command.includes(temporary) && command.includes(text);
      } catch {
        return false; // it ended since readdir
      }
    });
}
const nothingIsLeft = (): void => {
  expect(processesOfOurs()).toEqual([]);
  expect(readdirSync(temporary).filter((name) => name.startsWith("faultline-"))).toEqual([]);
  expect(readFileSync("/proc/mounts", "utf8")).not.toContain(temporary);
};

describe("a drill refuses wrong arguments with an error that names them", () => {
  test.each([
    [["--network", "wrong"], '--network "wrong" is unknown; use proxy, netns or auto'],
    [
      ["steady", "--network", "netns", "--target", "127.0.0.1:1"],
      "--network netns does not work with a running cluster",
    ],
    [["--member-flag=--data-dir=/x"], '--member-flag: "--data-dir=/x" is a flag that the drill sets itself'],
    [["--release", "/bin/sh"], "--release works with --target etcd only"],
    [["--file-system", "zfs"], '--file-system "zfs" is unknown; use posix or ext4'],
    [["nonsense"], 'no scenario is named "nonsense"; faultline list scenarios shows all'],
    [["leader-kiled"], 'no scenario is named "leader-kiled"; did you mean leader-killed?'],
    [["combind"], "did you mean combined?"],
    [["full-disks"], "the topic full-disks runs only in the scenario combined"],
    [["store-faults"], "scenario store-faults needs another store"],
    [["auto-compaction"], "scenario auto-compaction runs only in the simulator: "],
    [["--plan", "/nowhere/plan.json"], "--plan /nowhere/plan.json does not exist; use the plan.json of a run"],
    [["steady", "--plan", entry], "exclude each other; remove one"],
    [["--plan", entry], `--plan ${entry}: `],
  ])("%j", async (args, said) => {
    const { code, stdout, stderr } = await printedBy(() => runHere(args));
    expect(stderr).toContain(said);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  });

  test.skipIf(whyNoStockEtcd !== undefined)("a scenario that only Faultline's own members support", async () => {
    const { code, stderr } = await printedBy(() => runHere(["lease-reads", "--target", "etcd"]));
    expect(stderr).toContain("scenario lease-reads works with --target faultline only: etcd has no lease reads");
    expect(code).toBe(2);
  });
});

test("--probe lists each supported fault and starts no member", async () => {
  const { code, stdout } = await drill("--probe");
  expect(code).toBe(0);
  expect(stdout).toContain("--target faultline --network proxy:");
  expect(stdout).toMatch(/cut links {4} yes {2}a proxy in front of each member drops bytes/);
  expect(stdout).toMatch(/power loss {3} yes/);
  nothingIsLeft();
});

test("Ctrl-C ends the run in order: the report is written, and nothing is left behind", async () => {
  const out = join(directory, "out");
  const running = begin(drillCommand("--plan", endlessPlan(), "--out", out));
  await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"return"'), "an answer to a client");
  running.child.kill("SIGINT");
  const { code, stdout } = await running.ended;
  expect(stdout).toContain("unknown  steady");
  expect(code).toBe(130);
  expect(existsSync(join(out, "steady-11-faultline", "report.html"))).toBe(true);
  nothingIsLeft();
});

test.skipIf(whyNoFuse !== undefined).each(["SIGINT", "SIGKILL"] as const)(
  `%s while a member waits for its disk leaves no process and no mount ${whyNoFuse ?? ""}`,
  async (signal) => {
    const out = join(directory, "out");
    const stall = { fault: "interrupt", after: "logSyncStarted", by: "stallDisk", target: "self" } as const;
    const plan = drillPlanOf([{ atMs: 0, fault: { ...stall, count: 1, delayMs: 0, forMs: 200_000 } }], 240_000, 1);
    const { child, ended } = begin(drillCommand("--plan", planFile(plan), "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"slowFile"'), "the stalled disk");
    expect(readFileSync("/proc/mounts", "utf8")).toContain(temporary);
    child.kill(signal);
    // The server of the disks shares the drill's standard error, so this also waits for its end.
    await ended;
    await waitUntil(() => processesOfOurs().length + readdirSync(temporary).length === 0, "the removal");
    nothingIsLeft();
  },
);

/** The process and all its descendants, parents first. */
const familyOf = (pid: number): number[] => [
  pid,
  ...readdirSync(`/proc/${pid}/task`)
    .flatMap((task) => readFileSync(`/proc/${pid}/task/${task}/children`, "utf8").match(/\d+/g) ?? [])
    .flatMap((child) => familyOf(Number(child))),
];

test.skipIf(whyNoFuse !== undefined)(
  `the next drill removes what a killed job has left, but nothing of a running drill ${whyNoFuse ?? ""}`,
  async () => {
    const out = join(directory, "out");
    const slow = { fault: "slowFile", target: "n1", call: "rename", file: "any", byMs: 1 } as const;
    const plan = drillPlanOf([{ atMs: 0, fault: slow }], 240_000, 1);
    const { child, ended } = begin(drillCommand("--plan", planFile(plan), "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"slowFile"'), "the first fault");
    const names = readdirSync(temporary);
    expect((await drill("--probe")).code).toBe(0);
    const family = familyOf(child.pid ?? expect.fail("the drill has no process"));
    // A stopped drill starts no new exit guard, and the old ones end before they can clean up.
    child.kill("SIGSTOP");
    for (const pid of family.toReversed()) process.kill(pid, "SIGKILL");
    await ended;
    expect(readdirSync(temporary)).toEqual(names);
    expect(readFileSync("/proc/mounts", "utf8")).toContain(temporary);
    expect((await drill("--probe")).code).toBe(0);
    nothingIsLeft();
  },
);

test.skipIf(whyNoStockEtcd !== undefined)(
  "a stock etcd that panics on an old copy of its disk breaks no promise: the run is undecided",
  async () => {
    const out = join(directory, "out");
    // The leader remembers the follower's log and tells it to commit entries that the copy lacks.
    const faults: readonly PlannedFault[] = [
      { atMs: 200, fault: { fault: "copyDisk", target: "follower", label: "early" } },
      // Copying etcd's preallocated log takes about a second, and the follower must acknowledge writes after that.
      { atMs: 3_000, fault: { fault: "restoreDisk", label: "early" } },
      { atMs: 3_100, fault: { fault: "restart", target: "all" } },
    ];
    const onEtcd = async (plan: Plan) => {
      rmSync(out, { recursive: true, force: true });
      const { child, ended } = begin(drillCommand("--plan", planFile(plan), "--target", "etcd", "--out", out));
      const hasPanicked = () => isRecorded(join(out, "steady-11-etcd"), "by itself");
      await waitUntil(() => hasPanicked() || child.exitCode !== null, "the panic or the end of the drill");
      // The final reads would wait 30 s for the member that panics.
      child.kill("SIGINT");
      const printed = await ended;
      return { ...printed, ...runIn(join(out, "steady-11-etcd")) };
    };
    const { stdout } = await atMachineSpeed(drillPlanOf(faults, 5_000), onEtcd, (run) =>
      run.stdout.includes("by itself"),
    );
    const panic =
      /n\d ended by itself at \d+ ms \(exit code 2\); last log message: panic: tocommit\(\d+\) is out of range/;
    expect(stdout).toMatch(
      new RegExp(`unknown members-stay-up: etcd does not promise to survive an old copy of a disk: ${panic.source}`),
    );
    expect(stdout).not.toContain("violated");
    nothingIsLeft();
  },
);

test("the members and their files are gone after the drill is killed", async () => {
  const running = begin(drillCommand("--plan", endlessPlan(), "--out", join(directory, "out")));
  await waitUntil(() => processesOfOurs("--data-dir").length === 1, "the member");
  running.child.kill("SIGKILL");
  await waitUntil(() => processesOfOurs().length === 0, "the end of the member");
  await waitUntil(() => !readdirSync(temporary).some((name) => name.startsWith("faultline-drill")), "no files");
});

describe.skipIf(whyNoNamespaces !== undefined)(`with --network netns ${whyNoNamespaces ?? ""}`, () => {
  const inside = (script: string, command: readonly string[]): readonly string[] => {
    const quoted = command.map((word) => `'${word}'`).join(" ");
    return [...unshared(), "sh", "-c", `set -e; ${script}; exec ${quoted}`];
  };

  /** @param wrap returns the command that runs the drill's command */
  const withNamespaces =
    (target: string, wrap = (command: readonly string[]) => command) =>
    async (plan: Plan) => {
      const args = ["--plan", planFile(plan), "--target", target, "--network", "netns", "--json"];
      const { code, stdout, stderr } = await begin(wrap(drillCommand(...args, "--out", join(directory, "out")))).ended;
      if (stdout === "") throw new Error(stderr);
      const json: { verdict: string; network: string; run: string; faults: FaultRow[] } = JSON.parse(stdout);
      return { code, stderr, ...json, ...runIn(json.run) };
    };

  const linkFaults: readonly PlannedFault[] = [
    { atMs: 200, fault: { fault: "isolate", target: "leader" } },
    { atMs: 1_400, fault: { fault: "healNetwork" } },
    { atMs: 1_600, fault: { fault: "clogLinks", target: "leader" } },
    { atMs: 2_000, fault: { fault: "healNetwork" } },
    { atMs: 2_200, fault: { fault: "cutOneWay", from: "n1", to: "n2" } },
    {
      atMs: 2_200,
      fault: {
        fault: "linkLaw",
        law: { minDelayMs: 5, maxDelayMs: 20, lossPpm: 20_000, duplicatePpm: 0, reorderPpm: 0 },
      },
    },
    { atMs: 2_900, fault: { fault: "healNetwork" } },
  ];

  test("link faults drop packets, an isolated leader is replaced, and all checks hold", async () => {
    const links = execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" });
    const run = await atMachineSpeed(drillPlanOf(linkFaults, 3_000), withNamespaces("faultline"), hasNewLeader);
    expect(run.faults.filter(({ result }) => result !== "done")).toEqual([]);
    expect(run.faults.map(({ detail }) => detail)).toContain("delay 5..20 ms by a proxy, 20000 ppm of packets lost");
    expect(failedChecks(run)).toEqual([]);
    expect(run).toMatchObject({ code: 0, network: "netns" });
    expect(leadersOf(run).length).toBeGreaterThan(1);
    nothingIsLeft();
    expect(execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" })).toBe(links);
  });

  test.skipIf(whyNoStockEtcd !== undefined)("link faults drop packets of a stock etcd", async () => {
    const run = await atMachineSpeed(drillPlanOf(linkFaults, 3_000), withNamespaces("etcd"), hasNewLeader);
    expect(run.faults.filter(({ result }) => result !== "done")).toEqual([]);
    expect(failedChecks(run)).toEqual([]);
    expect(leadersOf(run).length).toBeGreaterThan(1);
    nothingIsLeft();
  });

  test("a member's disk is filled completely, and all checks hold", async () => {
    const plan = drillPlanOf(
      [
        { atMs: 200, fault: { fault: "fillDisk", target: "n1" } },
        { atMs: 2_000, fault: { fault: "mendDisk", target: "n1" } },
        { atMs: 2_000, fault: { fault: "disarmAlarms" } },
      ],
      2_200,
    );
    const run = await atMachineSpeed(plan, withNamespaces("faultline"));
    expect(run.faults[0]?.detail).toMatch(/^its disk is full: the last \d{8,} bytes were written$/);
    expect(failedChecks(run)).toEqual([]);
    nothingIsLeft();
  });

  const asOtherUser = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  /** Needs root to change the user, and a checkout that other users can read. */
  const canRunAsOtherUser = (): boolean =>
    process.getuid?.() === 0 && spawnSync("setpriv", [...asOtherUser.slice(1), "test", "-r", entry]).status === 0;
  test.skipIf(!canRunAsOtherUser())("an ordinary user's drill runs as root of a user namespace", async () => {
    const faults = [
      { atMs: 200, fault: { fault: "isolate", target: "leader" } },
      { atMs: 400, fault: { fault: "fillDisk", target: "follower" } },
    ] as const;
    const out = join(directory, "out");
    mkdirSync(out);
    for (const path of [directory, temporary, out]) chmodSync(path, 0o777);
    const asUser = withNamespaces("faultline", (command) => [...asOtherUser, ...command]);
    const run = await atMachineSpeed(drillPlanOf(faults, 1_000), asUser);
    expect(run.faults.filter(({ result }: FaultRow) => result !== "done")).toEqual([]);
    expect(run.verdict).toBe("holds");
    nothingIsLeft();
  });

  test("Ctrl-C reaches the drill inside the namespaces once, and nothing is left behind", async () => {
    const out = join(directory, "out");
    const running = begin(drillCommand("--plan", endlessPlan(), "--network", "netns", "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline-netns"), '"return"'), "an answer to a client");
    running.child.kill("SIGINT");
    const { code, stdout, stderr } = await running.ended;
    expect(stdout).toContain("unknown  steady");
    expect(stderr.split("to exit immediately").length).toBe(2);
    expect(code).toBe(130);
    nothingIsLeft();
  });

  test("the drill inside the namespaces ends in order when the outer process is killed", async () => {
    const plan = endlessPlan();
    const running = begin(drillCommand("--plan", plan, "--network", "netns", "--out", join(directory, "out")));
    await waitUntil(() => processesOfOurs("--data-dir").length > 0, "the member");
    running.child.kill("SIGKILL");
    // The inner drill keeps the output open until it has written its report.
    await running.ended;
    nothingIsLeft();
  });

  test("without nft, link faults are skipped with that reason", async () => {
    const hidden = "for nft in /usr/sbin/nft /sbin/nft; do [ ! -e $nft ] || mount --bind /dev/null $nft; done";
    const plan = drillPlanOf([{ atMs: 0, fault: { fault: "isolate", target: "leader" } }], 100, 1);
    const { stderr, faults } = await withNamespaces("faultline", (command) => inside(hidden, command))(plan);
    expect(stderr).toMatch(/cut links {4} no {3}nft is not installed/);
    expect(faults[0]).toMatchObject({
      fault: "isolate",
      result: "skipped",
      detail: "nft is not installed",
    });
  });

  test("without namespaces, netns is refused with the reason and auto uses the proxy", async () => {
    const forbidden = "echo 0 > /proc/sys/user/max_net_namespaces";
    const outer = ["unshare", "--user", "--map-root-user", "sh", "-c"];
    const asked = (network: string): readonly string[] => [
      ...outer,
      `${forbidden}; exec ${drillCommand("--probe", "--network", network).join(" ")}`,
    ];
    const refused = await begin(asked("netns")).ended;
    expect(refused.stderr).toMatch(
      /--network netns is not possible on this machine: as root: .*unshare.*--network proxy needs no/,
    );
    expect(refused.code).toBe(2);
    const auto = await begin(asked("auto")).ended;
    expect(auto.stderr).toContain("using --network proxy, because network namespaces are not possible: as root: ");
    expect(auto.stdout).toContain("--network proxy:");
    expect(auto.code).toBe(0);
  });

  test("a full disk below --out ends the drill in order with exit code 3 and the remedy", async () => {
    const out = join(directory, "small");
    mkdirSync(out);
    const small = `ip link set lo up; mount -t tmpfs -o size=800k tmpfs ${out}`;
    const running = begin(inside(small, drillCommand("--plan", endlessPlan(), "--out", out)));
    const { code, stderr } = await running.ended;
    expect(stderr).toContain(`the run cannot be written below ${out}: ENOSPC`);
    expect(stderr).toContain("free some space, or choose another directory with --out");
    expect(code).toBe(3);
    nothingIsLeft();
  });
});
