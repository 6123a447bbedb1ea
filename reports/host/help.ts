/*
 * The two help texts of a command. `--help` has the common options in their groups, and examples. `--help-all` has
 * all options with their whole descriptions, and further details.
 *
 * A command names its groups with `optionsGroup`, and marks its rare options with `hideHelp`. The short help shows a
 * description only up to its first semicolon, and then its default. So the first clause must stand on its own.
 */

import { type Command, Help } from "commander";

/** By their titles. An item is a paragraph, or a term with its description. */
type Sections = { readonly [title: string]: readonly (string | readonly [term: string, description: string])[] };

/** What follows the options. */
export interface HelpText {
  readonly sections?: Sections;
  readonly examples: readonly string[];
  /** Only the full help has these two. */
  readonly details?: Sections;
  readonly moreExamples?: readonly string[];
}

/** Returns true for `--help-all`, and for `--help all`. */
export function asksFullHelp(argv: readonly string[]): boolean {
  const own = argv.includes("--") ? argv.slice(0, argv.indexOf("--")) : argv;
  return own.some((word, at) => word === "--help-all" || (word === "--help" && own[at + 1] === "all"));
}

/** Gives the command the help that its arguments ask for. Call this after its last option, whose group gets `--help`. */
export function addHelp(program: Command, argv: readonly string[], text: HelpText): void {
  const isFull = asksFullHelp(argv);
  const shorten = isFull ? (description: string) => description : briefOf;
  // An option without a description is internal.
  if (isFull) for (const option of program.options) option.hideHelp(option.description === "");
  const sections = { ...text.sections, ...(isFull && text.details) };
  const examples = [...text.examples, ...((isFull && text.moreExamples) || [])];
  const plain = new Help();
  program.helpOption("-h, --help", "show the short help (--help-all shows everything)").configureHelp({
    argumentDescription: (argument) => shorten(plain.argumentDescription(argument)),
    optionDescription: (option) => shorten(plain.optionDescription(option)),
    formatHelp: (command, helper) =>
      [
        plain.formatHelp.call(helper, command, helper),
        ...Object.entries(sections).map(([title, items]) => sectionOf(title, linesOf(items, helper, shorten))),
        sectionOf(
          "Examples",
          examples.map((example) => `  ${example}`),
        ),
      ].join("\n"),
  });
}

const briefOf = (description: string): string =>
  description.replace(/(;| \((default|choices)).*/s, "") + (/ \(default[^)]*\)/.exec(description)?.[0] ?? "");

const sectionOf = (title: string, lines: readonly string[]): string => `${title}:\n${lines.join("\n")}\n`;

function linesOf(items: Sections[string], helper: Help, shorten: (description: string) => string): string[] {
  const termWidth = Math.max(0, ...items.map((item) => (typeof item === "string" ? 0 : item[0].length)));
  return items.map((item) =>
    typeof item === "string"
      ? helper.boxWrap(item, (helper.helpWidth ?? 80) - 2).replaceAll(/^/gm, "  ")
      : helper.formatItem(item[0], termWidth, shorten(item[1]), helper),
  );
}
