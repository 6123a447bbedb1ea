/*
 * Single runs of small folders: tasks, the cache of an initialization, and the date.
 */
import assert from "node:assert";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { baselinesOf } from "../../../../scenarios/targets/folder/search/plans.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { shellOf } from "../../../../sim/targets/folder/commands.ts";
import { initializationsOf } from "../../../../sim/targets/folder/initialization.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope, runOnGuests } from "../../../../sim/targets/scope.ts";
import { findCertificates } from "../../../../sim/targets/store/certificates.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { whyNotNative } from "../../linux/native.ts";
import { folderWith } from "./scripts.ts";

async function runOf(target: string, changes: Partial<Plan> = {}) {
  const [guest, [bare]] = [await guestOfTarget(target), baselinesOf(readTestFolder(target), 1)];
  assert(guest?.kind === "folder" && bare);
  const [plan, folder] = [{ ...subjectOf(guest).complete(bare), ...changes }, keptFolder(guest.folder)];
  const remarks: string[] = [];
  const { result } = await runOnGuests(
    plan,
    { ...defaultMode, onProgress: ({ remark }) => remark && remarks.push(remark) },
    { tellsEnds: true },
  );
  return {
    plan,
    digest: result.digest,
    remarks,
    untested: result.untested?.map(({ name }) => name),
    lines: result.logLines?.map(({ text }) => text),
    problems: result.checks.flatMap(({ violations }) => violations.map(({ text, remedy }) => `${text}; ${remedy}`)),
    isCached: initializationsOf(plan, folder, shellOf(folder)).get("db")?.value !== undefined,
  };
}

const idle = { singleton_driver_a: "", eventually_a: "" };
const stay = "exec sleep 9999";
const lack = whyNotNative();

