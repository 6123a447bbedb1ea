/*
 * Reads the facts of a node before a run's first change and after its last repair, and compares them. A repair that exits
 * with 0 proves nothing. A kind of fact counts only if a command of the run can have changed it.
 */
import { isIP } from "node:net";
import type { Damage } from "../file/damages.ts";
import type { DrilledFile } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { leftoversOf } from "../systemd/preset.ts";
import { unitFacts } from "../systemd/unit.ts";
import { commandOn, runCommand, unitOf } from "./node-commands.ts";

/** One reading of a node. */
export interface NodeFacts {
  /** Each begins with its kind. */
  readonly lines: readonly string[];
  /** The bounds of the node's clock minus the drill's monotonic one. */
  readonly clock: { readonly minMs: number; readonly maxMs: number };
}

/** A fact that is not as it was. */
export interface Difference {
  readonly text: string;
  /** False: another program may have caused it, or will undo it. */
  readonly isHarm: boolean;
  /** A script for the node that undoes it. */
  readonly repair?: string;
}

/** The preset resets a clock with the delay of two short programs. */
const clockErrorMsMax = 500;
/** A hardware clock has whole seconds, and drifts. */
const bootErrorSecondsMax = 5;
const quotedLinesMax = 3;

/** A login without root reads no rules. Counters and the elements of sets are left out, because traffic changes them. */
const hostFacts = `PATH=$PATH:/usr/sbin:/sbin
if rules=$(nft --stateless list ruleset 2>/dev/null); then save=iptables-legacy-save; else save=iptables-save; fi
printf '%s\\n' "$rules" | awk '/^table/ { table = $2 " " $3 } /^\\t}/ { chain = "" }
  chain && NF && $1 != "type" { $1 = $1; print "rule", table, chain ":", $0 } /^\\tchain/ { chain = $2 }'
$save 2>/dev/null | sed -n 's/^-A/rule &/p'
tc qdisc show 2>/dev/null | awk '$3 != "0:" { print "queue", $2, "on", $5 }'`;

/** The preset's partitions and delays change only its own table and queue. Any command of the operator may change more. */
const changesHost = ({ commands }: Node, damage: Damage): boolean =>
  damage === "reboot" || ((damage === "cut" || damage === "delay") && damage in commands);

/** The script that prints a node's facts. It changes nothing. */
function factsScript(file: DrilledFile, node: Node): string {
  const unit = unitOf(file, node);
  const readsHost = file.allowed.includes("powerLoss") || ["cut", "delay", "reboot"].some((it) => it in node.commands);
  const leftovers = (unit === undefined ? [] : leftoversOf(unit)).map(
    ({ name, test }) => `if ${test}; then echo "leftover ${name}"; fi`,
  );
  return [...(unit === undefined ? [] : [unitFacts(unit.name)]), ...leftovers, ...(readsHost ? [hostFacts] : [])].join(
    "\n",
  );
}

/** @param node must have a login @throws CommandError */
export async function readFacts(file: DrilledFile, node: Node): Promise<NodeFacts> {
  const ask = (script: string, what: string) =>
    runCommand({ ...commandOn(file, node, { script }), text: `the reading of its ${what}` }, file.commandSeconds);
  const lines = (await ask(factsScript(file, node), "state")).split("\n");
  const askedMs = performance.now();
  const time = await ask("date +%s.%N", "clock");
  const nodeMs = 1_000 * Number.parseFloat(time);
  // BusyBox and BSD print only whole seconds.
  const stepMs = /\.\d/.test(time) ? 0 : 1_000;
  return { lines, clock: { minMs: nodeMs - performance.now(), maxMs: nodeMs + stepMs - askedMs } };
}

/** Two readings of a node, and the damages whose commands have run between them. */
export interface Readings {
  readonly before: NodeFacts;
  readonly after: NodeFacts;
  readonly tried: readonly Damage[];
}

