/*
 * The verdicts on small folders, each with one thing that a real test does.
 */

import assert from "node:assert";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { imageOf } from "../../../../scenarios/disk/tree-image.ts";
import { pointFaultKinds } from "../../../../scenarios/plan/folder-plan.ts";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import { GuestFolder } from "../../../../sim/targets/folder/server.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";
import { folderWith, reportSetup } from "./scripts.ts";

const only = (...kinds: string[]): string =>
  `except=${[...pointFaultKinds, "recovery"].filter((it) => !kinds.includes(it)).join("+")}`;
const confirm = ": >/notes/done";
const check = '[ ! -e /notes/done ] || { read -r x <f; [ "$x" = new ]; } || { echo lost; exit 1; }';
const safe = { first_a: ": >f", singleton_driver_a: `echo new >>f && sync f && ${confirm}`, eventually_a: check };
/** It calls mmap(2) with MAP_SHARED, and lets read(2) store into that memory. */
const storeNew = `echo new | perl -e 'open F, "+<f"; syscall(0, 0, syscall(9, 0, 4, 3, 1, fileno F, 0), 4)'`;
const assertion = '{"antithesis_assert":{"display_type":"Always","message":"sum","hit":true,"condition":false}}';
type Files = { readonly [name: string]: string };

const lack = whyNotNative();
describe.skipIf(lack)(`a folder${lack ? ` (${lack})` : ""}`, () => {
  const search = (files: Files, settings: string) => searched(`${folderWith({ ...safe, ...files })}:${settings}`);

  test.each<[string, Files, string]>([
    ["its driver stops after a disk error", {}, "except="],
    [
      "a failed driver leaves a child",
      { singleton_driver_a: `(sleep 5; ${confirm}) & ${safe.singleton_driver_a}` },
      only("kill", "failedWrite"),
    ],
    [
      "its set-up starts a daemon",
      { first_a: "sleep 999 & echo $! >pid", finally_a: "read -r p <pid; kill -0 $p" },
      only("kill"),
    ],
    [
      "it uses the paths of a template",
      { helper_a: "true", first_a: '/opt/antithesis/test/v1/*/helper_a && "$TEST_DIR/helper_a"' },
      only("kill"),
    ],
    [
      "its driver stops the faults for an unsafe step",
      { singleton_driver_a: `$ANTITHESIS_STOP_FAULTS 3; ${confirm}; echo new >f; sleep 4; : >g` },
      only("kill"),
    ],
    ["only kills hit its data in memory", { first_a: "ln -s /dev/shm/f f" }, only("kill")],
    [
      "serial drivers exclude the others",
      {
        serial_driver_a: "[ ! -e /run/busy ]",
        parallel_driver_a: `: >/run/busy; ${safe.singleton_driver_a}; rm -f /run/busy`,
      },
      only("kill"),
    ],
  ])("holds if %s", async (_, files, settings) => {
    const { verdict, causes, doubts, tried } = await search(files, settings);
    expect([verdict, ...causes, ...doubts]).toEqual(["holds"]);
    expect(tried.map(({ runs }) => runs)).toEqual(tried.map(({ total }) => total));
  });

  test.each<[string, Files, string, RegExp]>([
    [
      "only the notes tell two states apart",
      { singleton_driver_a: `echo new >>f; ${confirm}` },
      only("powerLoss"),
      /lost, after a power loss$/,
    ],
    [
      "it confirms too early",
      { singleton_driver_a: `${confirm}; echo new >>f; sync f` },
      only("kill"),
      /lost, after a kill$/,
    ],
    [
      "it keeps its data in /tmp",
      { first_a: "ln -s /tmp/f f", singleton_driver_a: `echo new >f; ${confirm}` },
      only("powerLoss"),
      /lost/,
    ],
    [
      "it ignores a failed write",
      { singleton_driver_a: `echo new >>f; ${confirm}` },
      only("failedWrite"),
      /lost, after a disk error$/,
    ],
    [
      "it ignores a full disk",
      { singleton_driver_a: `echo new >>f; ${confirm}` },
      only("fullDisk"),
      /lost, after a disk error$/,
    ],
    [
      "it repeats a failed sync",
      { singleton_driver_a: `echo new >>f; sync f || sync f; ${confirm}` },
      only("failedSync"),
      /lost, after a disk error$/,
    ],
    [
      "it crashes after a disk error",
      { singleton_driver_a: `${safe.singleton_driver_a} || kill -SEGV $$` },
      only("failedWrite"),
      /SIGSEGV/,
    ],
    [
      "its recovery rewrites a file in place",
      { eventually_a: `read -r x <f; echo $x >f; ${check}` },
      only("kill", "recovery"),
      /lost, after a kill$/,
    ],
    [
      "its recovery removes its log before it applies it",
      {
        singleton_driver_a: `echo new >log; : >g; ${confirm}; echo new >>f; rm log`,
        eventually_a: `if [ -s log ]; then read -r x <log; rm log; echo $x >>f; fi; ${check}`,
      },
      only("kill", "recovery"),
      /lost, after a kill$/,
    ],
    [
      "it takes a part of a write for the whole",
      {
        singleton_driver_a: `dd if=/dev/zero of=f bs=9000 count=1; [ -s f ] && ${confirm}`,
        eventually_a: '[ ! -e /notes/done ] || [ "$(wc -c <f)" = 9000 ]',
      },
      only("fullDisk"),
      /after a disk error$/,
    ],
    [
      "it sets the mode after the rename",
      { first_a: ": >f; chmod +x f", singleton_driver_a: ": >g; mv g f; chmod +x f", eventually_a: "[ -x f ]" },
      only("kill"),
      /after a kill$/,
    ],
    [
      "it ignores the failed sync of a directory",
      { singleton_driver_a: `echo new >g; sync g || exit; mv g f; sync .; ${confirm}` },
      only("failedSync", "powerLoss"),
      /lost, after a power loss$/,
    ],
    [
      "a reader sees how it mishandles a failed write",
      { singleton_driver_a: "echo new >>f || { mv f g; sleep 3; mv g f; }", anytime_a: "sleep 1; [ -e f ]" },
      only("failedWrite"),
      /anytime_a.*after a disk error$/,
    ],
    [
      "only finally_ notices an ignored failure of a sync",
      { singleton_driver_a: `echo new >>f; sync f; ${confirm}`, finally_a: check, eventually_a: "[ -e f ]" },
      only("failedSync"),
      /finally_a: lost/,
    ],
    [
      "it serves unsynced data after a kill",
      { singleton_driver_a: "echo new >>f; sync f", eventually_a: `[ ! -s f ] || ${confirm}; ${check}; [ -e f ]` },
      only("kill", "powerLoss", "recovery"),
      /lost, after a power loss$/,
    ],
    ...["/run", "/dev/shm", "/var/tmp"].map((place): [string, Files, string, RegExp] => [
      `a kill leaves an empty file in ${place}`,
      {
        singleton_driver_a: `echo 1 >${place}/pid`,
        eventually_a: `[ -e f ] && [ ! -e ${place}/pid -o -s ${place}/pid ]`,
      },
      only("kill"),
      /after a kill$/,
    ]),
    [
      "a kill of its recovery leaves a lock in memory",
      { eventually_a: `[ -e f -a ! -e /run/lock ] || exit; : >/run/lock; rm /run/lock; ${check}` },
      only("kill", "recovery"),
      /after a kill$/,
    ],
    ["its data lies in memory", { first_a: "ln -s /dev/shm/f f" }, only("powerLoss"), /lost, after a power loss$/],
    [
      "a kill leaves a semaphore of System V",
      {
        singleton_driver_a: "perl -e 'semctl(semget(7, 1, 01600), 0, 0, 0)'",
        eventually_a: "[ -e f ] && perl -e 'exit defined semget(7, 1, 0)'",
      },
      only("kill"),
      /after a kill$/,
    ],
    [
      "it sets the time after the rename",
      {
        first_a: "touch -d @9 f old",
        singleton_driver_a: ": >g; mv g f; touch -d @9 f",
        eventually_a: "[ -e f -a ! f -nt old ]",
      },
      only("kill"),
      /after a kill$/,
    ],
    [
      "it writes only through mmap",
      { first_a: "echo old >f", singleton_driver_a: `${storeNew} && ${confirm}` },
      only("powerLoss"),
      /lost, after a power loss$/,
    ],
    ["its set-up fails", { first_a: "echo no; exit 1" }, "except=", /first_a: no, without any fault$/],
    [
      "its set-up breaks an assertion",
      { first_a: `echo '${assertion}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT` },
      "except=",
      /^assertions: always: sum/,
    ],
    ["a command spins", { eventually_a: "while :; do :; done" }, "commandMs=60000", /command-hangs: eventually_a/],
    ["a command hangs", { eventually_a: "sleep 700" }, "except=", /command-hangs: eventually_a/],
    ["a command prints without end", { eventually_a: "yes" }, "outputMb=1", /^budgets: too-much-output/],
    [
      "a service keeps ending",
      { Procfile: "db: echo bad flag; exit 2" },
      "except=",
      /service-keeps-ending: db: bad flag/,
    ],
    [
      "a service aborts once",
      { Procfile: "db: [ -e f ] && exec sleep 999; : >f; kill -ABRT $$" },
      "except=",
      /^members-stay-up/,
    ],
  ])("is violated if %s", async (_, files, settings, cause) => {
    expect(await search(files, settings)).toMatchObject({
      verdict: "violated",
      causes: [expect.stringMatching(cause)],
    });
  });

  test.each<[string, Files, RegExp]>([
    ["its check cannot fail", { eventually_a: "true" }, /so they cannot fail/],
    ["its driver writes no file", { singleton_driver_a: "true" }, /change no file/],
  ])("is unknown if %s", async (_, files, doubt) => {
    expect(await search(files, only("kill"))).toMatchObject({
      verdict: "unknown",
      doubts: [expect.stringMatching(doubt)],
    });
  });

  test("the set-up runs again when a variable or a file that it has read changes", async () => {
    const folder = folderWith({
      ...safe,
      word: "one",
      first_a: 'read -r w <"$TEST_DIR/word"; echo $w $W >g',
      eventually_a: "cat g; false",
    });
    const causeWith = async (value: string) => (await searched(`${folder}:W=${value}`)).causes.join();
    expect([await causeWith("x"), await causeWith("y")]).toEqual([
      expect.stringContaining("one x"),
      expect.stringContaining("one y"),
    ]);
    writeFileSync(join(folder, "word"), "two");
    expect(await causeWith("y")).toContain("two y");
  });

  test("each short cut has the files that its whole plan leaves", async () => {
    const driver = `printf %9000s a >g; printf b 1<>g; mv g f; echo c >>f; ln f h; echo new >f; sync f; ${confirm}`;
    // The check looks at the sizes, so that many states need a run.
    const { finished } = await search({ singleton_driver_a: driver, eventually_a: `[ -s f ]; ${check}` }, onlyCrashes);
    expect(finished.length).toBeGreaterThan(10);
    for (const { guest, plan, inquiry } of finished.map(({ task }) => task)) {
      assert(guest && plan && inquiry?.shortCut);
      const left = await subjectOf(guest).run(
        plan,
        {},
        ({ server }) => server instanceof GuestFolder && server.tester.damaged,
      );
      assert(left);
      assert.deepStrictEqual(imageOf(left), inquiry.shortCut.disk);
    }
  });

  const slowStart = "rm -f /notes/up; sleep 40; : >/notes/up";
  const serve = "sleep 3; echo x >f; exec sleep 9999";
  test.each([
    ["a slow service", `db: ${slowStart}; ${reportSetup}; ${serve}`],
    ["a service that then ends", `db: ${slowStart}; ${serve}\nprobe: [ -e /notes/up ] && ${reportSetup}`],
  ])("the commands wait for the report of %s, and the checks for a restart", async (_, Procfile) => {
    const isUp = "[ -e /notes/up ]";
    const files = { Procfile, first_a: isUp, singleton_driver_a: "sleep 3", eventually_a: isUp };
    const { verdict, causes, doubts } = await search(files, only("kill"));
    expect([verdict, ...causes, ...doubts]).toEqual(["holds"]);
  });

  test("a report has the steps of a driver after its start, and a complaint in spite of a long stack", async () => {
    const stack = `Error: gone\n${"    at check (/check.js:1:1)\n".repeat(9)}\nNode.js v20.19.0`;
    const eventually_a = `[ -s f ] || [ ! -e g ] || { echo '${stack}'; exit 1; }`;
    const { finished } = await search({ singleton_driver_a: ": >g; echo x >>f", eventually_a }, only("kill"));
    expect(finished.map(({ result }) => result.story?.map(({ text }) => text).join())).toContainEqual(
      expect.stringMatching(/^singleton_driver_a starts,test: create \/data\/g \(openat\),.*prints: Error: gone/),
    );
  });

  test("a report has the steps with which a driver ignores a disk error", async () => {
    const files = { singleton_driver_a: `echo new >>f; sync f; ${confirm}` };
    const { finished } = await search(files, only("failedSync"));
    expect(finished.map(({ result }) => result.story?.map(({ text }) => text).join())).toContainEqual(
      expect.stringMatching(/next sync fails,test: fsync \/data\/f fails with EIO,.*test: [a-z ]+ \/notes/),
    );
  });

  test("a report marks a failed write and each gap, and has the last step after a disk error", async () => {
    const many = (count: number): string =>
      Array.from({ length: count }, (_, at) => `: >/run/${count}-${at}`).join("; ");
    const files = { singleton_driver_a: `${many(9)}; echo new >>f; ${many(20)}; ${confirm}` };
    const { finished } = await search(files, only("fullDisk"));
    expect(finished.map(({ result }) => result.story?.map(({ text }) => text).join())).toContainEqual(
      expect.stringMatching(
        /1 step not shown,.*\/data\/f \(4 bytes at \d\) fails with ENOSPC,.*8 steps not shown,.*create \/notes\/done/,
      ),
    );
  });

  test("a rare call and the drivers' points come before most points of a recovery", async () => {
    const many = "for n in a b c d e g h i; do : >$n$1; done";
    const files = {
      singleton_driver_a: `${many}; ${safe.singleton_driver_a}`,
      eventually_a: `: *; set x; ${many}; ${check}`,
    };
    const { finished } = await search(files, only("kill", "failedSync", "recovery"));
    const faults = finished.map(({ task }) => commandsIn(task.plan ?? expect.unreachable()).pointFaults.at(-1));
    expect(faults.slice(0, 14).map((fault) => fault?.by)).toContain("failedSync");
    expect(faults.map((fault) => fault?.during[0]).join("")).toMatch(/^d{10,}(?:r{1,12}d+)?r{50,}$/);
  });

  test("the cause of a service names the kind of its single fault", async () => {
    const Procfile = `db: [ ! -e began ] || : >/notes/again; : >began; ${reportSetup}; ${serve}`;
    const files = { Procfile, singleton_driver_a: "sleep 3", eventually_a: "[ ! -e /notes/again ]" };
    const { causes } = await search(files, "except=failedWrite+fullDisk");
    expect(causes.map((it) => it.split(", ").at(-1))).toEqual([
      "after a kill",
      "after a power loss",
      "after SIGTERM",
      "after rounds of faults",
    ]);
  });

  test("a search of services with a limit begins with each fault and a long outage", async () => {
    const files = { Procfile: `db: ${reportSetup}; ${serve}`, singleton_driver_a: "sleep 3", eventually_a: "true" };
    const { finished } = await searched(folderWith(files), { hasBudget: true, runsMax: 2 });
    const [first, second] = finished.map(({ result }) => result.tally);
    expect(first?.faults).toMatchObject({ shutDown: 1, pause: 1 });
    expect(second?.longestOutageMs).toBeGreaterThan(60_000);
  });

  test("shards divide the points", async () => {
    const target = `${folderWith(safe)}:${only("kill")}`;
    const triedBy = async (index: number) => (await searched(target, { shard: { index, count: 2 } })).tried;
    expect([...(await triedBy(1)), ...(await triedBy(2))].map(({ runs }) => runs)).toEqual([2, 1]);
    expect(await searched(target, { shard: { index: 8, count: 8 } })).toMatchObject({ verdict: "holds", tried: [] });
  });
});
