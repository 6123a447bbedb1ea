/*
 * Single runs of compose folders with BusyBox: the order of starts, health checks, names, and commands in an image.
 */
import assert from "node:assert";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { shownHistoryOf } from "../../../../reports/explain/history/shown-history.ts";
import { runEventsOf } from "../../../../reports/page/diagram/events.ts";
import { onMachines } from "../../../../reports/page/diagram/machines.ts";
import type { PlannedCommands, PointFault } from "../../../../scenarios/plan/folder-plan.ts";
import { victimsOf } from "../../../../scenarios/targets/folder/folder.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { shellOf } from "../../../../sim/targets/folder/commands.ts";
import { initializationsOf } from "../../../../sim/targets/folder/initialization.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { whyNoImages, writeBusyBoxImage } from "../../../kit/images.ts";
import { whyNotNative } from "../../linux/native.ts";
import { folderWith, reportSetup } from "./scripts.ts";

/** The image's commands run the variables DRIVER and CHECK of their service. */
const files = {
  "opt/antithesis/test/v1/main/singleton_driver_a": '#!/bin/sh\neval "$DRIVER"\n',
  "opt/antithesis/test/v1/main/eventually_a": '#!/bin/sh\neval "$CHECK"\n',
};
const stay = "exec sleep 9999";
const sh = (line: string) => ({ image: "app:1", command: ["sh", "-c", line] });
const probe = (line: string) => ({ test: ["CMD-SHELL", line], interval: "2s", timeout: "1s" });
const on = (name: string, state: string) => ({ [name]: { condition: `service_${state}` } });
const at = (by: PointFault["by"], point = 999) => ({
  pointFaults: [{ by, node: "db", during: "drivers", point } as const],
});

let images = "";

async function composed(services: object, networks = {}) {
  const path = folderWith({ "compose.json": JSON.stringify({ services, networks }).replaceAll("$", "$$$$") });
  cpSync(images, join(path, "images"), { recursive: true });
  const guest = await guestOfTarget(`${path}:commandMs=30000`);
  assert(guest?.kind === "folder");
  const folder = keptFolder(guest.folder);
  const [plan] = baselinesOf(folder, 1).map((it) => subjectOf(guest).complete(it));
  assert(plan);
  const run = async (changes: Partial<PlannedCommands> = {}) => {
    const { result, reached } = await runOnGuests(withCommands(plan, changes), defaultMode, {});
    return {
      verdict: result.verdict,
      excused: result.excused,
      faults: result.history.flatMap((it) => (it.type === "fault" ? it.detail : [])),
      drawn: onMachines(runEventsOf(shownHistoryOf(result.history)), result.story ?? []).map(
        (it) => `${it.lane}: ${it.text}`,
      ),
      details: result.checks.map(({ detail }) => detail),
      lines: result.logLines?.map(({ text }) => text),
      untested: result.untested?.map(({ name }) => name),
      sends: reached.survey?.points
        .filter(({ call }) => call === "send")
        .map((it) => `${it.during} ${it.node}>${it.receiver}`),
      problems: result.checks.flatMap(({ violations }) => violations.map(({ text }) => text)),
    };
  };
  return { folder, plan, run };
}

const lack = whyNotNative() ?? whyNoImages();

