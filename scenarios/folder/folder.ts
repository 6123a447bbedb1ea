/*
 * What a folder of test commands is. The names of its commands follow the test templates of Antithesis.
 */

import { isRole } from "../plan/fault-fields.ts";
import { didYouMean } from "../similar-names.ts";
import type { FolderSettings } from "./settings.ts";

/** The machine on which the commands run. */
export const testMachine = "test";

const kinds = [
  "first",
  "singleton_driver",
  "parallel_driver",
  "serial_driver",
  "anytime",
  "eventually",
  "finally",
] as const;

/** The prefix of a command's name, which says when it runs. */
export type CommandKind = (typeof kinds)[number];

/** One line of a Procfile. */
export interface Service {
  readonly name: string;
  /** For `sh -c`. */
  readonly line: string;
}

/** A folder as plain data. */
export interface TestFolder extends FolderSettings {
  /** As for `--target`, with its settings. */
  readonly target: string;
  /** Absolute, and without links. */
  readonly path: string;
  /** Of its commands, services and settings. */
  readonly hash: string;
  /** The names of their files, sorted. */
  readonly commands: readonly string[];
  readonly services: readonly Service[];
}

/** Returns undefined for a file that is no command. */
export const kindOf = (name: string): CommandKind | undefined => kinds.find((kind) => name.startsWith(`${kind}_`));

/** The commands of these kinds. */
export const commandsOf = ({ commands }: Pick<TestFolder, "commands">, ...wanted: CommandKind[]): string[] =>
  wanted.flatMap((kind) => commands.filter((name) => kindOf(name) === kind));

/** Whether the command makes the load. */
export const isDriver = (name: string): boolean => kindOf(name)?.endsWith("_driver") === true;

/** The names of all machines. */
export const machinesOf = ({ services }: TestFolder): string[] => [testMachine, ...services.map(({ name }) => name)];

/** The machines that get faults. */
export const victimsOf = ({ services, except }: TestFolder): string[] =>
  services.length === 0 ? [testMachine] : services.map(({ name }) => name).filter((name) => !except.includes(name));

/** The remedy for an executable file that is neither a command nor a helper. */
export function prefixRemedyOf(name: string): string {
  const prefixes = kinds.map((kind) => `${kind}_`);
  const rest = name.replace(/^[a-z]*(?:[-_]?driver)?[-_]?/i, "");
  const renamed = prefixes.map((prefix) => `${prefix}${rest}`);
  return didYouMean(
    name,
    renamed,
    `begin its name with one of ${prefixes.join(", ")}, or with helper_ if only your commands run it`,
  );
}

/** Says what the folder lacks, with the remedy. */
export function lackOf(folder: TestFolder): string | undefined {
  if (!folder.commands.some((name) => isDriver(name) || kindOf(name) === "anytime"))
    return "has no driver; add an executable file such as singleton_driver_write, which uses your program";
  if (folder.services.length === 0 && commandsOf(folder, "eventually", "anytime").length === 0)
    return "has no check that runs after a crash; add an executable file such as eventually_intact, which fails if data is lost";
  return victimsOf(folder).length === 0 ? "excludes all its services from faults; remove one from except" : undefined;
}

const servicesMax = 9;

/** Reads a Procfile. A problem begins with the number of its line. */
export function readProcfile(text: string): readonly Service[] | { readonly problem: string } {
  const services: Service[] = [];
  for (const [position, written] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(?:#|$)/.test(written)) continue;
    const [, name, line] = /^([^\s:]+)\s*:\s*(.+)$/.exec(written.trim()) ?? [];
    if (name === undefined || line === undefined)
      return { problem: `${position + 1}: this is no service; write "name: command" on one line` };
    const problem = problemOfService({ name, line }, services);
    if (problem !== undefined) return { problem: `${position + 1}: ${problem}` };
    services.push({ name, line });
  }
  return services.length > 0
    ? services
    : { problem: '1: it has no service; add a line "name: command", or remove the file' };
}

function problemOfService({ name, line }: Service, earlier: readonly Service[]): string | undefined {
  if (!/^[a-z][\w-]{0,62}$/i.test(name))
    return `"${name}" is no host name; begin with a letter, and use letters, digits and hyphens`;
  const host = name.toLowerCase();
  if (isRole(host) || [testMachine, "all", "self", "localhost", "notes"].includes(host))
    return `the name ${name} is reserved; choose another`;
  if (earlier.some((it) => it.name.toLowerCase() === host)) return `the name ${name} is used twice; choose another`;
  if (line.endsWith("\\"))
    return "a command cannot continue on the next line; join the lines, or move them to a script";
  if (line.endsWith("&")) return `${name} must stay in the foreground; remove the &`;
  return earlier.length < servicesMax ? undefined : `at most ${servicesMax} services are possible; remove one`;
}
