/*
 * The settings of a folder whose commands run on a copy of real files. `faultline crash` generates such folders.
 */

import { listOf, name, objectOf, type ValueOf, wholeNumber } from "../../../shape.ts";

/** The file of the folder that has these settings. */
export const copyFileName = "faultline-copy.json";

/** The shape of `CopySettings`. Relative paths begin at `from`, and ~/ is the home. */
export const copySettings = objectOf(
  {
    /** In format 1, the commands have an empty home, and /data/NAME leads to the project. */
    format: wholeNumber({ min: 1, max: 2 }),
    /** The real working directory of the commands. In the file, it is relative to the folder. */
    from: name,
    /** The existing paths that the commands name. Each must be visible, and a file counts even if git ignores it. */
    named: listOf(name),
    /** These are compared, even if git ignores them. */
    include: listOf(name),
    /** The commands cannot change these, and their reads never fail. */
    readOnly: listOf(name),
    /** The names of the commands in reports. The command under test comes first. */
    titles: listOf(objectOf({ file: name, title: name })),
  },
  {
    /** These are not compared. */
    ignore: listOf(name),
  },
);

/** Says which real files the commands get. */
export type CopySettings = ValueOf<typeof copySettings>;

/** The name of a command in reports. */
export const titleOf = (
  { copy, project = copy }: { readonly [Kind in "copy" | "project"]?: Pick<CopySettings, "titles"> | undefined },
  command: string,
): string => project?.titles.find(({ file }) => file === command)?.title ?? command;
