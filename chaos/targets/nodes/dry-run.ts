/*
 * The text of `--dry-run`: the steps of each plan, and then each command that they can run, with its nodes. A role is
 * resolved only at its time, so its commands are listed for each node.
 */
import { tableLines } from "../../../core/text.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { commandOn, faultCommandOf, type NodeCommand, presetOf, repairCommandOf } from "./control/node-commands.ts";
import { damages } from "./file/damages.ts";
import { nodeFaultsOf, type Place } from "./file/fault-rows.ts";
import type { DrilledFile, NodeFault } from "./file/node-fault.ts";
import { neededDamagesOf, type PlannedStep, stepsOf } from "./file/node-plan.ts";
import type { NodesFile } from "./file/nodes-file.ts";
import { followScript } from "./preset/server-log.ts";
import { heartbeat } from "./preset/timer.ts";
import { triedFaultsOf } from "./repair-trial.ts";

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
    const steps = stepsOf(plan);
    return steps.flatMap((step) => possibleFaultsOf(file, step, steps));
  });
  for (const node of file.nodes) {
    const preset = presetOf(file, node);
    if (preset === undefined) continue;
    const arm = { node, damage: "arm" } as const;
    add("before each run", faultCommandOf(file, arm));
    add("during each run", commandOn(file, node, { script: followScript(preset) }));
    add("as the heartbeat", commandOn(file, node, { script: heartbeat(preset) }));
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
      blockOf(`${plan.scenario} with --seed ${plan.seed}`, tableLines(stepsOf(plan).map(cellsOf), [0])),
    ),
    ...untriedLinesOf(file, plans),
  ];
}

/** A dry run changes nothing, so it runs no repair. */
function untriedLinesOf(file: DrilledFile, plans: readonly Plan[]): string[] {
  const needed = neededDamagesOf(plans);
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

function cellsOf({ atMs, fault, row }: PlannedStep): string[] {
  const { fault: name, ...fields } = fault;
  const values = Object.values(fields).flatMap((it) => (typeof it === "boolean" ? [] : JSON.stringify(it)));
  const commands = row?.damages.toReversed().join(" and ") || "the due repairs";
  const title = `${"powerLoss" in fault && fault.powerLoss ? "powerLoss" : name}(${values.join(", ")})`;
  const action = `runs ${commands}${name === "copyDisk" ? "; a leader hands over first" : ""}`;
  return [`${(atMs / 1_000).toFixed(1)} s`, title, action];
}

/** @param steps give each copy its number */
function possibleFaultsOf(file: DrilledFile, { fault, row }: PlannedStep, steps: readonly PlannedStep[]): NodeFault[] {
  const labels = steps.flatMap((it) => (it.fault.fault === "copyDisk" ? it.fault.label : []));
  const copy = "label" in fault && { copy: `faultline-${file.runId}-${labels.indexOf(fault.label) + 1}` };
  const places = file.nodes
    .flatMap((node) => file.nodes.map((peer): Place => (peer === node ? { node, ...copy } : { node, peer })))
    .filter((place) => row?.mayHit(place));
  const earlier = row?.damages.slice(1) ?? [];
  return [...nodeFaultsOf(fault, places), ...earlier.flatMap((damage) => places.map(({ node }) => ({ node, damage })))];
}
