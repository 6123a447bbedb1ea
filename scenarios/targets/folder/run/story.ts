/*
 * The words with which a report tells the run of a folder.
 */

import { counted } from "../../../../core/text.ts";
import { type FileLoss, type PowerLoss, rangesText } from "../../../disk/power-loss.ts";
import type { TreeImage } from "../../../disk/tree-image.ts";
import type { HistoryEvent, ProgramEvent } from "../../../history/history.ts";
import { faultText } from "../../../plan/faults/fault-text.ts";
import { testMachine } from "../../../plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import type { StoryStep } from "../../../verdict/run-result.ts";

/** A change of a file, or a send. The history has none of them. */
export interface MachineStep extends Pick<StoryStep, "changes"> {
  /** "send": it goes to another machine, so a recorded run has it as a message too. */
  readonly kind: "step" | "send";
  readonly text: string;
  readonly atMs: number;
  /** The number of commands that had started. Many steps have the same time. */
  readonly starts: number;
  /** The time of the disk error that it follows. Absent: it leads to a fault. */
  readonly errorAtMs?: number;
}

/** @param unrecorded the steps of the machines around their faults */
export function storyOf(
  history: readonly HistoryEvent[],
  plan: Pick<Plan, "faults" | "target">,
  unrecorded: readonly MachineStep[],
): StoryStep[] {
  const startEvents = history
    .filter((event) => event.type === "program")
    .flatMap(({ kind }, position) => (kind === "started" ? position : []));
  const recorded = withoutLoops(stepsOf(history, plan));
  const follows = ({ starts, errorAtMs }: MachineStep, step: StoryStep): boolean =>
    errorAtMs === undefined
      ? step.programEvent === (startEvents[starts - 1] ?? 0)
      : step === recorded.find(({ kind, atMs = 0 }) => kind === "fault" && atMs >= errorAtMs);
  const after = (step: StoryStep): StoryStep[] =>
    unrecorded.filter((it) => follows(it, step)).map(({ starts: _, errorAtMs: __, ...told }) => told);
  return recorded.flatMap((step) => [step, ...after(step)]).sort((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0));
}

/** A service that keeps ending would fill the report with the same two steps. */
const withoutLoops = (steps: readonly StoryStep[]): StoryStep[] =>
  steps.filter(({ kind, text }, at) => kind === "event" || [2, 4].some((back) => steps[at - back]?.text !== text));

/** The commands, the faults and the ends of services. */
function stepsOf(history: readonly HistoryEvent[], plan: Pick<Plan, "faults" | "target">): StoryStep[] {
  const { pointFaults } = commandsIn(plan);
  const jumpMs = pointFaults.find(({ by }) => by === "clockJump")?.jumpMs;
  let jumps = 0;
  let isCut = false;
  const isReal = history.some((event) => event.type === "meta" && event.world === "real");
  let programEvents = 0;
  const hasFaults = plan.faults.length + pointFaults.length > 0;
  return history.flatMap((event): StoryStep | [] => {
    if (event.type === "meta") return [];
    const { atMs } = event;
    if (event.type === "program") {
      const evidence = (event.kind === "output" || isSuspectLoss(event, history)) && { isEvidence: true as const };
      return {
        atMs,
        kind: "event",
        actor: event.caller,
        text: textOf(event),
        programEvent: programEvents++,
        ...evidence,
      };
    }
    if (event.type === "life" && event.byItself)
      return { atMs, kind: "member", actor: event.member, text: `${event.member} ends by itself (${event.detail})` };
    if (event.type !== "fault" || event.result !== "done") return [];
    if (event.members.length === 0 && (event.fault === "restart" || event.fault === "resume")) return [];
    if (event.fault === "clockJump" && jumpMs !== undefined) {
      const target = event.members.join();
      const jump = faultText(event, { fault: "clockJump", target, byMs: jumpMs });
      return { atMs, kind: "fault", text: jumps++ === 0 ? jump : `the clock of ${target} is set right` };
    }
    const isReset = isCut && event.fault === "healNetwork" && !isReal;
    isCut = !isReset && (isCut || event.fault === "isolate" || event.fault === "partition");
    if (isReset)
      return {
        atMs,
        kind: "fault",
        text: "all links work again, and the connections that have lost packets are reset",
      };
    const isDiskError = event.fault === "failFile" || event.fault === "failSync";
    const text = isDiskError
      ? `at ${event.members.join()}, ${event.detail}`
      : faultText(event, plan.faults[event.planned ?? -1]?.fault);
    // The simulator tells a loss in steps of its own.
    return {
      atMs,
      kind: event.fault === "restart" && !hasFaults ? "member" : "fault",
      text:
        (event.fault === "terminate" || (isReal && event.powerLoss)) && event.detail
          ? `${text} (${event.detail})`
          : text,
    };
  });
}

