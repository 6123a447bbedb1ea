/*
 * Runs the scripts of the preset for systemd on a stand-in for a node. test/chaos/targets/nodes/hosts runs them on real systemd.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  commandOn,
  faultCommandOf,
  presetOf,
  repairCommandOf,
  runCommand,
} from "../../../../chaos/targets/nodes/control/node-commands.ts";
import { NodeProcesses } from "../../../../chaos/targets/nodes/cycle/node-processes.ts";
import { type Damage, damageNames } from "../../../../chaos/targets/nodes/file/damages.ts";
import type { NodeFault } from "../../../../chaos/targets/nodes/file/node-fault.ts";
import { checkNodes } from "../../../../chaos/targets/nodes/preflight.ts";
import { preflightScript } from "../../../../chaos/targets/nodes/preset/preset.ts";
import { heartbeat } from "../../../../chaos/targets/nodes/preset/timer.ts";
import { tryRepairs } from "../../../../chaos/targets/nodes/repair-trial.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { printedBy } from "../../../kit/printed.ts";
import { patientPlanOf } from "../../drill/patient-plan.ts";
import { type Files, standInNode } from "./stand-in-node.ts";

const all = damageNames.filter((name) => name !== "arm");
const shape = { delayMs: 5, jitterMs: 0, lossPercent: 0, bytesPerSecond: 0 };
const clean = { problems: [], commands: [], notes: [] };
/** Runs the script instead of the calls that begin with this text. */
const quirk = (call: string, script: string): Files => ({ quirk: `case $call in "${call}"*) ${script} ;; esac` });

function nodeWith(files: Files = {}, settings: object = {}) {
  const standIn = standInNode(files, settings);
  const { file, node, peer, control, path, read } = standIn;
  const faultOf = (damage: Damage): NodeFault => ({ node, damage, peer, shape, byMs: 3_600_000, copy: "copy" });
  const run = (script: string) => runCommand(commandOn(file, node, { script }), 240);
  return {
    ...standIn,
    faultOf,
    run,
    make: (...some: Damage[]) => control.make(some.map(faultOf)),
    check: (needed: readonly Damage[]) => run(preflightScript(node, [peer], needed)),
    fireTimer: () => run("sh faultline-drill-etcd.timer"),
    /** The log in each directory of data. */
    data: () => Object.fromEntries(readdirSync(path("it's data")).map((it) => [it, read(`it's data/${it}/wal/0.wal`)])),
    state: () =>
      [
        "unit/SubState",
        "proc/7/status",
        "unit/RestartPreventExitStatus",
        "table",
        "queues",
        "offset",
        "faultline-drill-etcd.timer",
        "run/faultline-drill-etcd/disarm",
      ].map(read),
  };
}

