/*
 * Creates directories below TMPDIR.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "../../core/text.ts";
import { OptionError } from "./cluster-error.ts";

/**
 * @returns the absolute path of a new, empty directory
 * @throws OptionError if TMPDIR cannot be used
 */
export function createTemporaryDirectory(prefix: string): string {
  try {
    return resolve(mkdtempSync(join(tmpdir(), prefix)));
  } catch (cause) {
    const reason = messageOf(cause).replace(/, mkdtemp .*/s, "");
    throw new OptionError(
      `cannot create a temporary directory in ${tmpdir()}: ${reason}; set TMPDIR to an existing directory that can be written`,
      { cause },
    );
  }
}
