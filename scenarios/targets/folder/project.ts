/*
 * The settings of a folder whose services and tests lie in a user's project. `faultline test` generates such folders.
 */

import { listOf, name, objectOf, trueOrFalse, type ValueOf, wholeNumber } from "../../shape.ts";

/** The file of the folder that has these settings. */
export const projectFileName = "faultline-project.json";

/** The place of the folder's commands in guests. The real path of a generated folder differs from command to command. */
export const projectCommandsPath = "/opt/antithesis/test/v1/faultline";

/** The shape of the file. */
export const projectSettings = objectOf(
  {
    format: wholeNumber({ min: 1, max: 1 }),
    /** The working directory of the commands, and of the lines of a Procfile. In the file, it is relative to the folder. */
    from: name,
    /** One Procfile, or compose files, relative to `from`. Empty: the file with a usual name. */
    files: listOf(name),
    /** The names of the commands in reports. The suite comes first. */
    titles: listOf(objectOf({ file: name, title: name })),
  },
  {
    /** Each is NAME=value, as in the folder's file .env, which overrides them. Most repositories ignore that file. */
    settings: listOf(name),
    /** The service in whose container the commands run. */
    container: name,
    /** The command of that service does not run. */
    replacesCommand: trueOrFalse,
  },
);

/** Says where the services are described, and where the commands run. */
export type ProjectSettings = ValueOf<typeof projectSettings>;

/** The same with an absolute `from`, and with the real path of the folder. */
export type FolderProject = ProjectSettings & { readonly folder: string };
