/*
 * The text of `--dry-run`: the steps of each plan, and then each command that they can run, with its nodes. A role is
 * resolved only at its time, so its commands are listed for each node.
 */
import { tableLines } from "../../../../core/text.ts";
import { isRole } from "../../../../scenarios/plan/fault-fields.ts";
import type { Fault } from "../../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { commandOn, faultCommandOf, type NodeCommand, repairCommandOf, unitOf } from "./control/node-commands.ts";
import { damages, damagesOf, shapeOf } from "./file/damages.ts";
import type { DrilledFile, NodeFault } from "./file/node-fault.ts";
import { neededDamagesOf, type PlannedStep, stepsOf } from "./file/node-plan.ts";
import type { Node, NodesFile } from "./file/nodes-file.ts";
import { triedFaultsOf } from "./repair-trial.ts";
import { followScript } from "./systemd/journal.ts";
import { heartbeat } from "./systemd/timer.ts";

export function commandLinesOf(given: NodesFile, plans: readonly Plan[]): string[] {
  const file = { ...given, runId: "RUN" };
  /** By the name and the script of a command. */
  const blocks = new Map<string, { readonly name: string; readonly script: string; readonly places: Set<string> }>();
  const add = (name: string, command: NodeCommand | undefined): void => {
    if (command === undefined) return;
    const { node, route, script } = command;
    const block = blocks.get(name + script) ?? { name, script, places: new Set() };
    block.places.add(
      `${node.name} (${route === undefined ? "from this machine" : `${route.login}${node.usesSudo ? ", sudo" : ""}`})`,
    );
    blocks.set(name + script, block);
  };
  const faults = plans.flatMap((plan) => {
    const steps = stepsOf(file, plan).filter(({ whyNot }) => whyNot === undefined);
    return steps.flatMap(({ fault }) => possibleFaultsOf(file, fault, steps));
  });
  for (const node of file.nodes) {
    const unit = unitOf(file, node);
    if (unit === undefined) continue;
    const arm = { node, damage: "arm" } as const;
    add("before each run", faultCommandOf(file, arm));
    add("during each run", commandOn(file, node, { script: followScript(unit) }));
    add("as the heartbeat", commandOn(file, node, { script: heartbeat(unit) }));
    add("after each run", repairCommandOf(file, arm));
  }
  for (const fault of faults) add(fault.damage, faultCommandOf(file, fault));
  for (const fault of faults) add(damages[fault.damage].repair, repairCommandOf(file, fault));
  return [
    ...[...blocks.values()].flatMap(({ name, script, places }) =>
      blockOf(`${name}, on ${[...places].join(", ")}`, script.split("\n")),
    ),
    ...(file.steady === undefined ? [] : blockOf("steady, on this machine", [file.steady])),
    ...plans.flatMap((plan) =>
      blockOf(`${plan.scenario} with --seed ${plan.seed}`, tableLines(stepsOf(file, plan).map(cellsOf), [0])),
    ),
    ...untriedLinesOf(file, plans),
  ];
}

/** A dry run changes nothing, so it runs no repair. */
function untriedLinesOf(file: DrilledFile, plans: readonly Plan[]): string[] {
  const needed = neededDamagesOf(file, plans);
  const tried = file.nodes.flatMap((node) => triedFaultsOf(file, node, needed)).map(({ damage }) => damage);
  const ofPreset = [...new Set(tried.map((it) => damages[it].repair))].join(", ");
  const own = [...new Set(needed.map((it) => damages[it].repair))]
    .filter((name) => file.nodes.some(({ commands }) => name in commands))
    .join(", ");
  const kernel = tried.includes("delay") ? ", the kernel's netem" : "";
  return [
    ofPreset &&
      `note     this dry run has not tried the timer${kernel} and the preset's repairs (${ofPreset}); a drill tries them before its first fault`,
    own && `note     this dry run has not tried your own repairs (${own}); a drill runs them only after their faults`,
  ].filter((line) => line !== "");
}

const blockOf = (title: string, lines: readonly string[]): string[] => [
  `${title}:`,
  ...lines.map((it) => `    ${it}`),
  "",
];

function cellsOf({ atMs, fault, whyNot }: PlannedStep): string[] {
  const { fault: name, ...fields } = fault;
  const values = Object.values(fields).flatMap((it) => (typeof it === "boolean" ? [] : JSON.stringify(it)));
  const commands = damagesOf(fault)?.toReversed().join(" and ") || "the due repairs";
  const title = `${"powerLoss" in fault && fault.powerLoss ? "powerLoss" : name}(${values.join(", ")})`;
  return [`${(atMs / 1_000).toFixed(1)} s`, title, whyNot === undefined ? `runs ${commands}` : `skipped: ${whyNot}`];
}

/** @param steps tell which node a restore hits */
function possibleFaultsOf(file: DrilledFile, fault: Fault, steps: readonly PlannedStep[]): NodeFault[] {
  const copies = steps.flatMap((it) => (it.fault.fault === "copyDisk" ? it.fault : []));
  const number = copies.findIndex(({ label }) => "label" in fault && label === fault.label);
  const target = "target" in fault ? fault.target : (copies[number]?.target ?? "all");
  const mayBe = (it: string, { name }: Node): boolean => it === "all" || isRole(it) || it === name;
  const isHit = (node: Node, peer: Node): boolean => {
    if ("groups" in fault) return !fault.groups.some((group) => group.includes(node.name) && group.includes(peer.name));
    return "to" in fault
      ? mayBe(fault.to, node) && mayBe(fault.from, peer)
      : mayBe(target, node) || mayBe(target, peer);
  };
  const shape = shapeOf(fault);
  const values = {
    ...(shape && { shape }),
    ...("byMs" in fault && { byMs: fault.byMs }),
    ...("label" in fault && { copy: `faultline-${file.runId}-${number + 1}` }),
  };
  return (damagesOf(fault) ?? []).flatMap((damage) =>
    file.nodes.flatMap((node): NodeFault[] => {
      if (damage !== "cut" && damage !== "delay")
        return mayBe(target, node) ? [{ node, damage, ...(damage !== "kill" && values) }] : [];
      if (damage === "delay" && shape === undefined) return [];
      return file.nodes
        .filter((peer) => peer !== node && isHit(node, peer))
        .map((peer) => ({ node, damage, peer, ...values }));
    }),
  );
}
