/*
 * Records what the runs of native guests depend on, so that a replay on another computer can name the differences.
 */
import { readFileSync } from "node:fs";
import { cpus } from "node:os";
import { basename } from "node:path";
import type { NativePrograms } from "../../../../scenarios/plan/plan.ts";
import { cacheFolder, hashOf } from "../../compile/cache.ts";
import { archiveClasses } from "./class-archives.ts";
import { initialized, runOnNode, wallMsFor } from "./first-start.ts";
import type { PreparedNode } from "./preparation.ts";
import { nativeCommandsOf, type Programs } from "./programs.ts";

/** A server has loaded its libraries after this virtual time. */
const loadingMs = 500;

/**
 * Starts one node of each kind alone, and hashes the code that it loads. A script may start anything, so the commands
 * alone would not tell.
 *
 * @throws BuildError if a command of `initialize` fails
 */
export function nativeProgramsOf(
  prepared: readonly PreparedNode[],
  programs: Programs,
  fileName: string,
): NativePrograms {
  const { builds } = programs;
  const nodes = initialized(prepared, programs, fileName);
  // Nodes of one kind differ only by their numbers and addresses.
  const kinds = nodes.map(({ commands }) => commands.join().replace(/\d+/g, ""));
  const tried = nodes.flatMap(({ files, commands }, position) => {
    if (kinds.indexOf(kinds[position] ?? "") < position) return [];
    const alone = () => runOnNode(programs, position, files, wallMsFor(prepared));
    const paths = [...alone().run(commands, loadingMs).hostFiles];
    const isJava = paths.some((path) => basename(path) === "libjvm.so");
    const hash = isJava ? archiveClasses(alone().machine, nativeCommandsOf(builds, commands)) : undefined;
    const members = kinds.flatMap((kind, other) => (kind === kinds[position] ? `n${other + 1}` : []));
    return { paths, archives: hash === undefined ? [] : [{ members, hash }] };
  });
  const classArchives = tried.flatMap(({ archives }) => archives);
  const named = new Set(nodes.flatMap(({ commands }) => commands.flat().map((word) => basename(word))));
  const files = [...new Set(tried.flatMap(({ paths }) => paths))].flatMap((path) => {
    const bytes = path.startsWith(cacheFolder()) ? Buffer.alloc(0) : readFileSync(path);
    const isCode = ["\x7fELF", "PK\x03\x04"].includes(bytes.toString("latin1", 0, 4)) || named.has(basename(path));
    return isCode && bytes.length > 0 ? { name: basename(path), hash: hashOf(bytes) } : [];
  });
  return {
    files,
    processor: processorName(),
    ...(classArchives.length > 0 && { classArchives }),
  };
}

/** The model of this computer's processor. */
export const processorName = (): string => cpus()[0]?.model.trim() || "unknown";

/** Equal for the same programs and libraries, on any processor. */
export const nativeHashOf = ({ files }: NativePrograms): string => hashOf(files.map(({ hash }) => hash).join());
