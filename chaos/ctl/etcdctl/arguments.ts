/*
 * Translates arguments from the syntax of Go's flag library into commander's: commands can be abbreviated, and boolean
 * flags can have a value. It also translates commander's errors into etcdctl's texts and exit codes. etcdutl uses it
 * too.
 */

import { type Command, CommanderError, type Option } from "commander";
import { etcdVersion } from "../../member/version.ts";
import { CtlError, ctlExit } from "../failure.ts";

export interface NormalizedArguments {
  readonly argv: readonly string[];
  /** The command that the arguments select. */
  readonly command: Command;
}

/** @throws CtlError for a boolean flag whose value is neither true nor false */
export function normalizeArguments(program: Command, argv: readonly string[]): NormalizedArguments {
  const words: string[] = [];
  const path = [program];
  // Flags of the command that the user typed before its name.
  const early: string[] = [];
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    const command = path.at(-1) ?? program;
    if (word === "--") {
      words.push(...argv.slice(at));
      break;
    }
    if (word.startsWith("-") && word !== "-") {
      const own = optionOf(path, word);
      const option = own ?? optionOf(below(command), word);
      const into = own === undefined && option !== undefined ? early : words;
      into.push(...flagWords(option, word));
      const takesNext = option?.required === true && !isSwitch(option) && !hasValue(word);
      const value = takesNext ? argv[++at] : undefined;
      if (value !== undefined) into.push(value);
      continue;
    }
    const verb = command.commands.length === 0 ? undefined : verbOf(command, word);
    words.push(verb?.name() ?? word);
    if (verb === undefined) continue;
    path.push(verb);
    if (verb.commands.length === 0) words.push(...early.splice(0));
  }
  words.push(...early);
  return { argv: words, command: path.at(-1) ?? program };
}

/** Finds a command by its name or by an unambiguous prefix of it. */
function verbOf(command: Command, word: string): Command | undefined {
  const names = (each: Command): string[] => [each.name(), ...each.aliases()];
  const exact = command.commands.find((each) => names(each).includes(word));
  const begun = command.commands.filter((each) => names(each).some((name) => name.startsWith(word)));
  return exact ?? (begun.length === 1 ? begun[0] : undefined);
}

/** All commands below this one. */
const below = (command: Command): Command[] => command.commands.flatMap((each) => [each, ...below(each)]);

const hasValue = (word: string): boolean => word.includes("=") || /^-[^-]./.test(word);

function optionOf(path: readonly Command[], word: string): Option | undefined {
  const name = word.startsWith("--") ? word.replace(/=.*$/s, "") : word.slice(0, 2);
  return path.flatMap(({ options }) => options).find(({ long, short }) => name === long || name === short);
}

/** A boolean flag that takes a value, so that an environment variable can set it. */
const isSwitch = ({ flags }: Option): boolean => /[<[]bool(ean)?[>\]]$/.test(flags);

function flagWords(option: Option | undefined, word: string): string[] {
  if (option === undefined) return [word];
  if (isSwitch(option)) return [hasValue(word) ? word : `${word}=true`];
  if (option.required || option.optional) {
    // Go reads -w=json as --write-out=json.
    return /^-[^-]=/.test(word) ? [`${option.long}${word.slice(2)}`] : [word];
  }
  const equals = word.indexOf("=");
  if (equals < 0) return [word];
  const isOn = switchOf(option.long ?? word, word.slice(equals + 1));
  return isOn ? [word.slice(0, equals)] : [];
}

/** Parses Go's forms of true and false. @throws CtlError for any other text */
export function switchOf(flag: string, text: string): boolean {
  if (["1", "t", "T", "true", "TRUE", "True"].includes(text)) return true;
  if (["0", "f", "F", "false", "FALSE", "False"].includes(text)) return false;
  throw new CtlError(`invalid argument "${text}" for "${flag}" flag: use true or false`, ctlExit.error);
}

// ---- wrong usage -----------------------------------------------------------------------------------------------

/**
 * @param command the command that the arguments selected
 * @returns the text for standard error, and the exit code
 */