describe.skipIf(lack)(`the start of a folder${lack ? ` (${lack})` : ""}`, () => {
  test("a task runs once and in its turn, also if a repair starts all machines", async () => {
    const Procfile = `web (after job): echo web; ${stay}\njob (task, after db): sleep 30; echo job\ndb: sleep 3; echo db; ${stay}`;
    const faults: Plan["faults"] = [{ atMs: 0, fault: { fault: "kill", target: "db", powerLoss: false } }];
    const run = await runOf(folderWith({ ...idle, Procfile, first_a: "echo first", eventually_a: "sleep 60" }), {
      faults,
    });
    expect(run).toMatchObject({ lines: ["db", "job", "web", "first", "db"], problems: [], remarks: [] });
  });

  test("the user learns once of a service that ends, and gets the remedy", async () => {
    expect(await runOf(folderWith({ ...idle, Procfile: "job: echo migrated" }))).toMatchObject({
      remarks: [expect.stringMatching(/job has ended with exit code 0.*\n {2}job: migrated$/)],
      problems: [expect.stringContaining('"job (task):"')],
    });
  });

  test("the report of a failed start has only the errors of the other services", async () => {
    const Procfile = `db: echo welcome; echo ERROR: wrong password; ${stay}\nweb: echo no login; exit 1`;
    const { story } = await guestScope.explain((await runOf(folderWith({ ...idle, Procfile }))).plan);
    const steps = story?.map(({ kind, text }) => `${kind} ${text}`).join();
    expect(steps).toMatch(/wrong password.*no login|no login.*wrong password/);
    expect(steps).not.toMatch(/welcome|fault/);
  });

  test("a task that keeps failing is reported with its first error too", async () => {
    const Procfile = `db: ${stay}\njob (task): [ -e f ] && echo dirty || echo syntax error; : >f; exit 1`;
    expect((await runOf(folderWith({ ...idle, Procfile }))).problems.join()).toContain(
      "dirty (at first: syntax error)",
    );
  });

  test("a service that breaks under a patient driver gets few starts, and is reported", async () => {
    const Procfile = "db: [ -e f ] || { : >f; sleep 8; }; echo broken; exit 1";
    const { lines, problems } = await runOf(folderWith({ ...idle, Procfile, singleton_driver_a: "sleep 120" }));
    expect(problems).toEqual([expect.stringContaining("db ends after each start: broken")]);
    expect(lines?.length).toBeLessThan(60);
  });

  const files = {
    ...idle,
    helper_init: 'dd if=/dev/zero of=/dev/null count=1000 status=none; read -r w <"$TEST_DIR/word"; echo $w >made',
    helper_db: `: >/notes/up; read -r w <made; echo $w $1; ${stay}`,
    word: "one\n",
  };
  const [init, db] = ['"$TEST_DIR/helper_init"', 'exec "$TEST_DIR/helper_db"'];
  const listen = `perl -e 'socket S, 2, 1, 0; bind S, pack "Snx12", 2, 8000; sleep $ARGV[0]'`;

  test("a cached initialization keeps its digest and its output, until a file changes that it has read", async () => {
    const folder = folderWith({ ...files, Procfile: `db: [ -e made ] || { ${init}; echo new; }; ${db}` });
    const cold = await runOf(folder);
    expect(cold).toMatchObject({ isCached: true, lines: ["new", "one"], problems: [] });
    expect(await runOf(folder)).toEqual(cold);
    writeFileSync(join(folder, "word"), "two\n");
    expect(await runOf(folder)).toMatchObject({ isCached: true, lines: ["new", "two"] });
  });

  test.each([
    ["appends at each start", `[ -e made ] || ${init}; echo x >>conf; cat conf; ${db}`, true, ["x", "one"]],
    ["waits for its server", `[ -e made ] || ${init}; ${listen} 9999; exit`, true, []],
    ["cannot start twice", `[ ! -e made ] && ${init} && ${db}`, false, ["one"]],
    ["tells its server of the first start", `[ -e made ] || { ${init}; a=new; }; ${db} $a`, false, ["one new"]],
    ["remembers the first start", `[ -e made ] || { ${init}; a=new; }; ${listen} 1; echo $a; ${stay}`, false, ["new"]],
    ["makes contact first", `[ -e made ] || { ${init}; : >/notes/new; }; ${db}`, false, ["one"]],
  ])("a line that %s does the same as without a cache", async (_, line, isCached, lines) => {
    expect(await runOf(folderWith({ ...files, Procfile: `db: ${line}` }))).toMatchObject({
      isCached,
      lines,
      problems: [],
    });
  });

  test("an initialization sees unordered listings, and the time of its start", async () => {
    const line = `[ -e made ] || { ${init}; touch 1 2 3 4 5 6; echo $(date +%M) $(ls -U -I made); }; ${db}`;
    const early = await runOf(folderWith({ ...files, Procfile: `db: ${line}` }));
    expect(early).toMatchObject({ isCached: true, lines: [expect.stringMatching(/^00 (?!1 2 3 4 5 6)\d/), "one"] });
    const late = await runOf(folderWith({ ...files, Procfile: `job (task): sleep 100\ndb (after job): ${line}` }));
    expect(late.lines?.[0]).toMatch(/^01 /);
  });

  test("a service that fails late without a fault is a doubt", async () => {
    const { untested } = await runOf(folderWith({ ...idle, Procfile: "worker: sleep 10; exit 1" }));
    expect(untested).toContain("worker ends with exit code 1 without any fault (no message)");
  });

  test("a new certificate is valid, also after a cached set-up", async () => {
    const folder = folderWith({ ...idle, first_a: ": >f", eventually_a: "date +%s" });
    const words = "req -x509 -newkey ed25519 -nodes -days 1 -subj /CN=a -keyout key.pem -out cert.pem";
    execFileSync("openssl", words.split(" "), { cwd: folder, stdio: "ignore" });
    const [validity] = findCertificates([folder], [], Date.now());
    assert(validity);
    expect((await runOf(folder)).lines).toEqual([`${(validity.fromMs + validity.toMs) / 2_000}`]);
    expect((await runOf(`${folder}:date=2028-03-01T14:30`)).lines).toEqual([`${Date.UTC(2028, 2, 1, 14, 30) / 1_000}`]);
  });
});
