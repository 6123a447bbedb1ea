/*
 * Records what the runs of native guests depend on, so that a replay on another computer can name the differences.
 */

import { existsSync, readFileSync } from "node:fs";
import { cpus } from "node:os";
import { basename, dirname } from "node:path";
import { assert } from "../../../core/index.ts";
import { isBelow } from "../../../reports/host/paths.ts";
import type { NativePrograms } from "../../../scenarios/plan/plan.ts";
import { cacheFolder, hashOf } from "../../go/compile/cache.ts";
import { namedPathsOf, surroundingsOf } from "../../linux/command.ts";
import { usedAs } from "../../linux/files/host-files.ts";
import { processor } from "../../linux/processor/current.ts";
import type { Derived } from "./cached-work.ts";
import { archiveClasses } from "./class-archives.ts";
import { initialized, runOnNode, wallMsFor } from "./first-start.ts";
import type { PreparedNode } from "./preparation.ts";
import { nativeCommandsOf, type Programs } from "./programs.ts";
import { keptPathOf } from "./shared-cache.ts";

/** A server has loaded its libraries after this virtual time. */
const loadingMs = 500;
/** The start of a cluster that loads so much code costs seconds. A measured time would not give the same plans everywhere. */
const costlyBytesMin = 300_000_000;

/** What the first start of a store's nodes shows. */
export interface LoadedPrograms {
  readonly native: NativePrograms;
  /** See `NativeCommand`. */
  readonly ownPaths: readonly string[];
}

/** A node, and a way to start it on a new machine without peers. */
interface LoneNode extends PreparedNode {
  alone(programs: Programs): ReturnType<typeof runOnNode>;
}

/**
 * Starts one node of each kind alone, and hashes the code that it loads. A script may start anything, so the commands
 * alone would not tell.
 *
 * @throws BuildError if a command of `initialize` fails
 */
export function nativeProgramsOf(
  prepared: readonly PreparedNode[],
  given: Programs,
  fileName: string,
): Derived<LoadedPrograms> {
  const nodes = initialized(prepared, given, fileName).map((node, position) => ({
    ...node,
    name: `n${position + 1}`,
    // Nodes of one kind differ only by their numbers and addresses.
    kind: node.commands.join().replace(/\d+/g, ""),
    alone: (programs: Programs) => runOnNode(programs, position, node.files, wallMsFor(prepared)),
  }));
  const ownPaths = leftoversOf(nodes, given);
  const tried = nodes
    .filter((node) => nodes.find(({ kind }) => kind === node.kind) === node)
    .map((node) => ({
      ...load(node, { ...given, ownPaths }),
      members: nodes.flatMap(({ kind, name }) => (kind === node.kind ? name : [])),
    }));
  const classArchives = tried.flatMap(({ members, archive }) => (archive ? { members, hash: archive } : []));
  const named = new Set(nodes.flatMap(({ commands }) => commands.flat().map((word) => basename(word))));
  const code = [...new Set(tried.flatMap(({ opened }) => opened))].flatMap((path) => {
    const bytes = path.startsWith(cacheFolder()) ? Buffer.alloc(0) : readFileSync(path);
    const isCode = ["\x7fELF", "PK\x03\x04"].includes(bytes.toString("latin1", 0, 4)) || named.has(basename(path));
    return isCode && bytes.length > 0 ? { name: basename(path), hash: hashOf(bytes), sizeBytes: bytes.length } : [];
  });
  const loadedBytes = nodes.length * code.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const native: NativePrograms = {
    files: code.map(({ name, hash }) => ({ name, hash })),
    ...presentProcessor(),
    ...(classArchives.length > 0 && { classArchives }),
    ...((classArchives.length > 0 || loadedBytes >= costlyBytesMin) && { isCostly: true }),
  };
  const archives = classArchives.map(({ hash }) => keptPathOf(`${hash}.jsa`));
  return {
    value: { native, ownPaths },
    sources: [...[...nodes, ...tried].flatMap((it) => it.sources), ...usedAs("read", archives)],
  };
}

function load({ alone, commands }: LoneNode, programs: Programs) {
  const host = alone(programs).run(commands, loadingMs).files?.host;
  assert(host !== undefined, "a native guest has the files of this computer");
  const opened = [...host.opened];
  const isJava = opened.some((path) => basename(path) === "libjvm.so");
  const archive = isJava ? archiveClasses(alone(programs).machine, nativeCommandsOf(programs, commands)) : undefined;
  return { opened, archive, sources: host.sources };
}

/**
 * A command may name a real file in /tmp as its input, or as its output, which a drill has left there. Returns the
 * outputs: those that a node creates if it does not find them.
 */
function leftoversOf(nodes: readonly LoneNode[], programs: Programs): readonly string[] {
  const { ownPaths = [] } = programs;
  const tried = new Set<string>();
  for (const node of nodes) {
    for (const command of nativeCommandsOf(programs, node.commands)) {
      const surroundings = surroundingsOf(command);
      for (const path of namedPathsOf(command, surroundings)) {
        if (tried.has(path) || !existsSync(path) || surroundings.programs.some((each) => isBelow(each, path))) continue;
        tried.add(path);
        const without = { ...programs, ownPaths: [...ownPaths, path] };
        // Try the other paths again, because this leftover may have stopped the node before it could create them.
        if (creates(node, without, path)) return leftoversOf(nodes, without);
      }
    }
  }
  return ownPaths;
}

function creates({ alone, commands }: LoneNode, programs: Programs, path: string): boolean {
  const { files } = alone(programs).run(commands, loadingMs);
  return files?.entryAt(files.root, dirname(path)).child?.(basename(path)) !== undefined;
}

/** Libraries choose their code by the processor. */
export const presentProcessor = (): Pick<NativePrograms, "processor" | "architecture"> => ({
  processor: cpus()[0]?.model.trim() || "unknown",
  architecture: processor.names.text,
});

/** Equal for the same programs and libraries, on any processor. */
export const nativeHashOf = ({ files }: NativePrograms): string => hashOf(files.map(({ hash }) => hash).join());
