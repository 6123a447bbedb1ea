/*
 * The table of faults on fake machines, which answer at once as a simulation does, or later as a drill does.
 */

import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault, PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { disordersOf } from "../../../scenarios/run/checks/shutdowns.ts";
import { phaseEnded } from "../../../scenarios/run/faults/fault-effect.ts";
import { FaultLog } from "../../../scenarios/run/faults/fault-log.ts";
import { Faults } from "../../../scenarios/run/faults/faults.ts";
import type { Occasion } from "../../../scenarios/run/faults/interrupts.ts";
import type { Machines, Operator } from "../../../scenarios/run/faults/machines.ts";
import { atOnce, launch, ready, type Work, waitFor } from "../../../scenarios/run/work.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { virtualClock } from "./virtual-clock.ts";

type Slow = <Value>(value: Value, delayMs: number) => Work<Value>;

const now = at(0);
/** The healing that ends the fault phase. */
const lastHealing = now.healAll();
const healCore = (...members: string[]): PlannedFault => ({ atMs: 0, fault: { fault: "healCore", members } });

describe.each([0, 5])("on machines that answer after %i ms", (latencyMs) => {
  function worldOf(size = 3, changes: (fake: { slow: Slow }) => Partial<Machines> = () => ({})) {
    const clock = virtualClock();
    const { nowMs, later } = clock;
    const names = Array.from({ length: size }, (_, position) => `n${position + 1}`);
    const states = new Map<string, "running" | "paused" | "down">(names.map((name) => [name, "running"]));
    const calls: string[] = [];
    const history: HistoryEvent[] = [];
    const moments: ((occasion: Occasion) => void)[] = [];
    const slow: Slow = (value, delayMs) => waitFor((done) => later(delayMs, () => done(value)));
    const answer = <Value>(call: string, value: Value): Work<Value> => {
      calls.push(call);
      return latencyMs === 0 ? ready(value) : slow(value, latencyMs);
    };
    const become = (changed: readonly string[], state: "running" | "paused" | "down"): true => {
      for (const name of changed) states.set(name, state);
      return true;
    };
    const file = { path: "log", size: 1, read: () => Uint8Array.of(1), write() {}, truncate() {} };
    const machines: Machines = {
      ...{ names, shutdownMsPerPeer: 10, keepsUnsyncedData: true, operator: undefined, operations: undefined, own: {} },
      whyNot: () => undefined,
      candidates: () =>
        answer("candidates", {
          names,
          leader: () => (states.get("n1") === "running" ? "n1" : undefined),
          isRunning: (name) => states.get(name) === "running",
          choose: () => 0,
        }),
      stateOf: (name) => states.get(name) ?? "down",
      isMember: () => true,
      kill: (hit) => become(hit, "down") && answer(`kill ${hit}`, undefined),
      losePower: (hit) =>
        become(hit, "down") &&
        answer(
          `losePower ${hit}`,
          hit.map(() => "all is lost"),
        ),
      shutDown: (name, withinMs) => become([name], "down") && answer(`shutDown ${name} ${withinMs}`, undefined),
      start: (down) => become(down, "running") && answer(`start ${down}`, []),
      pause: (name) => states.get(name) === "running" && become([name], "paused"),
      resume: (name) => states.get(name) === "paused" && become([name], "running"),
      cut: (links) => answer(`cut ${links.map(({ from, to }) => `${from}>${to}`)}`, undefined),
      clog: (name) => answer(`clog ${name}`, undefined),
      slowLinks: (slowed) => answer(`slowLinks ${slowed}`, undefined),
      setLinks: () => answer("setLinks", ""),
      healLinks: (among) => answer(`healLinks ${among}`, undefined),
      slowDisk: (name) => answer(`slowDisk ${name}`, undefined),
      failDisk: (name) => answer(`failDisk ${name}`, undefined),
      fillDisk: (name) => answer(`fillDisk ${name}`, "full"),
      freeDisk: (name) => answer(`freeDisk ${name}`, undefined),
      repairDisk: (name) => answer(`repairDisk ${name}`, undefined),
      damageFiles: (name, damage) =>
        become([name], "down") &&
        answer(`damage ${name}`, damage({ written: () => [file], reset() {} }, new SimRandom(1))),
      jumpClock: (name) => void calls.push(`jumpClock ${name}`),
      driftClock: (name) => void calls.push(`driftClock ${name}`),
      restorePace: (name) => void calls.push(`restorePace ${name}`),
      watch: (_interrupt, begin) => atOnce(() => moments.push(begin)),
      endWaits: () => answer("endWaits", undefined),
      ...changes({ slow }),
    };
    const log = new FaultLog({ nowMs, record: (event) => history.push(event), signs: () => ready(undefined) });
    const makeFault = (fault: Fault): Work<unknown> => faults.make(fault);
    const faults = new Faults(machines, log, { nowMs, later, launch, makeFault });
    function* inTurn(planned: readonly PlannedFault[]): Work {
      for (const step of planned) {
        if (step === lastHealing) faults.endPhase();
        yield* faults.make(step.fault);
      }
    }
    /** Returns the new events of the history. */
    const make = (...planned: readonly PlannedFault[]): string[] => {
      launch(inTurn(planned));
      clock.run();
      return history
        .splice(0)
        .flatMap((it) => (it.type === "fault" ? `${it.fault} ${it.members} ${it.result}: ${it.detail}` : []));
    };
    return { make, calls, faults, log, moments, become };
  }

  test.each([
    [[["leader", "follower"]], "done: {n1, n2} | {n3, n4, n5}"],
    [[["follower", "follower"], ["leader"]], "done: {n2, n3} | {n1} | {n4, n5}"],
    [[["follower"], ["n2"]], "done: {n3} | {n2} | {n1, n4, n5}"],
    [[["leader", "n1"]], "done: {n1} | {n2, n3, n4, n5}"],
    [[["n1", "n2"]], "done: {n1, n2}"],
    [[["leader"], ["n1"]], "skipped: n1 is the leader, but another group names it; use only roles or only names"],
  ])("the partition %j is %s", (groups, result) => {
    expect(
      worldOf(5)
        .make(now.partition(...groups))[0]
        ?.replace(/^\S+ \S+ /, ""),
    ).toBe(result);
  });

  test("a partition is skipped if too few members have its roles", () => {
    const { make, calls } = worldOf();
    expect(make(now.kill("n3"), now.partition(["follower", "follower"]))[1]).toContain("too few followers");
    expect(make(now.kill("n1"), now.partition(["leader"]))[1]).toContain("no member knows a leader");
    expect(calls.filter((call) => call.startsWith("cut"))).toEqual([]);
  });

  test("in a user's scenario, the heal of a skipped partition leaves an isolation", () => {
    const { make, log } = worldOf();
    const faults = [at(1).isolate("n1"), at(2).partition(["n1", "n2", "n3"]), at(3).healNetwork(), at(9).healNetwork()];
    const phases = { safetyMs: 10, progressBoundMs: 1, settleMs: 1 };
    expect(make(...log.expect({ faults, phases, isWritten: true })).slice(2)).toEqual([
      "healNetwork  skipped: the fault that it repairs was skipped",
      "healNetwork  done: every link works",
    ]);
  });

  test("a role names the member that has it now, and only a role makes the world ask", () => {
    const unused = (): never => expect.fail("no fault of this test needs the operator");
    const methods = { change: unused, disarm: unused, defragment: unused, enableDowngrade: unused, repeatJoin: unused };
    const { make, calls } = worldOf(3, () => ({ operator: { ...methods, changeRelease: unused, delaysFaults: true } }));
    expect(make(now.pause("follower"), now.kill("follower"), now.kill("leader"), now.kill("leader"))).toEqual([
      "pause n2 done: SIGSTOP to the follower",
      "kill n3 done: SIGKILL to the follower",
      "kill n1 done: SIGKILL to the leader",
      "kill  skipped: no member knows a leader now",
    ]);
    calls.length = 0;
    make(now.restart("n1"));
    expect(calls).toEqual(["start n1"]);
  });

  test("a member that needs a restart after a disk error gets it from the repair, or else from the healing", () => {
    const { make, calls } = worldOf(3, () => ({ restartsAfterDiskError: true }));
    make(now.fillDisk("n1"), now.fillDisk("n2"), now.pause("n2"), now.slowDisk("n3", 5));
    expect(make(now.mendDisk("n1"), now.mendDisk("n2"), now.mendDisk("n3"))).toEqual([
      "mendDisk n1 done: its disk works again, and it is restarted",
      "mendDisk n2 done: its disk works again",
      "mendDisk n3 done: its disk works again",
    ]);
    make(now.healAll());
    expect(calls.filter((call) => /^(?:kill|start)/.test(call))).toEqual([
      "kill n1",
      "start n1",
      "kill n2",
      "start n2",
    ]);
  });

  test("while a store has no leader, a fault of the leader hits a follower", () => {
    const { make } = worldOf();
    expect(make(now.kill("leader"), now.kill("leader"))).toEqual([
      "kill n1 done: SIGKILL to the leader",
      "kill n2 done: SIGKILL to the follower",
    ]);
  });

  test("the late result of such a fault counts for the planned one", () => {
    const stalls: Fault[] = [];
    const { make, log } = worldOf(3, () => ({ own: { stall: (_name, fault) => void stalls.push(fault) } }));
    const faults = [now.kill("leader"), now.stall("leader", { byMs: 5 })];
    make(...log.expect({ faults, phases: { safetyMs: 100, progressBoundMs: 100, settleMs: 0 } }));
    expect(log.open).toHaveLength(1);
    for (const stall of stalls) log.count(stall, { members: ["n2"], detail: "" });
    expect(log.open).toEqual([]);
  });

  test("a fault that would change nothing, or that the world lacks, does not reach the machines", () => {
    const { make, calls, become } = worldOf(3, () => ({
      whyNot: ({ fault }) => (fault === "clockJump" ? "no clocks" : undefined),
    }));
    become(["n2"], "down");
    const faults = [now.kill("n2"), now.pause("n2"), now.terminate("n2"), now.kill("n9"), now.clockJump("n1", 5)];
    const others = [now.cutOneWay({ from: "n1", to: "n1" }), now.partition(["n1", "n2", "n3"]), now.wipeDisk("n1")];
    const events = make(...faults, ...others, now.defragment("n1"), now.removeMember("n1"), now.operation("n1", "x"));
    expect(events.map((event) => event.split(" skipped: ")[1])).toEqual([
      "it is down already",
      "it is down or paused already",
      "it is down already",
      "no member is called n9",
      "no clocks",
      "both ends are one member",
      "all members are in one group",
      "this world does not have the fault",
      "it needs the API of etcd",
      "it needs the API of etcd",
      "only a store file defines operations",
    ]);
    expect(calls).toEqual([]);
    expect(worldOf(1).make(now.isolate("n1"))).toEqual(["isolate  skipped: a sole member has no links"]);
  });

  test("a power loss also hits a member that is down, if the world still knows its unsynced data", () => {
    const faults = [now.kill("n1"), now.powerLoss("n1")];
    expect(worldOf().make(...faults)[1]).toBe("kill n1 done: power lost: n1: all is lost");
    expect(worldOf(3, () => ({ keepsUnsyncedData: false })).make(...faults)[1]).toContain("skipped");
  });

  test("a partition cuts a member that is in no group off from all others", () => {
    const { make, calls } = worldOf();
    make(now.partition(["n1", "n2"]));
    expect(calls).toEqual(["cut n1>n3,n2>n3,n3>n1,n3>n2"]);
  });

  test("a kill that the member survives leaves the run undecided", () => {
    const { make, log } = worldOf(3, () => ({ stillAnswering: (names) => ready(names) }));
    expect(make(now.kill("n1"))).toEqual([expect.stringContaining("skipped: it still answers after SIGKILL")]);
    expect(log.conclude({ history: [], signs: undefined, isDurable: false })).toMatchObject([{ verdict: "unknown" }]);
  });

  test("a shutdown gets more time for each peer, and breaks a rule if it is late", () => {
    const { make, log, calls } = worldOf();
    make(now.shutDown("n1", { withinMs: 100 }));
    expect(calls).toEqual(["shutDown n1 120"]);
    expect(log.outcomes.flatMap(disordersOf)).toMatchObject([{ rule: "shutdown-late" }]);
  });

  test("healing a quorum frees every disk, and repairs only its members", () => {
    const { make, calls } = worldOf();
    make(now.kill("n1"), now.pause("n2"), now.kill("n3"));
    calls.length = 0;
    expect(make(healCore("n1", "n2"))).toEqual(["healCore n1,n2 done: links healed; SIGCONT to n2; started n1"]);
    expect(calls.join("; ")).toBe(
      "endWaits; healLinks n1,n2; freeDisk n1; freeDisk n2; freeDisk n3; repairDisk n1; restorePace n1; repairDisk n2; restorePace n2; start n1",
    );
  });

  test.each([
    ["renameStarted", "rename", "is about to rename /data/a to /data/b"],
    ["syncStarted", "sync", "starts a sync of /data/b"],
    ["logWritten", "write", "writes to its log (/data/b)"],
  ] as const)("the moment %s names its file", (after, call, text) => {
    const { make, moments } = worldOf();
    make(now.interrupt({ after, by: "kill" }));
    moments[0]?.({ member: "n2", call: { member: "n2", call, file: "other", path: "/data/b", from: "/data/a" } });
    expect(make()[0]).toBe(`interrupt n2 done: it ${text}`);
  });

  test("an interrupt makes its fault and repair at its moment, and a healing cancels one that still waits", () => {
    const { make, moments } = worldOf();
    const interrupt = now.interrupt({ after: "renamed", by: "kill" });
    expect(make(interrupt, interrupt)).toEqual([]);
    moments[0]?.({ member: "n2" });
    expect(make()).toEqual([
      "interrupt n2 done: it has renamed a file",
      "kill n2 done: SIGKILL",
      "restart n2 done: started n2",
    ]);
    expect(make(now.healAll())[0]).toBe("interrupt  skipped: it waited in vain until a member has renamed a file");
    moments[1]?.({ member: "n2" });
    expect(make()).toEqual([]);
  });

  test("a member that a disk error stops is started again only if it was healed since", () => {
    const { make, faults, become } = worldOf();
    const stop = (): string[] => {
      become(["n1"], "down");
      faults.noticeEnd("n1", "disk");
      return make();
    };
    expect(stop()).toEqual([]);
    make(now.healAll());
    expect(stop()).toEqual(["restart n1 done: started n1"]);
    make(now.fillDisk("n1"));
    expect(stop()).toEqual([]);
  });

  test.each([
    [1, []],
    [2, []],
    [3, ["n1", "n1"]],
    [4, ["n1", "n1"]],
    [5, ["n1", "n2", "n1"]],
  ])("of %i members, only a fixed minority is ever damaged", (size, damaged) => {
    const { make, calls } = worldOf(size);
    for (const name of ["n1", "n2", "n3", "n1"]) make(now.damageDisk(name, { how: "cutFile" }), now.healAll());
    expect(calls.flatMap((call) => /^damage (.*)/.exec(call)?.[1] ?? [])).toEqual(damaged);
  });

  test("a member that refuses its damaged files is left out while it is down, and no quorum depends on it", () => {
    const { make, faults, become } = worldOf();
    make(now.damageDisk("n2", { how: "flippedBit" }), now.kill("n3"));
    expect(faults.refusesDamage("n2")).toBe(false);
    expect(make(healCore("n1", "n2"))).toEqual([expect.stringContaining("started n2, n3")]);
    become(["n2"], "down");
    faults.noticeEnd("n2", "damage");
    expect([make(), faults.refusesDamage("n2")]).toEqual([[], true]);
    make(now.restart("n2"));
    expect(faults.refusesDamage("n2")).toBe(false);
  });

  test("operations wait for each other, other faults overtake them, and the healing waits for the last", () => {
    const order: string[] = [];
    const { make, log } = worldOf(3, ({ slow }) => ({
      operations: {
        run: (operation, name) => slow({ members: [name], detail: operation }, 1_000),
        afterHealing: () => atOnce(() => order.push(...log.outcomes.map(({ fault }) => fault.fault))),
      },
    }));
    expect(make(now.operation("n1", "snapshot"), now.operation("n2", "late"), now.kill("n3"), lastHealing)).toEqual([
      "kill n3 done: SIGKILL",
      expect.stringMatching(/^healAll/),
      "operation n1 done: snapshot",
      `operation  skipped: ${phaseEnded}`,
    ]);
    expect(order).toEqual(["kill", "healAll", "operation", "operation"]);
  });

  test.each([
    ["in the middle of a plan", now.healAll()],
    ["before a repetition of the plan", lastHealing],
  ])("a healing %s does not end the later operations, transfers and shutdowns", (_when, healing) => {
    const { make } = worldOf(3, ({ slow }) => {
      const unused = (): never => expect.fail("the plan has no such fault");
      const others = {
        disarm() {},
        defragment: unused,
        enableDowngrade: unused,
        repeatJoin: unused,
        changeRelease: unused,
      };
      return {
        operations: { run: (detail, name) => slow({ members: [name], detail }, 10), afterHealing: () => atOnce() },
        operator: { delaysFaults: false, change: () => slow({ members: [], detail: "moved" }, 10), ...others },
      };
    });
    make(healing);
    expect(make(now.operation("n1", "snapshot"), now.transferLeader("n2"))).toEqual([
      "operation n1 done: snapshot",
      "transferLeader  done: moved",
    ]);
    expect(make(now.terminate("n3"))).toEqual([expect.stringMatching(/^terminate n3 done/)]);
  });

  test("a healing in the middle of a plan waits for the operations before it, and skips none", () => {
    const { make } = worldOf(3, ({ slow }) => ({
      operations: { run: (detail, name) => slow({ members: [name], detail }, 1_000), afterHealing: () => atOnce() },
    }));
    const events = make(now.operation("n1", "first"), now.operation("n2", "second"), now.healAll(), now.kill("n3"));
    expect(events.slice(1)).toEqual(["operation n1 done: first", "operation n2 done: second", "kill n3 done: SIGKILL"]);
  });

  test("a healing that overtakes a shutdown starts the member when it has ended", () => {
    const { make, faults, become } = worldOf(3, ({ slow }) => ({
      *shutDown(name) {
        yield* slow(undefined, 1_000);
        become([name], "down");
        return undefined;
      },
    }));
    launch(faults.make(now.terminate("n1").fault));
    expect(make(lastHealing).at(-1)).toBe("restart n1 done: started n1");
  });

  test("the error of an operation beside the other faults reaches the world", () => {
    const { make } = worldOf(3, ({ slow }) => ({
      operations: {
        *run() {
          yield* slow(undefined, 10);
          throw new Error("broken");
        },
        afterHealing: () => atOnce(),
      },
    }));
    expect(() => make(now.operation("n1", "snapshot"))).toThrow("broken");
  });

  test.each([
    [true, ["removeMember", "kill"]],
    [false, ["kill", "removeMember"]],
  ])("a membership change of an operator with delaysFaults %s gives the order %s", (delaysFaults, order) => {
    const { make } = worldOf(3, ({ slow }) => {
      const unused = (): never => expect.fail("the plan has no such fault");
      const change: Operator["change"] = ({ remove }) => slow({ members: remove, detail: "removed" }, 1_000);
      const others = {
        disarm: unused,
        defragment: unused,
        enableDowngrade: unused,
        repeatJoin: unused,
        changeRelease: unused,
      };
      return { operator: { delaysFaults, change, ...others } };
    });
    const events = make(now.removeMember("follower"), now.kill("n3"));
    expect(events.map((event) => event.split(" ")[0])).toEqual(order);
    expect(events).toContain("removeMember n2 done: removed");
  });

  test("a leadership transfer delays the next fault, but not the repair of a cut", () => {
    const { make } = worldOf(3, ({ slow }) => {
      const unused = (): never => expect.fail("the plan has no such fault");
      const others = {
        disarm: unused,
        defragment: unused,
        enableDowngrade: unused,
        repeatJoin: unused,
        changeRelease: unused,
      };
      return { operator: { delaysFaults: true, change: () => slow({ members: [], detail: "" }, 1_000), ...others } };
    });
    const orderOf = (...planned: PlannedFault[]) => make(...planned).map((event) => event.split(" ")[0]);
    const transfer = now.transferLeader("n2");
    expect(orderOf(now.isolate("n2"), transfer, now.healNetwork())).toEqual([
      "isolate",
      "healNetwork",
      "transferLeader",
    ]);
    expect(orderOf(transfer, now.kill("n3"))).toEqual(["transferLeader", "kill"]);
  });
});
