/*
 * Store files whose nodes are native guests, under `faultline sim` and `faultline replay`.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { InvariantViolation } from "../../../core/index.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { toStored } from "../../../scenarios/plan/plan-format.ts";
import { Futexes } from "../../../sim/linux/kernel/futexes.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { printedBy } from "../../kit/printed.ts";
import { whyNoRedis } from "../../kit/redis.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { shortPlan, whyNotNative } from "./native.ts";

const reason = whyNotNative() ?? whyNoRedis();
const faultline = (words: readonly string[]) => printedBy(() => run(words));

/** The built-in Redis with further fields. `redis` and the modules of Node below are in scope. */
function redisWith(fields: string): string {
  const example = join(import.meta.dirname, "../../../chaos/drill/targets/store/examples/redis.ts");
  const code = `
    import { execFileSync } from "node:child_process";
    import redis from ${JSON.stringify(example)};
    const after = (script) => (node) => ["sh", "-c", script + ' && exec "$@"', "sh", ...redis.start(node)];
    export default { ...redis, ${fields} };`;
  return join(temporaryFolder({ "store.mjs": code }), "store.mjs");
}

const logOf = async (plan: Plan): Promise<readonly string[]> =>
  ((await guestScope.explain(plan)).trace ?? []).flatMap(({ lane, text }) => (lane === "n1" ? text : []));

