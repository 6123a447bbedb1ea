/*
 * Reads a command of `start`, which may set variables with `env NAME=value …` before its program.
 */

/** Any other use of `env`, such as with an option, counts as a program of that name. */
export function splitCommand(command: readonly string[]): {
  readonly words: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
} {
  const after = command[0] === "env" ? command.findIndex((word, at) => at > 0 && !/^[^-=][^=]*=/.test(word)) : 0;
  const first = command[after]?.startsWith("-") === false ? after : 0;
  const settings = command.slice(1, first);
  return {
    words: command.slice(first),
    variables: new Map(settings.map((text) => [text.replace(/=.*/s, ""), text.replace(/.*?=/s, "")])),
  };
}

export const programOf = (command: readonly string[]): string => splitCommand(command).words[0] ?? "";

/** The version in the output of the command `version`. */
export const versionIn = (output: string): string | undefined => /\d+(?:\.\d+)+/.exec(output)?.[0];
