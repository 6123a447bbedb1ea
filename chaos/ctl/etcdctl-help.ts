/*
 * The layout of etcdctl's help: commands in titled groups, and only the names of the global flags, which the command
 * `options` describes.
 * Source: etcd 3.7, etcdctl.
 */
import { type Command, Help } from "commander";

const groups: { readonly [title: string]: readonly string[] } = {
  "Key-value commands:": ["compaction", "del", "get", "lease", "put", "txn", "watch"],
  "Cluster maintenance commands:": ["alarm", "defrag", "downgrade", "endpoint", "member", "move-leader", "snapshot"],
  "Concurrency commands:": ["elect", "lock"],
  "Authentication commands:": ["auth", "role", "user"],
};
const otherCommands = "Utility commands:";

/** Call it after all other commands were added. */
export function arrangeHelp(program: Command): void {
  program
    .command("options")
    .description("list the flags that all commands accept")
    .action(() => {
      const help = new Help();
      const width = help.longestOptionTermLength(program, help);
      help.prepareContext({ helpWidth: process.stdout.columns ?? 120 });
      const lines = program.options.map((option) =>
        help.formatItem(help.optionTerm(option), width, help.optionDescription(option), help),
      );
      process.stdout.write(`The following options can be passed to any command:\n\n${lines.join("\n")}\n`);
    });
  for (const command of program.commands) {
    command.helpGroup(Object.keys(groups).find((title) => groups[title]?.includes(command.name())) ?? otherCommands);
  }
  program
    .commandsGroup(otherCommands)
    .helpCommand("help [command]", "print the help of a command")
    .configureHelp({
      sortSubcommands: true,
      visibleOptions: () => [],
      groupItems: (_all, visible, groupOf) =>
        new Map(
          [...Object.keys(groups), otherCommands].map((title) => [
            title,
            visible.filter((item) => groupOf(item) === title),
          ]),
        ),
    })
    .addHelpText("after", () =>
      new Help().boxWrap(`Global flags: ${program.options.map(({ long }) => long).join(" ")} --help`, 100),
    )
    .addHelpText(
      "afterAll",
      '\nUse "etcdctl options" for a list of global command-line options (applies to all commands).',
    );
}
