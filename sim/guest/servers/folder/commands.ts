/*
 * The variables and the directory with which the commands and the services of a folder start.
 */

import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import type { TestFolder } from "../../../../scenarios/folder/folder.ts";
import { stopFaultsPath } from "../../../../scenarios/folder/run/folder-run.ts";
import type { NativeCommand } from "../../native/command.ts";
import { Project } from "../../native/files/project.ts";
import { homePath } from "../../native/kernel/system-files.ts";

/** A command without its words. */
export type Shell = Omit<NativeCommand, "words">;

/** The commands get the user's PATH, because a test may start any program from anywhere in its code. */
export function shellOf({ path, variables }: TestFolder): Shell {
  // npx adds folders, most of which do not exist. They would change the digest of a replay.
  const folders = (process.env["PATH"]?.split(":") ?? [])
    .filter((folder) => existsSync(folder) && !folder.endsWith("/node-gyp-bin"))
    .map((folder) => resolve(folder));
  const environment = folders.map((folder) => dirname(folder)).find((folder) => existsSync(join(folder, "pyvenv.cfg")));
  const all = {
    PATH: [...new Set(folders)].join(":"),
    ...(environment && { VIRTUAL_ENV: environment }),
    LANG: "C.UTF-8",
    PYTHONUNBUFFERED: "1",
    // The folder is read-only, and the warnings about that would hide the failure.
    PYTEST_ADDOPTS: "-o cache_dir=/run/pytest",
    TEST_DIR: path,
    ANTITHESIS_STOP_FAULTS: stopFaultsPath,
    ...variables,
  };
  return {
    variables: new Map(Object.entries(all)),
    shown: new Map([[`/opt/antithesis/test/v1/${basename(path)}`, path]]),
    directory: homePath,
    project: Project.around(path),
  };
}
