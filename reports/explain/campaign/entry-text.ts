/*
 * One entry of a campaign in a terminal: its example in full, and one line for its other runs.
 */
import type { RunCause } from "../../../scenarios/verdict/run-result.ts";
import { amountText } from "../../host/html.ts";
import { linesOfFinding, linesOfHarms } from "../failure-text.ts";
import { details, type Line, row } from "../screen.ts";
import { areAtPoints, type Cause, isOfCore, runsText, seedsText } from "./causes.ts";

/** One bug of the core often breaks a rule in each scope, so only the first of these entries shows its steps. */
export const linesOfFailingCause = (entry: Cause, all: readonly Cause[]): Line[] =>
  linesOfEntry(entry, { hidesSteps: isOfCore(entry) && entry !== all.find(isOfCore) }, notShrunkText(entry, all));

/** A run with two failures is shrunk for only one of them. */
function notShrunkText({ example }: Cause, all: readonly Cause[]): string | undefined {
  if (example.directory === undefined || example.summary.shrinking !== undefined) return undefined;
  const other = all.find((it) => it.example.directory === example.directory && it.example.summary.shrinking);
  const name = other?.example.summary.explanation?.name;
  return name && `not shrunk: its run was shrunk for the failure "${name}", which may be the same bug`;
}

/** An excused entry has one line. */
export const linesOfCause = (entry: Cause): Line[] => linesOfEntry(entry, { hidesSteps: false });

function linesOfEntry(entry: Cause, how: { readonly hidesSteps: boolean }, notShrunk?: string): Line[] {
  const { example, runs, excuse, harms, sideEffects } = entry;
  if (excuse !== undefined)
    return row("excused", `${excuse}: ${areAtPoints(runs) ? amountText(runs.length, "run") : seedsText(runs)}`);
  const twins = twinsOf(entry);
  const triggers = [...new Set(twins.map(({ trigger }) => trigger))].join(", ").replaceAll(", after ", ", ");
  const seeds = areAtPoints(runs) ? "" : `: ${seedsText([example, ...runs.filter((run) => run !== example)])}`;
  const others = harms.filter((harm) => !sideEffects.includes(harm));
  // A further signature names faults of the run before shrinking, which a reader would look for in the shrunk steps.
  const isDetail = (harm: string): boolean =>
    twins.some(({ cause }) => harm.startsWith(cause)) ||
    (example.summary.shrinking !== undefined && entry.causes.some(({ cause }) => cause === harm));
  return linesOfFinding(
    example.summary,
    example.directory,
    [
      ...linesOfHarms(sideEffects, Infinity),
      ...linesOfHarms(others.filter((harm) => !isDetail(harm))),
      ...details(linesOfHarms(others.filter(isDetail), Infinity)),
      ...details(
        row("note", `seen in ${runsText(entry)}${seeds}${triggers && `; also ${triggers}`}`),
        runs.length === 1,
      ),
      ...row("note", notShrunk),
    ],
    how,
  );
}

/** The causes that have the message of the example, after other faults. */
function twinsOf({ example, causes }: Cause): RunCause[] {
  const [own] = example.summary.causes ?? [];
  if (own?.trigger === undefined) return [];
  const messageOf = ({ cause, trigger }: RunCause): string => cause.replace(`, ${trigger}`, "");
  return causes.filter((it) => it.cause !== own.cause && messageOf(it) === messageOf(own));
}
