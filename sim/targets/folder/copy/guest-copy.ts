/*
 * The copy in one run. Faultline itself compares its files, so that costs no process.
 */

import { assert } from "../../../../core/index.ts";
import type { Destruction } from "../../../../scenarios/plan/folder-plan.ts";
import { type Comparison, comparisonOf, decisiveFiles } from "../../../../scenarios/targets/folder/copy/old-or-new.ts";
import { type Changes, changedPaths, type Reference } from "../../../../scenarios/targets/folder/copy/reference.ts";
import type { Point, Step } from "../../../../scenarios/targets/folder/run/port.ts";
import type { Machine } from "../../../machine/machine.ts";
import { Publications } from "./publications.ts";
import type { RealFiles } from "./real-files.ts";
import { Recorder } from "./recorder.ts";
import { nodeAtPath, placeAt, VersionReader } from "./versions.ts";

/** A run without faults. */
export interface Recording extends Reference, Changes {
  /** As in a {@link GuestCopy}. */
  readonly lastWriteNs: number | undefined;
}

/** What a run knows about its copy. */
export interface CopyParts {
  readonly source: RealFiles;
  /** Absent: the run is its own reference, or checks take the place of the comparison. */
  readonly reference?: Recording;
  /** As in a `Comparison`. */
  readonly other?: Changes | undefined;
  /** The wall clock begins this much later. */
  readonly delayNs?: number;
}

/** Belongs to the machine of the commands. */
export class GuestCopy {
  /** Defined after the comparison, if the run is its own reference. */
  recorded: Recording | undefined;
  /** The wall clock at the last write to a file. A run that begins at a crash state has none. */
  lastWriteNs: number | undefined;
  readonly #parts: CopyParts;
  readonly #machine: Machine;
  readonly #publications = new Publications();
  #reader: VersionReader | undefined;
  #recorder: Recorder | undefined;

  constructor(parts: CopyParts, machine: Machine) {
    this.#parts = parts;
    this.#machine = machine;
    machine.disk.onTruncatingOpen = (file) => this.#publications.noteTruncation(file);
    parts.source.attachTo(machine);
  }

  /** Call it after the set-up. */
  begin(): void {
    const { source, reference, delayNs } = this.#parts;
    const { disk, clock } = this.#machine;
    if (delayNs !== undefined) clock.shift(delayNs);
    this.#reader = new VersionReader(source, disk, source.originals);
    if (reference === undefined) this.#recorder = new Recorder(this.#reader, disk);
  }

  notePoint(point: Point): void {
    this.#recorder?.notePoint(point);
  }

  /** Follows each step on the disk. */
  noteOutcome(step: Step, error: string | undefined): void {
    if (step.call === "write" && error === undefined) this.lastWriteNs = this.#machine.clock.wallNs;
    this.#publications.note(step, error, this.#machine.disk.tree);
  }

  compare(): Comparison {
    this.recorded = this.#recorder && { ...this.#recorder.finish(), lastWriteNs: this.lastWriteNs };
    const [{ source, other, reference = this.recorded }, reader] = [this.#parts, this.#reader];
    assert(reference !== undefined && reader !== undefined, "a run that begins at a crash state has a reference");
    const comparison = {
      ...comparisonOf({ reference, other, now: this.recorded ?? reader.read("old") }),
      publishedHashOf: (name: string) => this.#publications.hashAt(reader.pathOf(name)),
      absolutePathOf: (name: string) => reader.pathOf(name),
    };
    for (const [name, { exemption }] of comparison.old) {
      const lower = exemption === undefined ? reader.originalOf(name)?.lower : undefined;
      if (lower !== undefined) source.used.noteFile(lower);
    }
    reader.noteLooks(decisiveFiles(comparison));
    return comparison;
  }

  /** Takes only the files that the commands have changed. A check that lies in the copy would otherwise always fail. */
  destroyResults(how: Destruction): void {
    const [reader, { tree }] = [this.#reader, this.#machine.disk];
    assert(reader !== undefined, "the set-up precedes the commands");
    const { old, files } = reader.read("old");
    const changed = new Set([...changedPaths(old, files), ...(this.#recorder?.rewrittenAmong(files.keys()) ?? [])]);
    for (const name of [...changed].filter((it) => files.get(it)?.exemption !== "cache")) {
      const node = nodeAtPath(tree, reader.pathOf(name));
      if (how === "removed" || node?.type !== "file") tree.remove(placeAt(tree, reader.pathOf(name)));
      else {
        tree.loadLowerBytes(node);
        tree.store(node, 0, new Uint8Array(node.content.size).fill(0xff));
      }
    }
  }
}
