/*
 * The words for a run of `faultline crash`. Its user knows a command and files, but neither drivers nor the machine's name.
 */
import { testMachine } from "../../scenarios/plan/folder-plan.ts";
import type { StoryStep } from "../../scenarios/verdict/run-result.ts";

/** Makes the changes and losses of these files the evidence, with those of each file that was renamed to one of them. */
export function withEvidenceOfFiles(steps: readonly StoryStep[], files: readonly string[]): readonly StoryStep[] {
  const paths = [...files];
  const changes = steps.toReversed().filter(({ changes: own = [], text, actor, isEvidence }) => {
    // A loss is a line of the history, which names its files only in its text.
    if (isEvidence && actor === testMachine) return paths.some((path) => `${text} `.includes(` ${path} `));
    if (!own.some((path) => paths.includes(path))) return false;
    paths.push(...own.slice(0, 1));
    return true;
  });
  if (changes.length === 0) return steps;
  return steps.map((step) => {
    const { isEvidence: _, ...plain } = step;
    return changes.includes(step) ? { ...plain, isEvidence: true } : plain;
  });
}

/** Names the command that has started last, where a step names the machine or a phase. */
export function withCommandNames(steps: readonly StoryStep[]): StoryStep[] {
  let command = "the command";
  let isRunning = false;
  return steps.map((step) => {
    const { kind, actor, text } = step;
    if (actor !== undefined && text === `${actor} starts`) [command, isRunning] = [actor, true];
    if (text.startsWith(`${command} ends (`)) isRunning = false;
    if (kind === "fault") return { ...step, text: faultText(text, isRunning ? command : "each remaining process") };
    if (!text.startsWith(`${testMachine}: `)) return step;
    const remark = text
      .slice(`${testMachine}: `.length)
      .replace(/^point \d+ of the \w+:/, () => `${command} is`)
      .replace(/^all points of the \w+ are over$/, () => `the fault comes after the last step of ${command}`);
    return { ...step, text: remark };
  });
}

/** Rewords the headline and the sentence of a crashed process. */
export const withoutNode = (text: string): string =>
  text
    .replace(/^a node /, "a process ")
    .replace(new RegExp(`^the child process (\\S+) of ${testMachine} ended by itself`), "$1 crashed");

const faultText = (text: string, victim: string): string =>
  text === `${testMachine} is killed`
    ? `${victim} is killed`
    : text.replace(`at ${testMachine}, `, "").replace(new RegExp(`(?<!\\S)${testMachine}(?!\\S)`), "the machine");