describe.skipIf(lack)(`runs of containers${lack ? ` (${lack})` : ""}`, () => {
  beforeAll(() => {
    const folder = mkdtempSync(join(tmpdir(), "faultline-test-"));
    images = join(folder, "images");
    writeBusyBoxImage(images, "app:1", { files });
    return () => rmSync(folder, { recursive: true });
  });

  test("a client in its image finds the write that a power loss takes from a server", async () => {
    const { folder, run } = await composed(
      {
        db: {
          ...sh("sleep 3; echo db; exec nc -ll -p 80 -e sh -c 'read it; printf %s $it >>/list; echo =$(cat /list)'"),
          healthcheck: probe("echo noise; echo | nc localhost 80"),
          networks: { net: { ipv4_address: "172.20.0.2", aliases: ["store"] } },
        },
        seed: { ...sh("echo a | nc store 80"), depends_on: on("db", "healthy"), networks: { net: null } },
        once: { ...sh("echo once"), depends_on: on("db", "started"), networks: { net: null } },
        client: {
          ...sh(`id -u >/tmp/id; ${reportSetup}; ${stay}`),
          user: "app",
          depends_on: on("seed", "completed_successfully"),
          networks: { net: null },
          environment: {
            DRIVER: "echo $(id -u) $(cat /tmp/id); echo b | nc 172.20.0.2 80 >/notes/list",
            CHECK: 'it=$(echo | nc db 80); [ $it = $(cat /notes/list) ] || { echo "list$it"; exit 1; }',
          },
        },
      },
      { net: { ipam: { config: [{ subnet: "172.20.0.0/24" }] } } },
    );
    expect(victimsOf(folder)).toEqual(["db", "once"]);
    expect(await run(at("kill"))).toMatchObject({
      verdict: "holds",
      lines: ["once", "db", "=a", "1000 1000", "db"],
      sends: ["drivers client>db", "drivers db>client", "recovery client>db", "recovery db>client"],
    });
    const pointFaults = at("powerLoss").pointFaults.map((it) => ({ ...it, loss: "all" as const }));
    for (const changes of [{ pointFaults }, { destruction: "undone" } as const])
      expect((await run(changes)).problems).toEqual([expect.stringMatching(/eventually_a fails .*: list=a$/)]);
  });

  test("a health check must pass in its time, at the start and after a fault", async () => {
    const slow = await composed({
      db: { ...sh(stay), healthcheck: probe("echo busy; sleep 2") },
      client: { ...sh(stay), depends_on: on("db", "healthy") },
    });
    expect((await slow.run()).problems).toEqual([expect.stringMatching(/db stays unhealthy.*within 1000 ms: busy$/)]);
    const { run } = await composed({
      db: { ...sh(`mkdir /lock || rmdir /lock; ${stay}`), healthcheck: probe("ls /lock") },
    });
    expect((await run(at("kill"))).problems).toEqual([
      expect.stringMatching(/^after a kill, db stays unhealthy.*lock/),
    ]);
  });

  test("a server with commands gets its own stop signal, which ends the driver without a failure", async () => {
    const { plan, run } = await composed({
      db: {
        ...sh("trap 'echo bye; exit' USR1; sleep 9999 & wait"),
        stop_signal: "SIGUSR1",
        environment: { DRIVER: "touch /a; sleep 5; echo late", CHECK: "ls /a" },
      },
    });
    expect(await run(at("shutDown", 1))).toMatchObject({ verdict: "holds", lines: ["bye", "/a"] });
    const faults = [{ atMs: 100, fault: { fault: "terminate", target: "db" } } as const];
    expect((await runOnGuests({ ...plan, faults })).result.verdict).toBe("holds");
  });

  test("a report names the stop signal of a container, and draws its commands on its lane", async () => {
    const { run } = await composed({
      db: {
        ...sh(`trap 'sh -c "kill -SEGV \\$$"; exit' USR1; sleep 9999 & wait`),
        stop_signal: "SIGUSR1",
        environment: { CHECK: "false" },
      },
    });
    const { problems, faults, drawn } = await run(at("shutDown"));
    expect(problems.toSorted().join("\n")).toMatch(/^after a stop signal, eventually_a.*failed after SIGUSR1/s);
    expect(faults[0]).toMatch(/^SIGUSR1; /);
    expect(drawn).toContain("db: eventually_a starts");
  });

  test("the exits of a service that keeps ending are not excused", async () => {
    const { run } = await composed({ db: sh("echo error: no way; exit 1") });
    expect(await run()).toMatchObject({ problems: [expect.stringMatching(/after each start/)], excused: undefined });
  });

  test("a container knows the names of its networks, and a busy one without faults is listed", async () => {
    const server = (net: string) => ({
      ...sh("exec nc -ll -p 80 -e hostname"),
      networks: { [net]: { aliases: ["pool"] } },
    });
    const DRIVER = "nc extra 80; nslookup -type=a pool | grep -c 10.0.0; nc far 80; nc 10.0.0.5 80; true";
    const { run } = await composed(
      {
        a: { ...server("front"), hostname: "alpha" },
        b: server("front"),
        client: {
          ...sh("while sleep 1; do echo >/beat; done"),
          networks: { front: null },
          extra_hosts: ["extra=10.0.0.2"],
          environment: { DRIVER },
        },
        far: server("back"),
      },
      { front: {}, back: {} },
    );
    expect(await run()).toMatchObject({
      lines: ["alpha", "2", expect.stringMatching(/bad address/), expect.stringMatching(/refused/)],
      untested: expect.arrayContaining(["of the service client"]),
    });
  });

  test("a server may neither go without faults for its commands, nor stay down after a kill with exit code 0", async () => {
    const { run } = await composed({
      app: {
        ...sh("exec nc -ll -p 80 -e echo"),
        environment: { DRIVER: "nc app 80; until nc db 80; do sleep 9; done" },
      },
      db: sh("[ -e /pid ] && echo already running && exit; >/pid; exec nc -ll -p 80 -e echo"),
    });
    expect((await run()).details).toContainEqual(expect.stringMatching(/^app answers requests/));
    expect((await run(at("kill", 1))).problems).toEqual(["after a kill, db ends after each start: already running"]);
  });

  test("a service may end until a slow one is healthy again, and a shutdown puts off the later faults", async () => {
    const { plan } = await composed({
      db: { ...sh("sleep 40; exec nc -ll -p 80 -e true"), healthcheck: { ...probe("nc db 80"), start_period: "1m" } },
      app: { ...sh(`nc db 80 && ${stay}`), depends_on: on("db", "healthy"), expose: ["80"] },
    });
    const faults = [
      { atMs: 0, fault: { fault: "terminate", target: "db", withinMs: 10_000 } },
      { atMs: 2_000, fault: { fault: "kill", target: "app", powerLoss: false } },
    ] as const;
    const { result } = await runOnGuests({ ...plan, faults });
    const [stopMs = 0, killMs = 0] = result.history.flatMap((it) => (it.type === "fault" ? it.atMs : []));
    expect([result.verdict, Math.round(killMs - stopMs)]).toEqual(["holds", 2_000]);
  });

  test("a disk error in a container excuses no broken assertion of its driver", async () => {
    const DRIVER = "touch /a 2>&-; [ -e /a ] || { echo assertion failed: a is missing; exit 1; }";
    const { run } = await composed({ db: { ...sh(stay), environment: { DRIVER } } });
    expect((await run(at("failedWrite", 1))).problems).toEqual([expect.stringMatching(/a is missing/)]);
  });

  test("the cache has the first start of a container, with its owners and removals", async () => {
    const work = "for i in $(seq 500); do echo $KEY >/key; done; chown app /key; rm /bin/vi";
    const environment = { KEY: "open-sesame", CHECK: "echo $(cat /key) $(stat -c %U /key) $(which vi)" };
    const { folder, plan, run } = await composed({
      db: { ...sh(`[ -e /key ] || { ${work}; }; exec /bin/httpd -f`), environment },
    });
    expect(initializationsOf(plan, folder, shellOf(folder)).get("db")?.value).toBeDefined();
    expect((await run()).lines).toEqual(["open-sesame app"]);
  });
});
