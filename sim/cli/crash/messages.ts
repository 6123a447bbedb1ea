/*
 * What `faultline crash` says beside the report of its search.
 */

import { row, rows } from "../../../reports/explain/screen.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { printable } from "../../../scenarios/history/logs/identity.ts";
import { fileRules, patternOf } from "../../../scenarios/targets/folder/copy/old-or-new.ts";
import { commandsCheck } from "../../../scenarios/targets/folder/run/command-check.ts";
import type { Judgement } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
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

interface Entry {
  /** A file, a pattern such as *.js, or words such as "the check fails". */
  readonly name: string;
  readonly isFalseSuccess: boolean;
  readonly needsPowerLoss: boolean;
  readonly isAccepted: boolean;
}

type Run = Pick<RunResult, "checks" | "causes">;
type FileNames = (path: string) => string;

/**
 * Lists the damaged files. Most tools promise nothing about a power loss, so the files that need one stand apart.
 *
 * @param nameOf gives the name that an absolute path has in reports
 */
export function linesOfDamage(
  { verdict, failed, excuses }: Pick<Judgement, "verdict" | "failed" | "excuses">,
  nameOf: FileNames,
): string[] {
  const all = [...failed, ...excuses.keys()].flatMap((run) => entriesOf(run, nameOf));
  const distinct = [...new Map(all.map((it) => [JSON.stringify(it), it])).values()];
  const entries = distinct.filter((it) => !distinct.some((other) => other !== it && covers(other, it)));
  if (entries.length === 0)
    return row("impact", `damaged files: ${verdict === "unknown" ? "undecided" : "none found"}`);
  const [mild, severe] = [entries.filter((it) => !it.needsPowerLoss), entries.filter((it) => it.needsPowerLoss)];
  return [
    ...row("impact", `damaged after a kill or a disk error: ${listOf(mild) || "none found"}`),
    ...rows(
      "impact",
      severe.length === 0
        ? []
        : [
            `damaged only after a power loss: ${listOf(severe)}`,
            "Most tools promise nothing about a power loss. --except powerLoss leaves it out.",
          ],
    ),
  ];
}

function entriesOf({ checks, causes = [] }: Run, nameOf: FileNames): Entry[] {
  const violations = checks.find(({ name }) => name === commandsCheck)?.violations ?? [];
  // Violations with one signature share a cause, which has the position of the first.
  const accepted = causes.flatMap(({ check, position, known }) =>
    check === commandsCheck && known !== undefined ? (violations[position] ?? []) : [],
  );
  return violations.map(({ rule, identity, trigger, place, complaint = "", files: [file] = [] }) => ({
    // The pattern of the files without an extension would name none of them.
    name: file === undefined ? `${place ?? complaint} fails` : complaint === "*" ? printable(nameOf(file)) : complaint,
    isFalseSuccess: rule === fileRules.falseSuccess,
    needsPowerLoss: trigger === "after a power loss",
    isAccepted: accepted.some((it) => it.rule === rule && it.identity === identity),
  }));
}

/** Whether the first entry includes the file of the other, and says at least as much about it. */
const covers = (one: Entry, other: Entry): boolean =>
  [other.name, patternOf(other.name)].includes(one.name) &&
  (other.needsPowerLoss || !one.needsPowerLoss) &&
  harmOf(one) >= harmOf(other);

/** A new finding outranks an accepted one, and a loss outranks a false success. */
const harmOf = ({ isAccepted, isFalseSuccess }: Entry): number => 2 * Number(!isAccepted) + Number(!isFalseSuccess);

function listOf(entries: readonly Entry[]): string {
  const texts = entries.map(({ name, isFalseSuccess, isAccepted }) => {
    const notes = [...(isFalseSuccess ? ["only a false success"] : []), ...(isAccepted ? ["accepted"] : [])];
    return notes.length === 0 ? name : `${name} (${notes.join(", ")})`;
  });
  const more = texts.length > namesMax ? ` and ${texts.length - namesMax} more` : "";
  return `${texts.sort().slice(0, namesMax).join(", ")}${more}`;
}