/** Returns the differences that those commands can have caused. */
export function differencesOf(file: DrilledFile, node: Node, readings: Readings): Difference[] {
  const { tried } = readings;
  const unit = unitOf(file, node);
  const policy = changeOf(readings, "policy");
  const hasSignalled = tried.some((it) => ["kill", "stop", "pause", "reboot", "copy"].includes(it));
  return [
    ...(hasSignalled ? changeOf(readings, "process").added.map((text) => ({ text, isHarm: true })) : []),
    ...listed(`its restart policy had ${policy.removed.join(", ")}, and now has`, policy.added, true),
    ...(unit === undefined ? [] : leftoversOf(unit))
      .filter(({ name }) => changeOf(readings, "leftover").added.includes(name))
      .map(({ name, repair }) => ({ text: `${name} remains`, isHarm: true, repair })),
    ...(tried.some((it) => changesHost(node, it)) ? differencesOfHost(file, readings) : []),
    ...(tried.includes("jump-clock") || tried.includes("reboot") ? differencesOfClock(readings) : []),
  ];
}

/** fail2ban, Docker and Kubernetes change rules at any time. They neither block a node, nor delete all rules. */
function differencesOfHost({ nodes }: DrilledFile, readings: Readings): Difference[] {
  const rules = changeOf(readings, "rule");
  const queues = changeOf(readings, "queue");
  const blocksNode = (rule: string): boolean =>
    /\b(?:drop|reject)\b/i.test(rule) &&
    // A rule does not show the host name from which it was made.
    nodes.some(({ address }) => isIP(address) === 0 || rule.split(/[\s,/]/).includes(address));
  return [
    ...listed("new rules block a node:", rules.added.filter(blocksNode), true),
    ...listed(
      "it has new rules:",
      rules.added.filter((it) => !blocksNode(it)),
      false,
    ),
    ...listed("it has lost rules:", rules.removed, factsOf(readings.after, "rule").length === 0),
    ...listed("it has new queues:", queues.added, true),
    ...listed("it has lost queues:", queues.removed, true),
  ];
}

/** After a reboot, the time comes from the hardware clock, until the node's time service corrects it. */
function differencesOfClock({ before: { clock: before }, after: { clock: after }, tried }: Readings): Difference[] {
  const minMs = after.minMs - before.maxMs;
  const maxMs = after.maxMs - before.minMs;
  if (minMs <= clockErrorMsMax && maxMs >= -clockErrorMsMax) return [];
  const seconds = Math.round((minMs + maxMs) / 200) / 10;
  const text = `its clock has moved ${seconds > 0 ? "ahead" : "back"} by ${Math.abs(seconds)} s`;
  const isOfBoot =
    !tried.includes("jump-clock") || (tried.includes("reboot") && Math.abs(seconds) <= bootErrorSecondsMax);
  return [
    isOfBoot
      ? { text: `${text} at its reboot`, isHarm: false }
      : { text, isHarm: true, repair: `date -s "${-seconds} seconds"` },
  ];
}

const factsOf = ({ lines }: NodeFacts, kind: string): string[] =>
  lines.flatMap((line) => (line.startsWith(`${kind} `) ? line.slice(kind.length + 1) : []));

function changeOf({ before, after }: Readings, kind: string): { added: string[]; removed: string[] } {
  const earlier = new Set(factsOf(before, kind));
  const later = new Set(factsOf(after, kind));
  return { added: [...later].filter((it) => !earlier.has(it)), removed: [...earlier].filter((it) => !later.has(it)) };
}

function listed(title: string, facts: readonly string[], isHarm: boolean): Difference[] {
  const more = facts.length > quotedLinesMax ? `, and ${facts.length - quotedLinesMax} more` : "";
  return facts.length === 0 ? [] : [{ text: `${title} ${facts.slice(0, quotedLinesMax).join(", ")}${more}`, isHarm }];
}