/**
 * Whether a loss of unsynced data counts as evidence. A correct database loses such data at each power loss, so that of a
 * service counts only if the service exits by itself afterwards.
 */
function isSuspectLoss({ caller, text, atMs }: ProgramEvent, history: readonly HistoryEvent[]): boolean {
  if (!text.includes(missingSync)) return false;
  return (
    caller === testMachine ||
    history.some((it) => it.type === "life" && it.byItself && it.member === caller && it.atMs > atMs)
  );
}

function textOf({ caller, kind, text }: ProgramEvent): string {
  if (kind === "started") return `${caller} starts`;
  return kind === "exited" ? `${caller} ends (${text})` : `${caller}${kind === "output" ? " prints" : ""}: ${text}`;
}

const pathsMax = 4;
const missingSync = ", because no fsync of ";

const someOf = (texts: readonly string[], rest: string): readonly string[] =>
  texts.length <= pathsMax + 1 ? texts : [...texts.slice(0, pathsMax), `${texts.length - pathsMax} more ${rest}`];

/** One sentence for each file and each directory entry that a power loss has changed, with the sync that it lacked. */
export function lossTexts(
  loss: PowerLoss,
  { before, after }: { readonly before: TreeImage; readonly after: TreeImage },
): string[] {
  const ofFiles = [...loss.files].map(([path, it]) => `${path} ${fileLossText(it)}${missingSync}the file had followed`);
  const ofNames = loss.lostNames.flatMap((path) => {
    const [old, present] = [before, after].map((image) => image.find((it) => it.path === path)?.inode);
    if (old === present) return [];
    const fate = old === undefined ? "is back" : present === undefined ? "is gone" : "is the older file again";
    return `${path} ${fate}${missingSync}the directory ${path.replace(/\/[^/]*$/, "") || "/"} had followed`;
  });
  const ofAttributes = new Set(
    loss.undone.flatMap(({ kind, paths }) => (kind === "change of attributes" ? paths : [])),
  );
  return [
    ...someOf(ofFiles, "files lose writes"),
    ...someOf(ofNames, "changes of directories are undone"),
    ...someOf(
      [...ofAttributes].map((path) => `${path} has its older attributes again${missingSync}it had followed`),
      "files lose attributes",
    ),
    ...(loss.needsPosix ? ["this loss needs --file-system posix: POSIX allows it, but ext4 does not"] : []),
  ];
}

function fileLossText({ lostBytes, isReordered, hasZeros, lost = [], kept = [] }: FileLoss): string {
  const amount = lostBytes > 0 ? counted(lostBytes, "written byte") : "the change of its size";
  const gone = lost.length > 0 ? `the new ${rangesText(lost)}` : amount;
  const rest = kept.length > 0 ? ` but keeps ${rangesText(kept)}` : isReordered ? " but keeps later ones" : "";
  return `loses ${gone}${hasZeros ? " (which leaves zeros)" : ""}${rest}`;
}

/** Lists the files of a disk, the newest first. */
export function survivorsText(image: TreeImage): string {
  const files = image
    .toSorted((a, b) => b.modifiedMs - a.modifiedMs)
    .flatMap(({ path, content }) => (content === undefined ? [] : `${path} (${counted(content.size, "byte")})`));
  return `the disk now has ${someOf(files, "files").join(", ") || "no file"}`;
}
