/*
 * An operator's nodes as the table of faults sees them. A row of the table can call several methods, so each only adds places
 * or repairs to a draft. The cycle gets the finished order, and carries it out with the commands in the row of the fault.
 */

import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";
import { skipped } from "../../../../scenarios/run/faults/fault-effect.ts";
import { foreignMachines } from "../../../../scenarios/run/faults/foreign-machines.ts";
import { type Link, linksBetween, type Machines } from "../../../../scenarios/run/faults/machines.ts";
import { killedBy } from "../../../../scenarios/run/process-ends.ts";
import { atOnce, computed, ready } from "../../../../scenarios/run/work.ts";
import { workOf } from "../../../drill/load/work-promises.ts";
import { type CommandName, damages, shapeOf } from "../file/damages.ts";
import type { Place } from "../file/fault-rows.ts";
import type { NodeFault } from "../file/node-fault.ts";
import { notOnNodes, whyNotOnNodes } from "../file/node-plan.ts";
import type { Nodes } from "../observe/node-service.ts";
import { probeMs } from "../observe/probes.ts";
import type { NodeCycle, Order } from "./fault-cycle.ts";

export function nodeMachines({ file, control, service }: Nodes, cycle: NodeCycle): Machines {
  const names = file.nodes.map(({ name }) => name);
  const named = (chosen: readonly string[]) => file.nodes.filter(({ name }) => chosen.includes(name));
  const draft: { readonly places: Place[]; readonly repairs: NodeFault[] } = { places: [], repairs: [] };
  const takeOrder = (): Order => ({ places: draft.places.splice(0), repairs: draft.repairs.splice(0) });
  const hit = (chosen: readonly string[], more: Omit<Place, "node"> = {}): void =>
    void draft.places.push(...named(chosen).map((node) => ({ node, ...more })));
  const repair = (command: CommandName, chosen: readonly string[]): boolean => {
    const due = control.due.filter((it) => damages[it.damage].repair === command && chosen.includes(it.node.name));
    draft.repairs.push(...due);
    return due.length > 0;
  };
  const delay = (links: readonly Link[], fault: Fault): void => {
    if (shapeOf(fault) === undefined) repair("undelay", names);
    else for (const { from, to } of links) for (const peer of named([to])) hit([from], { peer });
  };
  /** The name on the node of each label, which may be any text. */
  const copies = new Map<string, string>();
  let copyCount = 0;
  return {
    ...foreignMachines(names, notOnNodes),
    cycle: {
      halt: cycle.halt,
      slowness: cycle.slowness,
      prepare: (fault) => cycle.prepare(fault),
      carryOut: (fault, decided) => cycle.carryOut(fault, takeOrder(), decided),
      settle: () => cycle.settle(),
      isAway: (name) => cycle.isAway(name),
    },
    whyNot: (fault) => whyNotOnNodes(file, fault),
    stateOf: (name) => control.stateOf(name),
    candidates: () =>
      workOf(async () => {
        // A busy or distant leader can miss the short time limit of the first question.
        const leader = (await service.cluster.leader()) ?? (await service.cluster.leader(probeMs));
        // A node that has returned by itself still waits for its repair.
        return { ...service.cluster.candidates(leader), isRunning: (name) => control.stateOf(name) === "running" };
      }),

    kill: (chosen) => atOnce(() => hit(chosen)),
    losePower: (chosen) =>
      computed(() => {
        hit(chosen);
        return chosen.map(() => "its machine rebooted without a sync");
      }),
    // The cycle replaces this end with the one in the journal.
    shutDown: (name) =>
      computed(() => {
        hit([name]);
        return killedBy("SIGKILL");
      }),
    start: (chosen) =>
      computed(() => {
        repair("start", chosen);
        return [];
      }),
    pause(name) {
      const isRunning = control.stateOf(name) === "running";
      if (isRunning) hit([name]);
      return isRunning;
    },
    resume: (name) => repair("resume", [name]),

    cut: (links) =>
      atOnce(() => {
        for (const { from, to } of links) for (const peer of named([from])) hit([to], { peer });
      }),
    slowLinks: (slow, fault) =>
      atOnce(() =>
        delay(
          linksBetween(names, (from, to) => slow.includes(from) || slow.includes(to)),
          fault,
        ),
      ),
    setLinks: (law) =>
      computed(() => {
        delay(linksBetween(names), { fault: "linkLaw", law });
        return `a delay of ${law.minDelayMs} to ${law.maxDelayMs} ms, and a loss of ${law.lossPpm / 10_000} %`;
      }),
    healLinks: (among) =>
      atOnce(() => {
        repair("heal", among);
        repair("undelay", among);
      }),

    jumpClock: (name) => hit([name]),
    restorePace: (name) => void repair("reset-clock", [name]),

    own: {
      copyDisk(name, { label }) {
        if (control.stateOf(name) !== "running") return ready(skipped("it is down or paused", [name]));
        const copy = `faultline-${file.runId}-${++copyCount}`;
        copies.set(label, copy);
        hit([name], { copy });
        return ready({ members: [name], detail: `disk copied as "${label}"`, isPause: true });
      },
      restoreDisk({ label }) {
        const made = cycle.made.find(({ damage, copy }) => damage === "copy" && copy === copies.get(label));
        if (made === undefined) return ready(skipped(`no disk was copied as "${label}"`));
        draft.places.push(made);
        return ready({ members: [made.node.name], detail: `killed, disk replaced by "${label}"` });
      },
    },
  };
}
