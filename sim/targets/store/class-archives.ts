/*
 * A JVM spends much of its start on reading and checking classes, and a search starts it thousands of times. So one node
 * runs alone first, and its JVM writes the loaded classes into an archive at its exit. Each later start maps that file.
 * A JVM ignores an archive that does not fit its class path. Source: "Application Class Data Sharing" in java(1).
 */
import { existsSync } from "node:fs";
import { nodeAt } from "../../../scenarios/disk/file-tree.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { RemovedFromCache } from "../../go/compile/go/build-error.ts";
import { runAlone } from "../../linux/alone.ts";
import type { NativeCommand } from "../../linux/command.ts";
import { NativeGuest, type Start } from "../../linux/guest.ts";
import type { Machine } from "../../machine/machine.ts";
import { sigterm } from "../../machine/process.ts";
import { dataDirectory } from "./preparation.ts";
import { keepFile, keptPathOf } from "./shared-cache.ts";

const fileName = "faultline-classes.jsa";
/** The virtual times after which the node gets SIGTERM, and by which it must have ended. */
const [loadingMs, endMs] = [2_000, 30_000];

/** A command that sets this variable itself keeps its value, and so gets no archive. */
const withOption = (command: NativeCommand, option: string): NativeCommand => ({
  ...command,
  variables: new Map([["JAVA_TOOL_OPTIONS", `${option} -Xlog:cds*=off`], ...(command.variables ?? [])]),
});

/**
 * Keeps the archive of the commands in the cache, and returns its hash.
 *
 * @param machine has the files of the node, and is of no use afterwards
 * @returns undefined if the node writes no archive, as with Java 12 or older
 */
export function archiveClasses(machine: Machine, commands: readonly NativeCommand[]): string | undefined {
  const writing = commands.map((each) => withOption(each, `-XX:ArchiveClassesAtExit=${dataDirectory}/${fileName}`));
  const launch = (start: Start): NativeGuest => {
    const guest = new NativeGuest({ ...start, commands: writing });
    machine.timeline.later(loadingMs, () => guest.signal(sigterm));
    return guest;
  };
  if (runAlone(machine, launch, endMs).exitCode === undefined) return undefined;
  const directory = machine.disk.tree.root.entries.get(dataDirectory.slice(1));
  const file = directory?.type === "directory" ? nodeAt({ directory, name: fileName }) : undefined;
  if (file?.type !== "file") return undefined;
  const bytes = file.content.read(0, file.content.size);
  const hash = hashOf(bytes);
  keepFile(`${hash}.jsa`, bytes);
  return hash;
}

/** @throws BuildError if the cache has lost the archive */
export function withArchive(command: NativeCommand, hash: string): NativeCommand {
  const [path, realPath] = [`/usr/lib/${fileName}`, keptPathOf(`${hash}.jsa`)];
  if (!existsSync(realPath)) throw new RemovedFromCache(`${realPath} was removed`);
  return { ...withOption(command, `-XX:SharedArchiveFile=${path}`), shown: new Map([[path, realPath]]) };
}
