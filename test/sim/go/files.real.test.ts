/*
 * What the program in `probe/` finds on a disk that it shares, that is slow, or that loses power.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { CallFaults, ruleOf } from "../../../scenarios/disk/call-faults.ts";
import type { BuiltPackage } from "../../../sim/go/compile/build-package.ts";
import { loneMachine } from "../../../sim/go/wasm/program.ts";
import { Disk, type DiskOptions } from "../../../sim/machine/disk.ts";
import type { Machine } from "../../../sim/machine/machine.ts";
import { describeMissing } from "../../../sim/machine/missing-call.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { buildMsMax, whyNoGo } from "./go.ts";
import { compiled, LoneGuest } from "./lone-guest.ts";

function textsOn({ disk }: Machine): Record<string, string> {
  const files = [...disk.tree.root.entries].flatMap(([name, node]) =>
    node.type === "file" ? [[name, Buffer.from(node.content.read(0, 9)).toString()]] : [],
  );
  return Object.fromEntries(files);
}

function machineWith(options: Pick<DiskOptions, "hazards" | "fileSystem">): Machine {
  const lone = loneMachine(0);
  const faults = new CallFaults(lone.timeline.later, () => undefined);
  return {
    ...lone,
    disk: new Disk({ ...lone, faults, syncMs: { min: 0, max: 0 }, random: new SimRandom(1), ...options }),
  };
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, () => {
  let built: BuiltPackage;
  const start = (topic: string, machine = loneMachine(0), folder = "/") =>
    new LoneGuest(built, machine, [topic, folder]);

  beforeAll(async () => {
    built = await compiled(join(import.meta.dirname, "probe"));
  }, buildMsMax);

  test.for(["flock", "fcntl"])("a lock of %s excludes another process until its holder is killed", (call) => {
    const machine = loneMachine(0);
    const holder = start(`holds ${call}`, machine);
    holder.run("locked: <nil>");
    const rival = start(`holds ${call}`, machine);
    machine.timeline.later(100, () => holder.process.kill(false));
    expect(rival.run("locked: <nil>")).toEqual(["locked: <nil>"]);
    expect(machine.timeline.nowMs).toBeGreaterThan(100);
    expect(machine.timeline.nowMs).toBeLessThan(200);
    rival.process.kill(false);
  });

  test("a kill keeps all writes and stores, and a power loss only the durable ones", () => {
    const machine = loneMachine(0);
    const guest = start("leaves files", machine);
    guest.run("written:");
    guest.process.kill(false);
    const durable = { msync: "new", fsync: "new", O_SYNC: "new", O_DSYNC: "new" };
    expect(textsOn(machine)).toEqual({ ...durable, store: "new", write: "new" });
    machine.disk.tree.losePower({ below: () => 0 });
    expect(textsOn(machine)).toEqual({ ...durable, store: "old", write: "old" });
  });

  test.for(["files", "links", "mappings"])("a slow disk changes no result of the calls for %s", (topic) => {
    const lone = loneMachine(0);
    const faults = new CallFaults(lone.timeline.later, () => undefined);
    faults.addRule(lone.name, ruleOf({ fault: "slowFile", target: lone.name, call: "any", file: "any", byMs: 50 }));
    const disk = new Disk({ ...lone, faults, syncMs: { min: 1, max: 2 }, random: new SimRandom(1) });
    expect(start(topic, { ...lone, disk }, "/tmp").run()).toEqual(start(topic, loneMachine(0), "/tmp").run());
    expect(lone.timeline.nowMs).toBeGreaterThan(100);
  });

  test.for([
    { hazards: [], line: "appended: 0 true 4000" },
    { hazards: ["tornAppends"], line: "appended: 96 true 4096" },
  ] as const)("with the hazards $hazards, a full disk gives $line", ({ hazards, line }) => {
    const machine = machineWith({ hazards });
    const guest = start("appends to a full disk", machine);
    guest.run("created:");
    machine.disk.tree.freeBytes = 0;
    expect(guest.run().at(-1)).toBe(line);
  });

  test.for([
    { disk: {}, names: ["db", "new"] },
    { disk: { hazards: ["narrowSyncs"] }, names: ["old", "db"] },
    { disk: { fileSystem: "posix" }, names: [] },
  ] as const)("on a disk with $disk, a missing sync of the directory leaves $names", ({ disk, names }) => {
    const machine = machineWith(disk);
    start("renames and overwrites", machine).run();
    machine.disk.tree.losePower({ below: () => 0 });
    expect(Object.keys(textsOn(machine))).toEqual(names);
  });

  test("only the hazard hashedListings reveals a missing sort of a directory's names", () => {
    const machines = [machineWith({}), machineWith({ hazards: ["hashedListings"] })];
    expect(machines.flatMap((it) => start("lists names", it).run())).toEqual(["sorted: true 8", "sorted: false 8"]);
  });

  test("the standard streams have paths", () => {
    expect(start("prints to devices").run()).toEqual(["/dev/stdout", "/dev/stderr", "still open:"]);
  });

  test("a second process that maps a file for writing ends with the call and its place", () => {
    const machine = loneMachine(0);
    const first = start("maps a file", machine);
    first.run("mapped: 4");
    const second = start("maps a file", machine);
    second.run();
    expect(second.missing && describeMissing("n2", second.missing)).toMatch(
      /^n2 needs a writable mapping that two processes share \(for syscall\.Mmap\), .* in main\.mapped \(mappings\.go/,
    );
  });
});
