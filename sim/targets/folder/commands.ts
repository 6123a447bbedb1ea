/*
 * The variables and the directory with which the commands and the services of a folder start.
 */

import { homedir } from "node:os";
import { basename } from "node:path";
import { pathVariablesOf } from "../../../reports/host/paths.ts";
import type { Variables } from "../../../scenarios/history/tested.ts";
import { sdkVariablesOf } from "../../../scenarios/run/logs/sdk-output.ts";
import type { Container } from "../../../scenarios/targets/folder/container.ts";
import type { Service, TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import { projectCommandsPath } from "../../../scenarios/targets/folder/project.ts";
import { stopFaultsPath, variablesOf } from "../../../scenarios/targets/folder/variables.ts";
import type { NativeCommand } from "../../linux/command.ts";
import { sdkDirectory } from "../../linux/files/file-system.ts";
import type { CheckoutTimes } from "../../linux/files/host-files.ts";
import { Project } from "../../linux/files/project.ts";
import { homePath } from "../../linux/kernel/system-files.ts";
import { type FileOrder, timesOf } from "./file-order.ts";

/** A compose file may send the output of the SDKs elsewhere for its local runs, where no assertion would count. */
const reportVariables = { ...sdkVariablesOf(sdkDirectory), ANTITHESIS_STOP_FAULTS: stopFaultsPath };

/** A command without its words. */
export type Shell = Omit<NativeCommand, "words"> & { readonly times?: CheckoutTimes | undefined };

/** Reads the user's PATH, because a test may start any program from anywhere in its code. */
export function shellOf(folder: TestFolder, fileOrder?: FileOrder): Shell {
  const { path, variables, project } = folder;
  const ofShell = { ...(project && { HOME: homedir() }), ...pathVariablesOf(variables["PATH"]) };
  return {
    variables: new Map(Object.entries(suiteVariablesOf(folder, variablesOf(folder, ofShell)))),
    shown: new Map([
      project ? [projectCommandsPath, project.folder] : [`/opt/antithesis/test/v1/${basename(path)}`, path],
    ]),
    directory: project ? path : homePath,
    project: Project.around(path),
    times: fileOrder && timesOf(fileOrder, path),
  };
}

/** Go would take the second result of a suite from its cache, and npm would wait for the internet. */
export function suiteVariablesOf({ isSuite }: TestFolder, given: Variables): Variables {
  if (!isSuite) return given;
  const offline = { npm_config_offline: "true", npm_config_update_notifier: "false" };
  return { ...offline, ...given, GOFLAGS: `-count=1 -vet=off ${given["GOFLAGS"] ?? ""}`.trim() };
}

/** The command that runs the line of a service, or the entry point of its container. */
export const commandOf = ({ line, container }: Service, shell: Shell): NativeCommand =>
  container === undefined ? { ...shell, words: ["/bin/sh", "-c", line] } : commandIn(container, "main");

/** With the role "exec", it starts beside the entry point. */
export const commandIn = (container: Container, role: "main" | "exec"): NativeCommand => ({
  words: container.words,
  variables: new Map(Object.entries({ PYTHONUNBUFFERED: "1", ...container.variables, ...reportVariables })),
  directory: container.directory,
  container: { ...container, role },
});
