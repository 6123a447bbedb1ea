/*
 * Reads the facts of a node before a run's first change and after its last repair, and compares them. A repair that exits
 * with 0 proves nothing. A kind of fact counts only if a command of the run can have changed it.
 */
import { isIP } from "node:net";
import type { Damage } from "../file/damages.ts";
import type { DrilledFile } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { leftoversOf } from "../preset/preset.ts";
import { commandOn, presetOf, runCommand } from "./node-commands.ts";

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
const banOfOneAddress = / (?:saddr|-s) [\da-f.:]+(?:\/32)? .*\b(?:drop|reject)\b/i;

/** Expands to the IP addresses of a node, as the asked node resolves them. */
const addressesOf = ({ address }: Node): string =>
  isIP(address) === 0 ? `$(getent ahosts ${address} | cut -d ' ' -f 1)` : address;

/**
 * A `base` is a base chain with its policy. An `entry` is a node's address in a set, or in a route that drops. Counters and
 * sets with timeouts or dynamic elements are left out, because they change by themselves.
 * A login without root reads neither rules nor sets.
 */
const hostFacts = (nodes: readonly Node[]): string => `PATH=$PATH:/usr/sbin:/sbin
addresses=$(echo ${nodes.map(addressesOf).join(" ")})
printf 'address %s\\n' $addresses
scan() {
  awk -v all=" $addresses " 'function entries(place, i) {
    gsub(",", " "); for (i = 1; i <= NF; i++) if (index(all, " " $i " ")) print "entry", $i, "in", place
  } '"$1"
}
if rules=$(nft --stateless list ruleset 2>/dev/null); then save=iptables-legacy-save; else save=iptables-save; fi
printf '%s\\n' "$rules" | scan '/^table/ { table = $2 " " $3 } /^\\t}/ { chain = set = "" } /flags.*(dynamic|timeout)/ { set = "" }
  chain && $1 == "type" { sub(/;$/, ""); print "base", table, chain ":", $NF; next }
  chain && NF { $1 = $1; print "rule", table, chain ":", $0 } set { entries("the set " table " " set) }
  /^\\tchain/ { chain = $2 } /^\\t(set|map)/ { set = $2 }'
$save 2>/dev/null | awk '/^[*]/ { table = substr($1, 2) } /^:/ && $2 != "-" { print "base", table, substr($1, 2) ":", $2 }
  /^-A/ { print "rule", table, $2 ":", $0 }'
ipset save 2>/dev/null | scan '$1 == "add" && $3 !~ /,/ { entries("the ipset " $2) }'
for family in -4 -6; do ip $family route show table all; ip $family rule show; done 2>/dev/null |
  scan '/blackhole|unreachable|prohibit/ { entries("a route that drops") }'
tc qdisc show 2>/dev/null | awk '$3 != "0:" { print "queue", $2, "on", $5 }'`;

/** The preset's partitions and delays change only its own table and queue. Any command of the operator may change more. */
const changesHost = ({ commands }: Node, damage: Damage): boolean =>
  damage === "reboot" || ((damage === "cut" || damage === "delay") && damage in commands);

/** The script that prints a node's facts. It changes nothing. */
function factsScript(file: DrilledFile, node: Node): string {
  const preset = presetOf(file, node);
  const readsHost = file.allowed.includes("powerLoss") || ["cut", "delay", "reboot"].some((it) => it in node.commands);
  const leftovers = (preset === undefined ? [] : leftoversOf(preset)).map(
    ({ name, test }) => `if ${test}; then echo "leftover ${name}"; fi`,
  );
  return [
    ...(preset === undefined ? [] : [preset.runtime.facts]),
    ...leftovers,
    ...(readsHost ? [hostFacts(file.nodes)] : []),
  ].join("\n");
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
  const preset = presetOf(file, node);
  const policy = changeOf(readings, "policy");
  const signalling: readonly Damage[] = ["kill", "stop", "pause", "reboot", "copy"];
  const hasSignalled = tried.some((it) => signalling.includes(it));
  return [
    ...(hasSignalled ? changeOf(readings, "process").added.map((text) => ({ text, isHarm: true })) : []),
    ...listed(`its restart policy had ${policy.removed.join(", ")}, and now has`, policy.added, true),
    ...(preset === undefined ? [] : leftoversOf(preset))
      .filter(({ name }) => changeOf(readings, "leftover").added.includes(name))
      .map(({ name, repair }) => ({ text: `${name} remains`, isHarm: true, repair })),
    ...(tried.some((it) => changesHost(node, it)) ? differencesOfHost(readings) : []),
    ...(tried.includes("jump-clock") || tried.includes("reboot") ? differencesOfClock(readings) : []),
  ];
}

/** fail2ban, Docker and Kubernetes change rules at any time. They block no node, and empty a base chain only of bans. */
function differencesOfHost(readings: Readings): Difference[] {
  const rules = changeOf(readings, "rule");
  const queues = changeOf(readings, "queue");
  const blocksNode = (rule: string): boolean =>
    /\b(?:drop|reject)\b/i.test(rule) &&
    factsOf(readings.after, "address").some((address) => rule.split(/[\s,/]/).includes(address));
  const entries = changeOf(readings, "entry");
  const chainOf = (fact: string): string => fact.slice(0, fact.indexOf(": "));
  const bases = new Set(factsOf(readings.before, "base").map(chainOf));
  const used = new Set(factsOf(readings.after, "rule").map(chainOf));
  const isBan = (rule: string): boolean => banOfOneAddress.test(rule) && !blocksNode(rule);
  const isAllowed = (entry: string): boolean => {
    const set = entry.slice(entry.lastIndexOf(" ") + 1);
    const uses = factsOf(readings.after, "rule").filter((rule) => rule.split(/[\s@]/).includes(set));
    return uses.length > 0 && uses.every((rule) => /\baccept\b/i.test(rule) && !rule.includes("!"));
  };
  const isEmptied = rules.removed
    .filter((it) => !isBan(it))
    .map(chainOf)
    .some((chain) => bases.has(chain) && !used.has(chain));
  // A chain that does not exist accepts everything too.
  const policies = changeOf(readings, "base");
  const drops = (base: string): boolean => /drop$/i.test(base);
  return [
    ...listed("new rules block a node:", rules.added.filter(blocksNode), true),
    ...listed(
      "it has new rules:",
      rules.added.filter((it) => !blocksNode(it)),
      false,
    ),
    ...listed("it has lost rules:", rules.removed, isEmptied),
    ...listed("it has new policies:", policies.added.filter(drops), true),
    ...listed("it has lost policies:", policies.removed.filter(drops), true),
    ...listed("it now has", entries.added, !entries.added.every(isAllowed)),
    ...listed("it no longer has", entries.removed, true),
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