describe.skipIf(process.platform !== "linux")("the preset, whose scripts need Linux's utilities", () => {
  test("each script is valid for sh", () => {
    const { file, faultOf } = nodeWith();
    for (const fault of damageNames.map(faultOf)) {
      for (const command of [faultCommandOf(file, fault), repairCommandOf(file, fault) ?? expect.fail(fault.damage)]) {
        for (const input of [command.script, command.sent, command.line])
          expect(spawnSync("sh", ["-n"], { input, encoding: "utf8" }), input).toMatchObject({ status: 0, stderr: "" });
      }
    }
  });

  test.each(["drill", "timer", "guard"])("the %s repairs the faults, and leaves nothing", async (route) => {
    const { make, state, control, fireTimer, path, data, read } = nodeWith();
    const before = state();
    // The guard would wait before its fourth login.
    await (route === "guard"
      ? make("arm", "cut", "kill")
      : make("arm", "copy", "cut", "delay", "jump-clock", "pause", "kill"));
    if (route !== "guard") for (const [position, fact] of state().entries()) expect(fact).not.toBe(before[position]);
    if (route === "drill") expect(await control.close()).toEqual(clean);
    else if (route === "timer") await fireTimer();
    else execFileSync("sh", ["-c", `sh ${path("repair-*.sh")}`]);
    expect([state(), data()]).toEqual([before, { member: "old" }]);
    expect(read("calls")).toMatch(/delete table.*systemctl start/s);
  });

  test("the timer's repairs sort as text, and no fault follows them", async () => {
    const { make, fireTimer, path, read } = nodeWith();
    await make("arm", "pause");
    expect(readdirSync(path("run/faultline-drill-etcd")).join()).toMatch(/repair-\d\d-resume/);
    await fireTimer();
    await expect(make("kill")).rejects.toThrow("its timer has repaired it");
    expect(read("unit/SubState")).toBe("running");
  });

  test("the clock is read and reset in the plain locale, also by the timer", async () => {
    const { make, run, read } = nodeWith(quirk("date", '[ "$LC_ALL" = C ] || exit 1'));
    await make("arm", "jump-clock");
    await run("LC_ALL=POSIX sh faultline-drill-etcd.timer");
    expect(read("calls")).toMatch(/^date -s @\d{10}\.\d{3}$/m);
  });

  test("the server is paused during its copy, and only then", async () => {
    const { make, read } = nodeWith(quirk("cp", "cat proc/7/status >during"));
    await make("arm", "copy");
    expect([read("during"), read("proc/7/status")]).toEqual(["State: T", "State: S"]);
  });

  test("the preflight, and so the dry run, names the size of the data that a plan copies", async () => {
    const { file, node } = nodeWith();
    const drilled = {
      ...file,
      nodes: ["n1", "n2", "n3"].map((name) => ({ ...node, name })),
      allowed: ["lostDisk" as const],
    };
    const check = (fault: PlannedFault) =>
      printedBy(() => checkNodes(drilled, [patientPlanOf({ faults: [fault], safetyMs: 1_000 })]).then(() => 0));
    expect((await check(at(0).copyDisk("n1", "old"))).stderr).toContain(
      "note     n1: its data has 1 MiB; a copy pauses",
    );
    expect((await check(at(0).kill("n1"))).stderr).toBe("");
  });

  test("a copy needs twice the size of the data", async () => {
    const free = (size: number) => quirk("df", `printf 'head\\n/dev/sda 9 9 ${size} /\\n'; exit`);
    const message = /needs 2 MiB of free space, but .* has 1 MiB/;
    const { check, make, data, write } = nodeWith(free(2));
    await check(["copy"]);
    write("quirk", free(1)["quirk"] ?? "");
    await expect(check(["copy"])).rejects.toThrow(message);
    await expect(make("arm", "copy")).rejects.toThrow(message);
    expect(data()).toEqual({ member: "old" });
  });

  test("a fault and the timer's repair both hold the node's lock", async () => {
    const tryLock = 'flock -n run/faultline-drill-etcd true || echo "$1" >>locked';
    const { make, fireTimer, read } = nodeWith({
      quirk: `case $call in "systemctl kill"* | "systemctl start"*) ${tryLock} ;; esac`,
    });
    await make("arm", "kill");
    await fireTimer();
    expect(read("locked")).toBe("kill\nstart");
  });

  test("the data directory is synced after a copy, after a restore, and after the swap back", async () => {
    const { make, fireTimer, read } = nodeWith(quirk("sync .", '(cd "$OLDPWD" && echo *) >>synced'));
    await make("arm", "copy", "kill", "restore");
    await fireTimer();
    expect(read("synced")?.split("\n")).toEqual([
      "member member.copy",
      "member member.before-copy",
      "member member.copy",
    ]);
  });

  const restored = { member: "old", "member.before-copy": "new" };
  const startAndCrash = "systemctl start --no-block etcd; systemctl kill --signal=KILL etcd";

  test.each([
    ["has not started", ":", { member: "new" }],
    ["has panicked", `${startAndCrash}; echo 'tocommit(9) is out of range' >journal`, { member: "new" }],
    ["has crashed for another reason", startAndCrash, restored],
    ["runs", "systemctl start --no-block etcd", restored],
  ])("a restore keeps the present data, and so does the timer if the server %s", async (_, script, expected) => {
    const { make, write, data, run, fireTimer, read } = nodeWith();
    await make("arm", "copy");
    write("it's data/member/wal/0.wal", "new");
    await make("kill", "restore");
    expect(data()).toEqual(restored);
    await run(script);
    await fireTimer();
    expect([data(), read("unit/SubState")]).toEqual([expected, "running"]);
  });

  test("a restore refuses a server that still runs", async () => {
    const { make, data } = nodeWith();
    await expect(make("arm", "copy", "restore")).rejects.toThrow("still runs");
    expect(data()).toEqual({ member: "old", "member.copy": "old" });
  });

  const initScript = { "unit/MainPID": "0", "unit/RemainAfterExit": "yes" };
  const tool = (...words: string[]) => ({ "proc/7/comm": `${words[0]}\n`, "proc/7/cmdline": words.join("\0") });
  const listenerIn = (group: string) => ({ listeners: "pid=8", "proc/8/cgroup": `0::/system.slice/${group}\n` });
  /** The unit has the process 8 too. */
  const sparing = (program: string, parent: number): Files => ({
    "unit/KillMode": "process",
    "proc/8/cgroup": "0::/system.slice/etcd.service\n",
    "proc/8/comm": `${program}\n`,
    "proc/8/status": `PPid:\t${parent}\n`,
  });
  const generated = { "unit/UnitFileState": "generated" };

  test.each<[string, Damage, Files]>([
    ["would also hit containerd-shim,", "kill", sparing("containerd-shim", 1)],
    ["would also hit containerd,", "pause", sparing("containerd", 7)],
    ["would also hit backup,", "copy", { ...sparing("backup", 1), "unit/KillMode": "none" }],
    ["WantedBy=default.target", "reboot", generated],
    ["enable it", "reboot", { "unit/UnitFileState": "enabled-runtime", wanted: "  etcd.service\n" }],
    ["has no main process", "kill", initScript],
    ["remove RefuseManualStart", "kill", { "unit/CanStart": "no" }],
    ["remove RefuseManualStop", "stop", { "unit/CanStop": "no" }],
    ["systemd-timesyncd would undo", "jump-clock", { "systemd-timesyncd": "" }],
    ["it has systemd 219, but the preset needs 236", "kill", { version: "systemd 219\n+PAM\n", "unit/LoadState": "" }],
    ["needs iproute2 5.8", "delay", quirk("tc qdisc show dev", "exit 255")],
    ["in the container db,", "kill", tool("conmon", "-c", "1f", "-n", "db")],
    ["in the container etcd-member,", "pause", { ...tool("docker", "run", "--name=etcd-member"), listeners: "" }],
    ["in the container c0c0c0c0c0c0,", "kill", listenerIn(`docker-${"c0".repeat(32)}.scope`)],
    ["is no process of the unit", "kill", listenerIn("other.service")],
  ])("the preflight says %j before a %s", async (reason, damage, files) => {
    await expect(nodeWith(files).check([damage])).rejects.toMatchObject({ reason: expect.stringContaining(reason) });
  });

  test.each<[string, Files]>([
    ["a plain server", {}],
    ["a server with a child", sparing("worker", 7)],
    ["a server below its script", { ...sparing("sh", 1), "unit/MainPID": "8" }],
    ["a helper that ends with the unit", { ...sparing("logger", 1), "unit/KillMode": "mixed" }],
    ["a generated unit that the default target wants", { ...generated, wanted: "default.target\n  etcd.service\n" }],
    ["a container inside the unit", { ...tool("conmon"), "proc/8/cgroup": "0::/etcd.service/libpod-payload-1f\n" }],
  ])("the preflight accepts %s, and changes nothing", async (_, files) => {
    const { check, read } = nodeWith(files);
    await check(all);
    expect(
      read("calls")
        ?.split("\n")
        .filter((it) => !/^(id|ss|df) |show|list|is-active|route get|--version/.test(it)),
    ).toEqual([]);
  });

  test("the operator's own signals may serve a unit with other programs", async () => {
    const commands = { kill: ":", pause: ":" };
    await expect(nodeWith(sparing("containerd-shim", 1), { commands }).check(["kill", "pause", "stop"])).resolves.toBe(
      "\n",
    );
  });

  test("the server of an init script is resumed, and its exits and its log count as untested", async () => {
    const { file, check, make, control, read, path } = nodeWith(initScript, { commands: { start: ":" } });
    await check(["pause", "kill"]);
    await make("arm", "pause");
    const processes = new NodeProcesses(file, { logFileOf: path });
    await processes.opened();
    expect(processes.hasLogs).toBe(false);
    expect((await processes.close())[0]?.reason).toContain("n1: its unit has no main process");
    expect([await control.close(), read("proc/7/status")]).toEqual([clean, "State: S"]);
  });

  test("the trial runs the preset's repairs by both routes, but none of the operator's", async () => {
    const { file, state, read, data } = nodeWith({}, { commands: { resume: "touch ran" } });
    const before = state();
    const beganMs = performance.now();
    await tryRepairs(file, all);
    // More heartbeats would hit the timer's start limit.
    expect(read("calls")?.match(/try-restart/g)?.length ?? 0).toBeLessThan(1 + (performance.now() - beganMs) / 2_500);
    expect([state(), data(), read("ran")]).toEqual([before, { member: "old" }, undefined]);
    for (const call of [/systemctl start/g, /delete table/g, /date -s/g])
      expect(read("calls")?.match(call)).toHaveLength(2);
  });

  test("a heartbeat that is under way does not start the timer again after the last repair", async () => {
    const timer = "faultline-drill-etcd.timer";
    const slowRestart = quirk("systemctl try-restart", `touch restarts; timeout 1 tail -f /dev/null; touch ${timer}`);
    const { file, node, make, run, fireTimer, read } = nodeWith(slowRestart);
    await make("arm");
    const beating = run(heartbeat(presetOf(file, node) ?? expect.fail("no preset")));
    await expect.poll(() => read("restarts")).toBe("");
    await Promise.all([fireTimer(), beating]);
    expect(read(timer)).toBeUndefined();
  });

  test.each<[RegExp, Files]>([
    [/command start .* healthy node.*: denied$/, quirk("systemctl start", "echo denied >&2; exit 1")],
    [/script of the timer .*: denied;/, quirk("nft", '[ -z "$IN_SERVICE" ] || { echo denied >&2; exit 1; }')],
    [/command arm .*: denied$/, quirk("systemd-run", "echo denied >&2; exit 1")],
    [/lacks sch_netem.*kernel-modules-extra/, quirk("tc qdisc add dev lo parent", "exit 2")],
  ])("the trial refuses a node with %s, and leaves nothing", async (message, files) => {
    const { file, state } = nodeWith(files);
    const before = state();
    await expect(tryRepairs(file, all)).rejects.toThrow(message);
    expect(state()).toEqual(before);
  });

  test.each<[Damage, string, string]>([
    ["cut", "rm table", "n1: its partition ended early"],
    ["delay", ": >queues", "n1: its delay ended early"],
  ])("a %s that another program has ended gets a note", async (damage, script, note) => {
    const { make, run, control } = nodeWith();
    await make("arm", damage);
    await run(script);
    expect(await control.close()).toEqual({ ...clean, notes: [expect.stringContaining(note)] });
  });

  test.each<[string, Damage, string, string?]>([
    ["systemctl kill --signal=CONT", "pause", "the process 7 of etcd is paused"],
    ["systemctl start", "kill", "the unit etcd has the state dead"],
    ["systemctl daemon-reload", "kill", "now has RestartPreventExitStatus=SIGKILL"],
    ["systemctl stop", "kill", "the timer faultline-drill-etcd remains", "systemctl stop"],
    ["nft add", "cut", "the table inet faultline_etcd remains", "delete table"],
    ["tc qdisc del", "delay", "the queue fa17 remains", "tc qdisc del"],
    ["date -s", "jump-clock", "its clock has moved ahead by 3", "date -s -3"],
  ])("if %j succeeds without an effect, the end state shows it", async (call, damage, problem, repair) => {
    const { make, write, control, read } = nodeWith();
    await make("arm", damage);
    write("quirk", quirk(call, "exit 0")["quirk"] ?? "");
    const { problems, commands } = await control.close();
    expect(problems).toEqual([expect.stringContaining(problem)]);
    write("calls", "");
    for (const line of commands) execFileSync("sh", ["-c", line]);
    expect(read("calls")).toEqual(repair === undefined ? "" : expect.stringContaining(repair));
  });

  test.each<[string, object]>([
    ["sed -i /saddr/d rules", {}],
    [":", { problems: [expect.stringContaining("block a node: ip filter input: ip saddr 192.0.2.2 drop")] }],
    [": >rules", { problems: [expect.stringContaining("lost rules: ip filter input: tcp dport 23 drop")] }],
    ["sed -i s/2.2/2.1/ rules", { problems: [expect.stringContaining("192.0.2.1 drop")] }],
    ...Object.entries({
      "echo drop >policy": "new policies: ip filter input: drop",
      "echo elements = { {peer}, 192.0.2.9 } >elements": "192.0.2.2 in the set ip filter cut",
      "echo add cut {peer} >ipsets": "192.0.2.2 in the ipset cut",
      "echo blackhole {peer} >routes": "192.0.2.2 in a route that drops",
    }).map(([rest, text]): [string, object] => [
      `sed -i /saddr/d rules; ${rest}`,
      { problems: [expect.stringContaining(text)] },
    ]),
    ["sed -i s/2.2/2.22/ rules", { notes: [expect.stringContaining("it has new rules")] }],
    [
      "sed -i /saddr/d rules; echo qdisc netem 1: dev eth0 >queues",
      { problems: [expect.stringContaining("netem on eth0")] },
    ],
  ])("without the preset, rules and queues are compared after the heal %j", async (heal, expected) => {
    const commands = { cut: "echo ip saddr {peer} drop >>rules", heal };
    const { make, control } = nodeWith(
      { rules: "tcp dport 23 drop\n" },
      { systemd: undefined, address: "node.invalid", commands },
    );
    await make("cut");
    expect(await control.close()).toEqual({ ...clean, ...expected });
  });

  test.each([
    ["ip saddr 192.0.2.77 reject", ": >rules", "it has lost rules"],
    ["ip saddr @cut accept", "echo elements = { 192.0.2.2 } >elements", "it now has 192.0.2.2"],
  ])("another program's change around the rule %j is only a note", async (rule, change, note) => {
    const { make, control } = nodeWith(
      { rules: `${rule}\n` },
      { systemd: undefined, commands: { cut: ": {peer}", heal: change } },
    );
    await make("cut");
    expect(await control.close()).toEqual({ ...clean, notes: [expect.stringContaining(note)] });
  });

  test("a change that no command of the run can have caused is no difference", async () => {
    const { make, run, control } = nodeWith({}, { commands: { delay: ":", undelay: ":" } });
    await make("arm", "cut");
    await run("date -s '99 seconds'; echo ip saddr 192.0.2.2 drop >rules; systemctl stop --now etcd");
    expect(await control.close()).toEqual(clean);
  });
});
