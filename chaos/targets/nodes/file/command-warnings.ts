/*
 * Finds likely mistakes in the operator's own commands. They are no errors, because `{print}` may be a program of awk.
 */
import { type CommandName, writtenCommands } from "./damages.ts";
import { lineOf, type NodesFile } from "./nodes-file.ts";

const ofDelays = ["peer", "delay-ms", "loss-percent"];
/** Each command also has `{container}`. */
const placeholders: { readonly [Name in CommandName]?: readonly string[] } = {
  cut: ["peer"],
  heal: ["peer"],
  delay: ofDelays,
  undelay: ofDelays,
  "jump-clock": ["seconds"],
  "reset-clock": ["seconds"],
  copy: ["copy"],
  restore: ["copy"],
  discard: ["copy"],
};

/** Returns each warning once. */
export function commandWarningsOf({ path, nodes }: NodesFile): string[] {
  const warnings = nodes.flatMap(({ commands }) =>
    writtenCommands.flatMap((name) =>
      mistakesIn(name, lineOf(commands[name] ?? "")).map((text) => `${path}: the command ${name} ${text}`),
    ),
  );
  return [...new Set(warnings)];
}

function mistakesIn(name: CommandName, line: string): string[] {
  const known = ["container", ...(placeholders[name] ?? [])];
  // `${NAME}` belongs to the shell, `%{name}` to curl, and `{{end}}` to a template of Go.
  const unknown = [...line.matchAll(/(?<![$%{])\{([a-z][\w-]*)\}/gi)].filter(([, word = ""]) => !known.includes(word));
  const mistakes = unknown.map(
    ([written]) =>
      `has the unknown placeholder ${written}; its placeholders are ${known.map((it) => `{${it}}`).join(", ")}`,
  );
  if (name === "pause" && /\bdocker (?:container )?kill\b/.test(line))
    mistakes.push(
      'uses docker kill, which can turn off the restart policy until the container\'s next start; use docker pause, as in "Several containers on one machine" in your-nodes.md',
    );
  return mistakes;
}
