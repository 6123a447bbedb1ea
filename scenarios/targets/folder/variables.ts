/*
 * The variables that the commands and the services of a folder get in both worlds.
 */

import type { Variables } from "../../history/tested.ts";
import type { TestFolder } from "./folder.ts";

/** The value of `$ANTITHESIS_STOP_FAULTS`. */
export const stopFaultsPath = "/opt/antithesis/stop-faults";

type WithPath = Variables & { readonly PATH: string };

/** @param ofShell those with which the user's shell finds its programs */
export const variablesOf = ({ path, variables }: TestFolder, ofShell: WithPath): WithPath => ({
  ...ofShell,
  LANG: "C.UTF-8",
  PYTHONUNBUFFERED: "1",
  // The folder is read-only, and the warnings about that would hide the failure.
  PYTEST_ADDOPTS: "-o cache_dir=/run/pytest",
  TEST_DIR: path,
  ANTITHESIS_STOP_FAULTS: stopFaultsPath,
  ...variables,
});
