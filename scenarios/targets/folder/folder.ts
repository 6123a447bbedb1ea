/*
 * What a folder of test commands is. The names of its commands follow the test templates of Antithesis.
 */

import { isRole } from "../../plan/faults/fault-fields.ts";
import { testMachine } from "../../plan/folder-plan.ts";
import { didYouMean, similarNames } from "../../similar-names.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { Container } from "./container.ts";
import type { CopySettings } from "./copy/copy.ts";
import type { FolderProject } from "./project.ts";
import type { FolderSettings } from "./settings.ts";

export { testMachine };

/** Whether plans or reports give this name a meaning, so that the machine of a service cannot have it. */
export const isReservedName = (name: string): boolean =>
  isRole(name.toLowerCase()) || [testMachine, "all", "self", "localhost", "notes"].includes(name.toLowerCase());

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

/** One line of a Procfile, or one service of a compose file. */
export interface Service {
  readonly name: string;
  /** For `sh -c`. Empty for a container. */
  readonly line: string;
  readonly container?: Container;
  /** It runs until it has once ended with exit code 0, before `first_`. It gets no faults. */
  readonly isTask?: true;
  /** Its first start waits for all of these. Never empty. */
  readonly after?: readonly Dependency[];
}

/** Another service, and the state that it must reach. */
export interface Dependency {
  readonly name: string;
  /**
   * "started": its first process has begun. "up": it has reported its set-up, or has run for `startMs`. "healthy": its
   * health check has passed. "done": it is a task, and has succeeded.
   */
  readonly until: "started" | "up" | "healthy" | "done";
}

/** The file of a command in the container of a service. */
export interface CommandPlace {
  readonly service: string;
  readonly path: string;
}

/** A folder as plain data. */
export interface TestFolder extends FolderSettings {
  /** As for `--target`, with its settings. */
  readonly target: string;
  /** Absolute, and without links. With `project`, it is that of the project. */
  readonly path: string;
  /** Of its commands, services and settings. */
  readonly hash: string;
  /** The names of their files, sorted. */
  readonly commands: readonly string[];
  /** By command: all containers that have it. Any other command is a file of the folder. */
  readonly places?: { readonly [command: string]: readonly CommandPlace[] };
  readonly services: readonly Service[];
  /** The parts of its compose file that have no effect. */
  readonly untested?: readonly Untested[];
  /** The path of a compose file beside a crash test, which has none of the usual names. */
  readonly unusedComposeFile?: string;
  /** Absent: the commands begin in an empty directory. */
  readonly copy?: CopySettings;
  /** Absent: the folder has the services itself. */
  readonly project?: FolderProject;
  /** Its scripts, or the files that they name, mention the report `antithesis_setup`. */
  readonly mayReportSetup?: boolean;
  /** When each of its certificates is valid, in milliseconds since 1970. */
  readonly certificates?: readonly {
    readonly fromMs: number;
    readonly toMs: number;
    readonly file?: string;
    readonly image?: string;
  }[];
}

/** Returns undefined for a file that is no command. */
export const kindOf = (name: string): CommandKind | undefined => kinds.find((kind) => name.startsWith(`${kind}_`));

/** Whether the name has the prefix of a command, perhaps with a mistake. */
export const resemblesCommand = (name: string): boolean =>
  /^(?:first|frist|singleton|parallel|serial|final)_/i.test(name) ||
  kinds.some(
    (kind) =>
      kind !== "first" &&
      name.length >= kind.length &&
      similarNames(name.slice(0, kind.length).toLowerCase(), [kind]).length > 0,
  );

/** The commands of these kinds. */
export const commandsOf = ({ commands }: Pick<TestFolder, "commands">, ...wanted: CommandKind[]): string[] =>
  wanted.flatMap((kind) => commands.filter((name) => kindOf(name) === kind));

/** The commands that can run at the end, in their order. */
export const finalChecksOf = (folder: TestFolder): string[] => commandsOf(folder, "finally", "eventually", "anytime");

