/*
 * What `faultline crash` says beside the report of its search.
 */

import { relative } from "node:path";
import { UsageError } from "../../../reports/exit-code.ts";
import type { JudgedCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { fileRules } from "../../../scenarios/folder/copy/old-or-new.ts";
import { commandsCheck } from "../../../scenarios/folder/run/command-check.ts";
import { printable } from "../../../scenarios/log/identity.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { checkCommand } from "../generated/command-words.ts";
import { foreignProgram } from "../generated/foreign-program.ts";

const noNetwork = "The simulated machine has no network. Use local files, and a flag such as --offline";
const noInput =
  "The command gets no input and no terminal. Give it a flag such as --yes, or write -- sh -c 'COMMAND <FILE'";

/** The first pattern that matches the output gives the remedy. */
const remedies: readonly (readonly [RegExp, string])[] = [
  foreignProgram,
  [
    /read-only|EROFS|EACCES|permission denied|EBUSY|resource busy/i,
    "The command cannot change a path of --read-only, or use a file that your user may not read. For a real file in /run, /var/tmp or /dev/shm, add --include PATH",
  ],
  [/network|resolv|resolution|connect|unreachable|getaddrinfo|ECONN|ENOTFOUND|EAI_AGAIN|ENOTCACHED/i, noNetwork],
  [/\bEOF|tty\b|terminal|stdin|\binput\b|editor|interactive|y\/n/i, noInput],
];
const usualRemedy =
  "The command must exit with 0. It gets no input, no network, and little more than PATH and HOME of your variables. Set others as in -- NAME=value COMMAND. If exit code 1 means success, write -- sh -c 'COMMAND; test $? -le 1'";

/** Takes the run without faults. @throws UsageError if a command has failed in it */
export function refuseFailure({ checks, history }: Pick<RunResult, "checks" | "history">): void {
  const [violation] = checks.flatMap(({ violations }) => violations);
  if (violation === undefined) return;
  const output = history.flatMap((event) => (event.type === "program" && event.kind === "output" ? event.text : []));
  const { rule, text, place, complaint } = violation;
  const fallback =
    (place ?? complaint) === checkCommand.title ? "--check must pass on the result of the command" : usualRemedy;
  const remedy =
    rule === "command-hangs"
      ? "It may wait for input or for the network, and the simulated machine has neither. Give it a flag such as --yes or --offline. If it only needs longer, raise --command-s"
      : (remedies.find(([pattern]) => output.some((line) => pattern.test(line)))?.[1] ?? fallback);
  const shown = output.every((line) => text.includes(line)) ? [] : [...new Set(output)].map((line) => `  ${line}`);
  throw new UsageError([text, ...shown, `${remedy}.`].join("\n"));
}

const namesMax = 8;

/** The pattern of the files without an extension would name none of them. */
const nameOf = (identity: string, [file]: readonly string[] = []): string =>
  identity === "*" && file !== undefined ? printable(relative(".", file)) : identity;

/** Lists the damaged files. Most tools promise nothing about a power loss, so the files that need one stand apart. */
export function linesOfDamage({ judgement }: JudgedCampaign): string[] {
  const found = judgement.failed
    .flatMap(({ checks }) => checks.find(({ name }) => name === commandsCheck)?.violations ?? [])
    .map(({ rule, trigger, place, complaint = "", files }) => ({
      name:
        rule === fileRules.damaged
          ? nameOf(complaint, files)
          : `${nameOf(place ?? complaint, files)} ${rule === fileRules.falseSuccess ? "(only a false success)" : "fails"}`,
      needsPowerLoss: trigger === "after a power loss",
    }));
  const mild = new Set(found.flatMap(({ name, needsPowerLoss }) => (needsPowerLoss ? [] : name)));
  const severe = new Set(found.flatMap(({ name }) => (mild.has(name) ? [] : name)));
  const listOf = (names: ReadonlySet<string>): string =>
    `${[...names].sort().slice(0, namesMax).join(", ")}${names.size > namesMax ? ` and ${names.size - namesMax} more` : ""}`;
  if (found.length === 0)
    return judgement.verdict === "holds" && judgement.excuses.size === 0 ? ["damage   none found"] : [];
  return [
    `damage   after a kill or a disk error: ${listOf(mild) || "none found"}`,
    ...(severe.size === 0
      ? []
      : [
          `damage   only after a power loss: ${listOf(severe)}`,
          "         Most tools promise nothing about a power loss. --except powerLoss leaves it out.",
        ]),
  ];
}