function wrongUsage(
  { code, message }: CommanderError,
  command: Command,
  hint: string | undefined,
): { readonly text: string; readonly exitCode: number } {
  const quoted = /'([^']*)'/.exec(message)?.[1] ?? "";
  const path = pathOf(command);
  const tool = toolOf(command);
  const help =
    hint !== undefined
      ? `This is the syntax of an older etcdctl; use: ${hint}\n`
      : `Run '${tool}${path} --help' for usage.\n`;
  const error = (text: string, exitCode: number = ctlExit.error) => ({ text: `Error: ${text}\n${help}`, exitCode });
  switch (code) {
    case "commander.unknownCommand": {
      const guess = /\(Did you mean (.*)\?\)/s.exec(message)?.[1];
      const suggestion = guess === undefined || hint !== undefined ? "" : `\nDid you mean ${guess}?`;
      return error(`unknown command "${quoted}" for "${tool}${path}"${suggestion}`);
    }
    case "commander.unknownOption":
      return error(`unknown flag: ${quoted}`);
    case "commander.optionMissingArgument":
      return error(`flag needs an argument: ${quoted.replace(/[ <].*$/, "")}`);
    case "commander.missingArgument":
      return error(`${path.trim()} command needs ${operandsOf(command)}: ${quoted} is missing`, ctlExit.badArguments);
    case "commander.excessArguments": {
      const operands = operandsOf(command);
      const takes = operands === "" ? "takes no arguments" : `takes ${operands} and no more`;
      return error(`${path.trim()} command ${takes}`, ctlExit.badArguments);
    }
    default:
      // All other errors keep the text of the parser.
      return error(message.replace(/^error: /, ""));
  }
}

/** The name of the tool, independent of how it was started. */
function toolOf(command: Command): string {
  if (command.parent !== null) return toolOf(command.parent);
  return command.name().split(" ").at(-1) ?? command.name();
}

/** The path of a command, each part after a space; "" for the tool itself. */
function pathOf(command: Command): string {
  return command.parent === null ? "" : `${pathOf(command.parent)} ${command.name()}`;
}

const operandsOf = (command: Command): string =>
  command.registeredArguments
    .map((argument) => {
      const name = `${argument.name()}${argument.variadic ? "..." : ""}`;
      return argument.required ? `<${name}>` : `[${name}]`;
    })
    .join(" ");

/**
 * Runs a tool with its arguments.
 *
 * @param onWrongUsage may return the command line to use instead
 * @returns its exit code: 0, unless `exitCode` returns another one
 */
export async function runTool(
  program: Command,
  argv: readonly string[],
  exitCode: () => number,
  onWrongUsage?: () => Promise<string | undefined>,
): Promise<number> {
  // Collect commander's output until it is known whether it is help or an error.
  let output = "";
  const hold = (text: string): void => {
    output += text;
  };
  captureOutput(program, hold);
  let selected: Command = program;
  try {
    const normalized = normalizeArguments(program, argv);
    selected = normalized.command;
    await program.parseAsync([...normalized.argv], { from: "user" });
    return exitCode();
  } catch (error) {
    if (error instanceof CommanderError) {
      // A command that only has subcommands prints its help; commander reports that as an error.
      if (error.exitCode === 0 || error.code === "commander.help") {
        process.stdout.write(output);
        return 0;
      }
      const wrong = wrongUsage(error, selected, await onWrongUsage?.());
      process.stderr.write(wrong.text);
      return wrong.exitCode;
    }
    if (!(error instanceof CtlError)) throw error;
    process.stderr.write(`Error: ${error.message}\n`);
    return error.exitCode;
  }
}

/** Each subcommand has output settings of its own. */
function captureOutput(command: Command, hold: (text: string) => void): void {
  command.configureOutput({ writeOut: hold, writeErr: hold });
  for (const each of command.commands) captureOutput(each, hold);
}

export function addVersionVerb(program: Command, tool: string): void {
  const [major, minor] = etcdVersion.split(".");
  program
    .command("version")
    .description(`print the versions of ${tool} and of the API`)
    .action(() => void process.stdout.write(`${tool} version: ${etcdVersion}\nAPI version: ${major}.${minor}\n`));
}