/** Whether the command makes the load. */
export const isDriver = (name: string): boolean => kindOf(name)?.endsWith("_driver") === true;

/** Whether Faultline itself compares the files of a copy, because the folder has no check. */
export const comparesFiles = (folder: TestFolder): boolean =>
  folder.copy !== undefined && commandsOf(folder, "eventually", "anytime").length === 0;

/** Such a folder makes new data after the faults, and never looks at the earlier data. */
export const hasOnlySuite = (folder: TestFolder): boolean =>
  folder.isSuite === true && finalChecksOf(folder).length === 0;

/** The names of all machines. */
export const machinesOf = ({ services }: TestFolder): string[] => [testMachine, ...services.map(({ name }) => name)];

const clientName = /client|workload|driver|test/i;

/** Whether its entry point seems to do nothing but wait. */
export const looksIdle = (container: Container | undefined): boolean =>
  /sleep (?:inf|\d{4})|tail -f/.test(container?.words.join(" ") ?? "");

/** Whether the compose file shows that this service does more than wait for the commands. */
const isServer = ({ name, container }: Service, { services }: TestFolder): boolean =>
  container?.hasPorts === true ||
  services.some(({ after }) => after?.some((it) => it.name === name)) ||
  services.every((it) => it.name === name || it.isTask);

/** How much the service looks like a client. */
function rankOf(service: Service, folder: TestFolder): number {
  const signs = [
    !service.isTask,
    !isServer(service, folder),
    folder.except.includes(service.name),
    clientName.test(service.name),
    looksIdle(service.container),
  ];
  return signs.reduce((rank, sign) => 2 * rank + Number(sign), 0);
}

/** Where each command of a container runs. Services often share one image, so it chooses the most likely client. */
export function placesOf(folder: TestFolder): ReadonlyMap<string, CommandPlace> {
  const chosen = new Map<string, CommandPlace>();
  if (folder.places === undefined) return chosen;
  const ranks = new Map(folder.services.map((it) => [it.name, rankOf(it, folder)]));
  const rankAt = ({ service }: CommandPlace): number => ranks.get(service) ?? -1;
  for (const [command, places] of Object.entries(folder.places))
    chosen.set(
      command,
      places.reduce((best, it) => (rankAt(it) > rankAt(best) ? it : best)),
    );
  return chosen;
}

/** The machines that only run commands. Beside services, they get only the faults of their connections. */
export function clientsOf(folder: TestFolder): string[] {
  const hosts = [...placesOf(folder).values()].map(({ service }) => service);
  const clients = folder.services.filter((it) => hosts.includes(it.name) && (it.isTask || !isServer(it, folder)));
  // If each service has commands, the servers must be among them.
  const hasOthers = folder.services.some((it) => !it.isTask && !clients.includes(it));
  return [testMachine, ...clients.flatMap(({ name, isTask }) => (hasOthers || isTask ? name : []))];
}

/** The machines that get faults. */
export function victimsOf(folder: TestFolder): string[] {
  if (folder.services.length === 0) return [testMachine];
  const spared = [...folder.except, ...clientsOf(folder)];
  return folder.services.flatMap(({ name, isTask }) => (isTask || spared.includes(name) ? [] : name));
}

/** The service that gets faults although a suite runs in its container. */
export function hostOfSuite(folder: TestFolder): string | undefined {
  if (!folder.isSuite) return undefined;
  const hosts = [...placesOf(folder)].flatMap(([name, { service }]) => (isDriver(name) ? service : []));
  return hosts.find((name) => victimsOf(folder).includes(name));
}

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
  if (folder.copy !== undefined) {
    const isPlain = folder.services.length === 0 && commandsOf(folder, "first").length === 0;
    return isPlain ? undefined : "runs on a copy, so it cannot have services or a command first_; remove them";
  }
  if (folder.services.length === 0 && commandsOf(folder, "eventually", "anytime").length === 0)
    return "has no check that runs after a crash; add an executable file such as eventually_intact, which fails if data is lost";
  return victimsOf(folder).length === 0 ? "excludes all its services from faults; remove one from except" : undefined;
}
