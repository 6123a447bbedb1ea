/*
 * The variables and the directory with which the commands and the services of a folder start.
 */

import { basename } from "node:path";
import { pathVariablesOf } from "../../../../reports/paths.ts";
import type { Service, TestFolder } from "../../../../scenarios/folder/folder.ts";
import { variablesOf } from "../../../../scenarios/folder/variables.ts";
import type { NativeCommand } from "../../native/command.ts";
import { Project } from "../../native/files/project.ts";
import { homePath } from "../../native/kernel/system-files.ts";
import { shellOfCopy } from "./copy/shell.ts";

/** A command without its words. */
export type Shell = Omit<NativeCommand, "words">;

/** Reads the user's PATH, because a test may start any program from anywhere in its code. */
export function shellOf(folder: TestFolder): Shell {
  if (folder.copy !== undefined) return shellOfCopy(folder, folder.copy);
  const { path, variables } = folder;
  return {
    variables: new Map(Object.entries(variablesOf(folder, pathVariablesOf(variables["PATH"])))),
    shown: new Map([[`/opt/antithesis/test/v1/${basename(path)}`, path]]),
    directory: homePath,
    project: Project.around(path),
  };
}

/** The command that runs the line of a service. */
export const commandOf = ({ line }: Service, shell: Shell): NativeCommand => ({
  ...shell,
  words: ["/bin/sh", "-c", line],
});