describe.skipIf(reason)(`with Redis${reason ? ` (${reason})` : ""}`, () => {
  test("only a server that syncs survives a power loss, the run repeats, and it has no leak", async () => {
    const faults = [at(300).powerLoss("n1"), at(350).restart("n1")];
    const plan = await shortPlan("redis", faults);
    const [first, again] = [await guestScope.run(plan), await guestScope.run(plan)];
    expect([first.verdict, first.digest]).toEqual(["holds", again.digest]);
    expect(storeIn(plan)?.native?.version).toMatch(/^\d+\.\d+\.\d+$/);
    expect(first.checks).toContainEqual(expect.objectContaining({ name: "leaks", verdict: "holds", judged: 1 }));
    expect((await guestScope.run(await shortPlan("redis:appendfsync=no", faults))).verdict).toBe("violated");
  });

  test("the baseline run learns that each node accepts writes, although its checks have reset the connections", async () => {
    const file = redisWith("nodes: 2, connect: (_, [first]) => redis.connect(first)");
    expect((await guestScope.run(await shortPlan(file))).baseline).toMatchObject({ writesAtEachNode: true });
  });

  test("nodes have the files of initialize, different programs and several processes", async () => {
    const file = redisWith(`
      initialize: () => [["sh", "-c", "mkdir made && echo once >made/file"], ["ln", "-s", "made/file", "link"]],
      nodes: { idle: 1, data: 1 },
      clientsAt: ["data"],
      start: (node) => (node.group === "data" ? [redis.start(node), ["sh", "-c", "cat link; sleep 1000"]] : ["sleep", "1000"]),
      connect: (node) => (node.group === "data" ? redis.connect(node) : { disconnect() {} })`);
    const { verdict, trace, history } = await guestScope.explain(await shortPlan(file));
    expect(new Set(history.flatMap((event) => (event.type === "call" ? event.member : [])))).toEqual(new Set(["n2"]));
    expect([verdict, trace]).toEqual(["holds", expect.arrayContaining([expect.objectContaining({ text: "once" })])]);
  });

  test("a node gets the variables of the SDKs", async () => {
    const plan = await shortPlan(redisWith(`start: after("echo sdk=$ANTITHESIS_OUTPUT_DIR")`));
    expect(await logOf(plan)).toContain("sdk=/run/antithesis");
  });

  test("only a power loss gives a node a new boot", async () => {
    const faults = [at(100).kill("n1"), at(150).restart("n1"), at(300).powerLoss("n1"), at(350).restart("n1")];
    const file = redisWith(`start: after("echo boot=$(cat /proc/sys/kernel/random/boot_id)")`);
    const ids = (await logOf(await shortPlan(file, faults))).filter((line) => line.startsWith("boot="));
    expect(ids.slice(0, 3).map((id) => ids.indexOf(id))).toEqual([0, 0, 2]);
  });

  test("a broken invariant of the kernel is an error, and no verdict", async () => {
    const [plan, error] = [await shortPlan("redis"), new InvariantViolation("broken")];
    const spy = vi.spyOn(Futexes.prototype, "add").mockImplementation(() => {
      throw error;
    });
    onTestFinished(() => spy.mockRestore());
    await expect(guestScope.run(plan)).rejects.toBe(error);
  });

  test("a new certificate is valid, and each run gets the same one", async () => {
    const file = redisWith(`
      prepare: ({ directory }) => execFileSync("openssl", "req -x509 -newkey ed25519 -nodes -subj /CN=n1 -days 1 -keyout key -out own.pem".split(" "), { cwd: directory, stdio: "ignore" }),
      start: after("openssl verify -CAfile own.pem own.pem && cksum key")`);
    const [first, again] = [await logOf(await shortPlan(file)), await logOf(await shortPlan(file))];
    expect(first).toContain("own.pem: OK");
    expect(again).toEqual(first);
  });

  test("a crash before readiness is a violation, also in the trial; an exit with an error gives no verdict", async () => {
    const trial = await shortPlan(redisWith(`start: () => ["sh", "-c", "kill -ABRT $$"]`));
    const refusing = await shortPlan(redisWith(`start: () => ["false"]`));
    const crashed = await guestScope.run({ ...trial, scenario: "store-faults" });
    expect(crashed.checks.filter(({ verdict }) => verdict === "violated")).toMatchObject([
      { name: "members-stay-up", violations: [{ member: "n1", text: expect.stringContaining("SIGABRT") }] },
    ]);
    expect((await guestScope.run(trial)).verdict).toBe("violated");
    expect((await guestScope.run({ ...refusing, scenario: "store-faults" })).verdict).toBe("unknown");
  });

  test.for([
    ['start: () => ["no-such-server"]', [], /the program no-such-server is not installed; run: apt-get install redis/],
    [
      'initialize: () => ["sh", "-c", "echo broken; exit 3"]',
      [],
      /initialize: sh .* ends with exit code 3 on n1\nbroken/,
    ],
    ["", ["--guest", "wasm"], /cannot run as WebAssembly: the file names no Go package for redis-server; give --guest/],
    ['start: () => ["sh", "-c", "sleep 9 &"]', [], /its log is empty \(exit code 0\); .* keep it in the foreground/],
    ['prepare: () => execFileSync("no-such-server")', [], /ENOENT\nto install the server, run: apt-get install redis/],
    ['logs: ["/var/log/a"]', [], /store.logs.*names no files in a node's directory; give a relative path/],
    ['version: ["false"]', [], /the command of version failed; to install the server, run: apt-get install redis/],
    [`start: after("perl -e 'syscall 216'")`, [], /perl on n1 needs remap_file_pages, which the simulator lacks/],
    [
      'start: () => ["mkdir", "/var/lib/kv"]',
      [],
      /n1 does not start: .*\n.* have failed: mkdir \/var\/lib\/kv \(EROFS\)/,
    ],
    ['start: () => ["sh", "-c", "chroot /; sleep 9999"]', [], /n1 is not ready .* may offer: chroot \(EPERM\)/s],
    ['initialize: () => ["chroot", "/"]', [], /initialize: chroot .* may offer: chroot \(EPERM\)/s],
  ] as const)("{ %s } %j ends the command", async ([fields, flags, message]) => {
    const words = ["sim", "--jobs", "1", "--target", redisWith(fields), ...flags, "--out", temporaryFolder()];
    expect(await faultline(words)).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
  });

  test("a replay names what differs from the system of the plan, and writes a core file", async () => {
    const plan = await shortPlan("redis");
    const store = storeIn(plan) ?? expect.unreachable();
    const files = store.native?.files.map((file) => (file.name === "libc.so.6" ? { ...file, hash: "0" } : file));
    const out = temporaryFolder();
    const path = join(out, "plan.json");
    writeFileSync(
      path,
      JSON.stringify({ ...toStored(plan), store: { ...store, native: { ...store.native, files, processor: "Z80" } } }),
    );
    const { stdout, stderr } = await faultline(["replay", path, "--until-ms", "50", "--debug", "n1", "--out", out]);
    expect(stderr).toMatch(/may differ: libc\.so\.6 differs; the processor is .*, not Z80\n/);
    const [, core = ""] = /^ {2}gdb \S*redis\S* (\S+)$/m.exec(stdout) ?? expect.unreachable(stdout);
    expect(readFileSync(core).includes("*3\r\n$3\r\nset\r\n")).toBe(true);
  });
});
