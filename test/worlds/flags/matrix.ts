/*
 * Crosses the flags of a command with kinds of targets. On each kind, a flag must be refused by its name, get a warning,
 * or show its effect in the result. Flags that do not disturb each other share one command.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect } from "vitest";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

type Command = (argv: readonly string[]) => Promise<number>;

/** One flag, with its value. `DIR` in it stands for a new directory. */
export interface FlagUse<Kind extends string> {
  readonly flag: string;
  readonly refusedOn?: readonly Kind[];
  readonly ignoredOn?: readonly Kind[];
  /** The output must match it, or else a file in DIR with the name `in`. */
  readonly shows: RegExp;
  readonly in?: string;
}

const nameOf = ({ flag }: FlagUse<string>): string => flag.replace(/[ =].*/, "");

/** Returns the flags in the command's help that no use names, in alphabetical order. */
export async function unusedFlagsOf(command: Command, uses: readonly FlagUse<string>[]): Promise<string[]> {
  const { stdout } = await printedBy(() => command(["--help-all"]));
  const flags = stdout.match(/(?<=^ {2})--[a-z-]+/gm) ?? expect.unreachable(stdout);
  return flags.filter((name) => !uses.map(nameOf).includes(name)).sort();
}

/** The paths of the files with this name, at any depth. */
export const filesNamed = (name: string, folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" }).flatMap((path) =>
    basename(path) === name ? join(folder, path) : [],
  );

/** @param start the arguments that choose the target and the runs @returns the directory DIR */
export async function expectEffects<Kind extends string>(
  { command, start, kind }: { readonly command: Command; readonly start: readonly string[]; readonly kind: Kind },
  uses: readonly FlagUse<Kind>[],
): Promise<string> {
  const folder = temporaryFolder();
  const runWith = (some: readonly FlagUse<Kind>[]) => {
    const words = [...start, ...some.flatMap(({ flag }) => flag.split(" "))];
    return printedBy(() => command(words.map((word) => word.replace(/^DIR\b/, folder))));
  };
  const taken = uses.filter(({ refusedOn }) => !refusedOn?.includes(kind));
  for (const use of uses.filter((each) => !taken.includes(each)))
    expect
      .soft(await runWith([...taken, use]), use.flag)
      .toMatchObject({ code: 2, stderr: expect.stringContaining(nameOf(use)) });
  if (taken.length === 0) return folder;
  const { code, stdout, stderr } = await runWith(taken);
  expect([0, 1], stderr).toContain(code);
  const ignored = taken.filter(({ ignoredOn }) => ignoredOn?.includes(kind));
  for (const use of ignored) expect.soft(stderr).toContain(`faultline: ${nameOf(use)} `);
  for (const use of taken.filter((each) => !ignored.includes(each))) {
    const texts = use.in ? filesNamed(use.in, folder).map((path) => readFileSync(path, "utf8")) : [stdout, stderr];
    expect.soft(use.shows.test(texts.join("\n")), `${use.flag} shows ${use.shows}:\n${stderr}`).toBe(true);
  }
  return folder;
}
