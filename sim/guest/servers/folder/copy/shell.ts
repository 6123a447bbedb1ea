/*
 * The surroundings of the commands that run on a copy.
 */

import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { isBelow, pathVariablesOf } from "../../../../../reports/paths.ts";
import type { CopySettings } from "../../../../../scenarios/folder/copy/copy.ts";
import type { TestFolder } from "../../../../../scenarios/folder/folder.ts";
import { variablesOf } from "../../../../../scenarios/folder/variables.ts";
import type { NativeCommand } from "../../../native/command.ts";
import { Project } from "../../../native/files/project.ts";
import { snapshotOf } from "./snapshot.ts";

/** The real path of a generated folder differs from command to command. */
export const commandsPath = "/opt/antithesis/test/v1/crash";
/** The guest has another home, so these variables lead to the programs that are installed in the real one. */
const installations = { RUSTUP_HOME: ".rustup", PYTHONUSERBASE: ".local", ASDF_DATA_DIR: ".asdf" };
/** Without these, npm and npx would wait for the network, and their log would get most faults. */
const offline = { npm_config_offline: "true", npm_config_update_notifier: "false", npm_config_logs_max: "0" };

/** The real path of the project leads to the copy, so absolute paths in arguments and in files need no change. */
export function shellOfCopy(folder: TestFolder, copy: CopySettings): Omit<NativeCommand, "words"> {
  const { realRoot, root, directory, shown, nodes } = snapshotOf(copy);
  const homes = Object.entries(installations)
    .map(([name, usual]) => [name, process.env[name] ?? join(homedir(), usual)] as const)
    .filter(([, path]) => existsSync(path));
  const ofShell = { ...Object.fromEntries(homes), ...offline, ...pathVariablesOf(folder.variables["PATH"]) };
  const named = copy.named.map((path) => resolve(copy.from, path)).filter((path) => existsSync(path));
  // A folder such as /tmp has its own meaning in the guest.
  const isLinked = Project.around(realRoot) !== undefined && !isBelow(realRoot, root);
  return {
    variables: new Map(Object.entries(variablesOf({ ...folder, path: commandsPath }, ofShell))),
    shown: new Map([[commandsPath, folder.path], ...shown]),
    named: [...named, ...named.map((path) => realpathSync(path)), ...nodes.flatMap(({ target }) => target ?? [])],
    links: new Map(isLinked ? [[realRoot, root]] : []),
    directory,
  };
}
