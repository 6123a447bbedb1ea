/*
 * What a run tested: the program of the members, its version and its flags. Histories and results carry it, so that
 * every report can name it. A stored run has only the name of its target, and no other file derives facts from that name.
 */

import { shellWord } from "../../core/text.ts";
import { isRecord } from "../shape.ts";
import { faultlineVersion } from "../version.ts";

export type Variables = { readonly [name: string]: string };

/** The program of the members of a run. */
export interface Tested {
  /** "faultline", "etcd", or the target as the user gave it. */
  readonly program: string;
  /** Absent: the program does not tell it. If the members of a running cluster differ, all of theirs, with commas. */
  readonly version?: string;
  /** What an operator's nodes run. Their `program` names the nodes file. Absent: it is another server, or not known. */
  readonly server?: "etcd" | "faultline";
  /** The name or the store file of such another server. */
  readonly store?: string;
  /** The names that an operator's members have in their cluster, by the names in the plan. */
  readonly members?: { readonly [node: string]: string };
  /** The file that the members ran. Absent: this package, or a server that its target describes. */
  readonly binary?: string;
  /** Only a folder of test commands has this hash. It has no version, and its runs record no calls. */
  readonly commands?: string;
  /** The name of the command that `faultline crash` tests. */
  readonly command?: string;
  /** The flags with which the members began, without names, addresses and paths. A flag of one member counts too. */
  readonly flags: readonly string[];
  /** The versions to which the run could upgrade or downgrade members. */
  readonly otherVersions?: readonly string[];
  /** The environment variables that select the program. A repeat command sets them. */
  readonly environment?: Variables;
}

/** Faultline's own member, without flags. */
export const ownMember: Tested = { program: "faultline", version: faultlineVersion, flags: [] };

interface TestingRun {
  readonly world: "sim" | "real";
  readonly target: string;
  readonly tested?: Tested | undefined;
}

/** The target of the simulator that runs the process of Faultline's member. There, "faultline" is only its core. */
export const nativeMemberTarget = "faultline-native";

/** Whether the target of a run names Faultline's own members, with or without TLS. */
export const isOwnTarget = (target: string | undefined): boolean =>
  target === "faultline" || target === "faultline-tls" || target === nativeMemberTarget;

/** Whether the run simulated Faultline's own core, and not a stock etcd. */
export const simulatesOwnCore = ({ world, target }: TestingRun): boolean => world === "sim" && target === "faultline";

/** Whether the members of the run were an operator's own nodes. */
export const ranOnNodes = ({ target }: TestingRun): boolean => target.startsWith("nodes:");

/** Whether the run was one of a folder of test commands. */
export const ranCommands = ({ tested }: TestingRun): boolean => tested?.commands !== undefined;

/** For a run or the first event of its history. Old files of a drill name only its target. */
export const testedOf = ({ tested, world, target }: TestingRun): Tested =>
  tested ?? (world === "sim" ? ownMember : { program: target, flags: [] });

const isText = (value: unknown): boolean => typeof value === "string";
const areTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);

/** For a value from a file. */
export function isTested(value: unknown): value is Tested {
  if (!isRecord(value)) return false;
  const { program, version = "", binary = "", commands = "", command = "", flags, otherVersions = [] } = value;
  return [program, version, binary, commands, command].every(isText) && [flags, otherVersions].every(areTexts);
}

/** The versions of the members. */
export const releasesOf = ({ version }: Tested): string[] => version?.split(", ") ?? [];

/** For example "etcd-a (n1)". Steps and checks use only the name in the plan. */
export function memberTitle(node: string, tested: Tested | undefined): string {
  const own = tested?.members?.[node] ?? node;
  return own === node ? node : `${own} (${node})`;
}

/** `etcd 3.6.0 (/opt/etcd) with --pre-vote=true` */
export function testedText(tested: Tested): string {
  const { program, server, version, binary, commands, command, flags, otherVersions = [] } = tested;
  if (server !== undefined)
    return `${server === "etcd" ? "etcd" : "Faultline with the API of etcd"} ${version ?? "of an unknown version"} (${program})`;
  if (tested.store !== undefined) return `${tested.store} (${program})`;
  if (command !== undefined)
    return `${command} on the simulated machine "test", from ${program} (commands ${commands})`;
  if (commands !== undefined) return `${program} (commands ${commands})`;
  return [
    // After a command or a list of endpoints, a bare version would look like a part of them.
    version !== undefined && /^\w+$/.test(program)
      ? `${program} ${version}`
      : `${program}, version ${version ?? "unknown"}`,
    binary === undefined ? "" : ` (${binary})`,
    flags.length === 0 ? "" : ` with ${flags.map(shellWord).join(" ")}`,
    otherVersions.length === 0 ? "" : `; other releases: ${otherVersions.join(", ")}`,
  ].join("");
}

/** Each program of these runs once, with the flags that all of its runs had. Generated plans vary the others. */
export function testedByAll(runs: readonly TestingRun[]): Tested[] {
  const programs = new Map<string, Tested>();
  for (const tested of runs.map(testedOf)) {
    const key = testedText({ ...tested, flags: [] });
    const { flags } = programs.get(key) ?? tested;
    programs.set(key, { ...tested, flags: flags.filter((flag) => tested.flags.includes(flag)) });
  }
  return [...programs.values()];
}
