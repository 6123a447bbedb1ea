/*
 * The surroundings of the commands that run on a copy.
 */

import { existsSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { basename, join, resolve } from "node:path";
import { isBelow, pathVariablesOf } from "../../../../reports/host/paths.ts";
import type { Variables } from "../../../../scenarios/history/tested.ts";
import type { CopySettings } from "../../../../scenarios/targets/folder/copy/copy.ts";
import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { variablesOf } from "../../../../scenarios/targets/folder/variables.ts";
import type { NativeCommand } from "../../../linux/command.ts";
import { homePath } from "../../../linux/kernel/system-files.ts";
import { ancestorsOf, projectAround, type Scope, withTargets } from "./scope.ts";

/** The real path of a generated folder differs from command to command. */
export const commandsPath = "/opt/antithesis/test/v1/crash";
/** These variables lead to the installed programs, even if the command gets another home. */
const installations = { RUSTUP_HOME: ".rustup", PYTHONUSERBASE: ".local", ASDF_DATA_DIR: ".asdf" };
/** Without these, npm and npx would wait for the network, and their log would get most faults. */
const offline = { npm_config_offline: "true", npm_config_update_notifier: "false", npm_config_logs_max: "0" };
const placesOfSettings = ["XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME", "CARGO_HOME"];

/** Without `checkStat` and `trustctime`, git would read each file again, because its index records the real inodes. */
export const gitConfig = `[user]
name = Faultline
email = faultline@example.invalid
[core]
checkStat = minimal
trustctime = false
[safe]
directory = *
`;
/** The command finds `gitConfig` in this file, so the user's own settings override it. */
export const systemGitConfig = "/etc/gitconfig";
/** A signature needs an agent or a passphrase, and a monitor is a daemon. */
const gitOverrides = "'commit.gpgsign=false' 'tag.gpgsign=false' 'core.fsmonitor=false'";

/** @param further the folder's own variables override these */
function variablesOfCopy(folder: TestFolder, further: Variables = {}): Map<string, string> {
  const homes = Object.entries(installations)
    .map(([name, usual]) => [name, process.env[name] ?? join(homedir(), usual)] as const)
    .filter(([, path]) => existsSync(path));
  const ofShell = {
    ...Object.fromEntries(homes),
    ...offline,
    ...further,
    ...pathVariablesOf(folder.variables["PATH"]),
  };
  return new Map(Object.entries(variablesOf({ ...folder, path: commandsPath }, ofShell)));
}

/** The place at which a folder of format 1 expects its files. It reaches as far up as a named path such as ../tool.py. */
function topOfFormat1({ from, named, include }: CopySettings): { path: string; realPath: string } {
  const upwards = [...named, ...include].map((path) => resolve(from, /^(?:\.\.(?:\/|$))*/.exec(path)?.[0] ?? ""));
  const reached = [projectAround(from), ...upwards];
  const realPath = ancestorsOf(from).findLast((folder) => reached.includes(folder)) ?? from;
  return { path: join(homePath, basename(realPath)), realPath };
}

/** Undefined for a user without a name, as a container can have. */
export function loginName(): string | undefined {
  try {
    return process.env["USER"] || userInfo().username;
  } catch (error) {
    if (Object(error).code !== "ERR_SYSTEM_ERROR") throw error;
    return undefined;
  }
}

/** The commands start in the real working directory. */
export function shellOfRealFiles(
  folder: TestFolder,
  copy: CopySettings,
  { home }: Scope,
  user: string | undefined,
): Omit<NativeCommand, "words"> {
  const places = placesOfSettings.flatMap((name) => (process.env[name] ? [[name, process.env[name]]] : []));
  const ofHome = home && { HOME: home, ...Object.fromEntries(places) };
  const ofGit = { GIT_CONFIG_SYSTEM: systemGitConfig, GIT_CONFIG_PARAMETERS: gitOverrides };
  const readOnly = withTargets(copy.readOnly.map((path) => resolve(copy.from, path)));
  const { path, realPath } = topOfFormat1(copy);
  return {
    variables: variablesOfCopy(folder, { ...ofHome, ...ofGit, ...(user && { USER: user, LOGNAME: user }) }),
    shown: new Map([[commandsPath, folder.path], ...readOnly.map((it) => [it, it] as const)]),
    links: new Map(copy.format === 1 && !isBelow(realPath, path) ? [[path, realPath]] : []),
    directory: copy.from,
  };
}
