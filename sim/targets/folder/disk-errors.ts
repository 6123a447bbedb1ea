/*
 * Finds out whether a command has stopped at its disk error, or has gone on. A clean-up or a rollback is part of stopping.
 */

import type { FileHandle } from "../../../scenarios/disk/file-tree.ts";
import type { Conduct, Step } from "../../../scenarios/targets/folder/run/port.ts";

/** What has followed the last disk error of one command. */
interface Aftermath {
  /** The failed step, while a repetition would be a retry. A rollback first reads its journal. */
  failed: Step | undefined;
  isRetried: boolean;
  readonly opened: WeakSet<FileHandle>;
}

/** Sets the field `diskError` for the commands of one machine. */
export class DiskErrors {
  readonly #aftermaths = new WeakMap<Conduct, Aftermath>();

  noteOpen(conduct: Conduct, file: FileHandle): void {
    this.#aftermaths.get(conduct)?.opened.add(file);
  }

  /** Precedes each read. */
  noteRead(conduct: Conduct, file: FileHandle): void {
    const aftermath = this.#aftermaths.get(conduct);
    if (aftermath === undefined) return;
    if (aftermath.isRetried || aftermath.opened.has(file)) conduct.diskError = "earlier";
    else if (conduct.diskError === "last") conduct.diskError = "reread";
    aftermath.failed = undefined;
  }

  /** Follows each change, and each failed read. A library repeats a write when it closes its file, so that alone is no sign. */
  noteStep(conduct: Conduct, step: Step, error: string | undefined): void {
    const aftermath = this.#aftermaths.get(conduct);
    if (error === "EIO" || error === "ENOSPC") {
      conduct.diskError = "last";
      this.#aftermaths.set(conduct, { failed: step, isRetried: false, opened: new WeakSet() });
    } else if (aftermath !== undefined && error === undefined) {
      if (aftermath.isRetried && step.call === "sync") conduct.diskError = "earlier";
      aftermath.isRetried ||= aftermath.failed?.call === step.call && aftermath.failed.subject === step.subject;
    }
  }
}
