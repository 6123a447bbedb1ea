/*
 * Folders of test commands on real processes.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import { folderTemplate } from "../../../../reports/cli/init/templates.ts";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import type { PointFault } from "../../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { orderService, setOfFiles } from "../../../sim/targets/folder/history-folders.ts";
import { folderWith, reportSetup } from "../../../sim/targets/folder/scripts.ts";
import { whyNoFuse } from "../../drill/disk/why.ts";
import { createFolders, directory, drill, nothingIsLeft, planFile, temporary } from "../../drill/drill-process.ts";
import { whyNoNamespaces } from "../../drill/namespaces/why.ts";

async function drilled(target: string, ...flags: readonly string[]) {
  const { code, stdout, stderr } = await drill(
    "--verbose",
    "--target",
    target,
    "--out",
    join(directory, "out"),
    ...flags,
  );
  nothingIsLeft();
  return { code, text: stdout + stderr };
}

const drilledWith = (target: string, change: (baseline: Plan) => Plan) =>
  drilled(target, "--plan", ...baselinesOf(readTestFolder(target), 1).map((plan) => planFile(change(plan))));

const at = (point: number, by: PointFault["by"]) => (plan: Plan) =>
  withCommands(plan, { pointFaults: [{ by, node: "test", during: "drivers", point }] });

const ending = (code: number, text: string) => ({ code, text: expect.stringContaining(text) });

const lack = whyNoNamespaces ?? whyNoFuse;
describe.skipIf(lack)(`a drill of a folder${lack ? ` (${lack})` : ""}`, () => {
  beforeEach(createFolders);

  test.each(["", ":except=powerLoss+failedWrite+failedSync+fullDisk"])(
    "holds for the first folder%s, and lists what it has not tested",
    async (settings) => {
      expect(await drilled(folderWith(folderTemplate) + settings, "--seed", "1")).toEqual(
        ending(0, "only faultline sim makes it"),
      );
    },
  );

  test.each([
    ["kill", "a kill"],
    ["powerLoss", "a power loss"],
    ["failedWrite", "a disk error"],
  ] as const)("makes the fault %s exactly at its point", async (by, words) => {
    const folder = folderWith({
      singleton_driver_make: "set -e; for name in one two three; do mkdir $name; echo $name >/notes/last; done",
      eventually_tell: 'echo "it ends at $(cat /notes/last)"; exit 1',
    });
    expect(await drilledWith(folder, at(3, by))).toEqual(ending(1, `it ends at two, after ${words}`));
  });

  test("plans the crash states of its points, and leaves the one that a plan names", async () => {
    const folder = folderWith({
      first_fill: "for name in a b c; do printf o >$name; done",
      singleton_driver_change: "for name in a b c; do printf N 1<>$name; done",
      eventually_tell: 'case $(cat a b c) in [oN][oN]o | ooN | ?NN) ;; *) echo "it has $(cat a b c)"; exit 1; esac',
    });
    // The four points have 0, 1, 3 and 7 states, and a random power loss each.
    expect(await drilled(`${folder}:except=kill+failedWrite+fullDisk`, "--seed", "0")).toMatchObject({
      text: expect.stringContaining("one of 15 planned faults"),
    });
    const state = { class: "lostWrite", lost: [{ start: 1, end: 2 }] } as const;
    const pointFaults = [{ by: "powerLoss", node: "test", during: "drivers", point: 4, state }] as const;
    expect(await drilledWith(folder, (plan) => withCommands(plan, { pointFaults }))).toEqual(ending(1, "it has NoN"));
  });

  test.each([
    ["true", "so they cannot fail"],
    ["echo wrong; exit 1", "without any fault"],
  ])("does not hold with the check %s", async (check, reason) => {
    expect(await drilled(folderWith({ ...folderTemplate, eventually_intact: check }))).toEqual(ending(1, reason));
  });

  test("checks the history of its commands", async () => {
    expect(await drilled(`${setOfFiles()}:SYNC=sync,except=failedWrite+failedSync+fullDisk`, "--seed", "1")).toEqual(
      ending(0, "holds"),
    );
    expect(await drilledWith(`${setOfFiles()}:SYNC=rm -f 2`, at(99, "kill"))).toEqual(
      ending(1, "read() → [1] (line 5 of /notes/history.jsonl)"),
    );
  });

  test("says that no check of a service without a success was seen to fail", async () => {
    expect(await drilled(`${orderService()}:REFUSES=yes,commandMs=60000`, "--seed", "1")).toEqual(
      ending(0, "no check was seen to fail"),
    );
  });

  test("undoes the work of the drivers, but not that of the set-up", async () => {
    const folder = folderWith({
      Procfile:
        "db: echo $(ls) $(cat tables/schema) >/notes/files; mkdir -m 700 tables; echo kept >tables/schema; until [ -e /notes/go ]; do sleep 0.1; done; : >row; exec sleep 600",
      singleton_driver_go: ": >/notes/go",
      eventually_tell: 'echo "it has $(cat /notes/files)."; exit 1',
    });
    expect(
      await drilledWith(`${folder}:startMs=1000`, (plan) => withCommands(plan, { destruction: "undone" })),
    ).toEqual(ending(1, "it has tables kept."));
  });

  test("keeps its files and daemons inside its machine", async () => {
    const paths = ["/data", "/notes", "/opt", "/tmp"].map((place) => `${place}/faultline-test-${process.pid}`);
    const folder = folderWith({
      singleton_driver_write: `touch ${paths.join(" ")} && ! echo changed >"$TEST_DIR/mine"`,
      eventually_daemon: `env -i setsid -f sh -c 'sleep 600; : ${temporary}' 3>&- && cat /opt/antithesis/test/v1/*/mine`,
      mine: "unchanged",
    });
    expect(await drilledWith(folder, at(99, "kill"))).toEqual(ending(0, "holds"));
    expect(paths.filter(existsSync)).toEqual([]);
    expect(readFileSync(join(folder, "mine"), "utf8")).toBe("unchanged");
  });

  test("runs a task once and in its turn, and prints its first failure", async () => {
    const folder = folderWith({
      Procfile: [
        "job (task): mkdir began && echo too early && exit 1; echo job >>/notes/starts",
        "web (after job): echo web >>/notes/starts; exec sleep 600",
      ].join("\n"),
      first_wait: "until grep -q web /notes/starts; do sleep 0.1; done",
      singleton_driver_none: "",
      eventually_tell: "echo the order is $(uniq /notes/starts), and no more; exit 1",
    });
    const faults = [{ atMs: 0, fault: { fault: "kill", target: "web", powerLoss: false } }] as const;
    const { text } = await drilledWith(`${folder}:startMs=1000`, (plan) => ({
      ...plan,
      faults,
      phases: { ...plan.phases, safetyMs: 100 },
    }));
    expect(text).toContain("  job: too early");
    expect(text).toContain("the order is job web, and no more");
  });

  test("gives a service its name and its disk, and starts it again after its own end and after a kill", async () => {
    const folder = folderWith({
      Procfile: "db: mkdir began && exit 1; hostname >>/notes/starts; exec sleep 600\n",
      first_wait: "until [ -s /notes/starts ]; do sleep 0.1; done",
      singleton_driver_find: "getent hosts db && [ ! -e began ]",
      eventually_restarted: 'until [ "$(grep -cx db /notes/starts)" = 2 ]; do sleep 0.1; done',
    });
    const withKill = (plan: Plan): Plan => ({
      ...plan,
      faults: [{ atMs: 0, fault: { fault: "kill", target: "db", powerLoss: false } }],
      phases: { ...plan.phases, safetyMs: 100 },
    });
    expect(await drilledWith(`${folder}:startMs=1`, withKill)).toEqual(ending(0, "at single points"));
  });

  test("waits for a service that reports its set-up after startMs", async () => {
    const folder = folderWith({
      Procfile: `db: sleep 4; : >/notes/up; ${reportSetup}; exec sleep 600\n`,
      singleton_driver_use: "[ -e /notes/up ]",
      eventually_up: "[ -e /notes/up ]",
    });
    expect(await drilled(`${folder}:startMs=1`, "--seed", "1")).toEqual(ending(0, "holds"));
  });

  test.each([
    ["expires", "[ $(($(date +%s) - $(cat /notes/written))) -lt 15 ]", "time alone loses its data"],
    ["ends with its service", "[ $(wc -l </notes/starts) = 1 ]", "violated"],
  ])("makes a control run for data that %s", async (_, isKept, words) => {
    const folder = folderWith({
      Procfile: "db: echo >>/notes/starts; exec sleep 600\n",
      singleton_driver_write: "date +%s >/notes/written",
      eventually_kept: `${isKept} || { echo the data is gone; exit 1; }`,
    });
    const faults = [{ atMs: 0, fault: { fault: "kill", target: "db", powerLoss: false } }] as const;
    const withOutage = (plan: Plan): Plan => ({ ...plan, faults, phases: { ...plan.phases, safetyMs: 16_000 } });
    expect(await drilledWith(`${folder}:startMs=1`, withOutage)).toEqual(ending(1, words));
  });

  test("does not run without namespaces", async () => {
    expect(await drilled(folderWith(folderTemplate), "--network", "proxy")).toEqual(ending(2, "needs namespaces"));
  });
});
