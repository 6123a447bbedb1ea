/*
 * The last steps of a machine, which a report shows before its fault.
 */

import { counted } from "../../../core/text.ts";
import { pathsOf, type Step } from "../../../scenarios/targets/folder/run/port.ts";
import type { MachineStep } from "../../../scenarios/targets/folder/run/story.ts";

const stepsMax = 8;
const syncs: readonly Step["call"][] = ["sync", "directorySync", "msync"];

const verbs: { readonly [Call in Step["call"]]: string } = {
  write: "write to",
  read: "read",
  resize: "resize",
  create: "create",
  rename: "rename",
  remove: "remove",
  chmod: "change the mode of",
  chown: "change the owner of",
  utime: "set the times of",
  mmap: "mmap",
  msync: "msync (MS_ASYNC)",
  ipc: "call",
  sync: "fsync",
  directorySync: "fsync the directory",
  send: "send",
  restore: "undo the check's changes of",
  end: "end",
};

/** A step that has ended. */
export interface TakenStep extends Pick<MachineStep, "atMs" | "starts"> {
  readonly step: Step;
  /** The name of its error. */
  readonly failure: string | undefined;
}

/** Steps in a row that differ only in their part of the file. */
interface Series {
  last: TakenStep;
  count: number;
  /** The last parts. Adjacent ones are joined. */
  readonly parts: { readonly offset: number; lengthBytes: number }[];
}

const partsShownMax = 3;

/** For example "write to /data/log (pwrite64, 512 bytes at 4096)". */
export const stepText = (step: Step): string => textOf(step, partsOf(step));

const partsOf = ({ offset, lengthBytes }: Step): Series["parts"] =>
  offset === undefined || lengthBytes === undefined ? [] : [{ offset, lengthBytes }];

function textOf(
  { call, subject, sizeBytes, receiver, systemCall = "" }: Step,
  parts: Series["parts"],
  count = 1,
): string {
  // A write with O_SYNC is a sync too.
  const verb = verbs[call].replace("fsync", systemCall.includes("sync") ? systemCall : systemCall ? "sync" : "fsync");
  const act = sizeBytes === undefined ? `${verb} ${subject}` : `truncate ${subject} to ${counted(sizeBytes, "byte")}`;
  const details = [
    !act.split(" ").includes(systemCall) && systemCall,
    count > 1 && `${count} times`,
    ...parts.map(({ offset, lengthBytes }, at) =>
      at < parts.length - partsShownMax ? "…" : `${counted(lengthBytes, "byte")} at ${offset}`,
    ),
  ].filter(Boolean);
  return `${act}${receiver === undefined ? "" : ` to ${receiver}`}${details.length > 0 ? ` (${details.join(", ")})` : ""}`;
}

const isAlike = (one: TakenStep, other: TakenStep): boolean =>
  one.failure === other.failure &&
  (["call", "subject", "systemCall", "sizeBytes", "receiver"] as const).every((it) => one.step[it] === other.step[it]);

/** A series counts as one step. Most runs pass, so the texts are made only on request. */
export class Trail {
  readonly #machine: string;
  readonly #firstCount: number;
  readonly #steps: Series[] = [];
  #omitted = 0;

  /** @param firstCount it keeps this number of first steps, beside the last ones */
  constructor(machine: string, firstCount = 0) {
    this.#machine = machine;
    this.#firstCount = firstCount;
  }

  /** The oldest first. A line stands in place of those that it has dropped. */
  get steps(): MachineStep[] {
    const kindOf = (all: readonly Series[]) => (all.every(({ last }) => last.step.receiver) ? "send" : "step");
    return this.#steps.flatMap((series, position) => {
      const { step, failure, ...when } = series.last;
      const told = (kind: MachineStep["kind"], text: string) => ({ ...when, kind, text: `${this.#machine}: ${text}` });
      const gap = position === this.#firstCount && this.#omitted > 0;
      const isChange = step.call !== "send" && (failure !== undefined || !syncs.includes(step.call));
      const text = `${textOf(step, series.parts, series.count)}${failure ? ` fails with ${failure}` : ""}`;
      return [
        ...(gap ? [told(kindOf(this.#steps), `${counted(this.#omitted, "step")} not shown`)] : []),
        { ...told(kindOf([series]), text), ...(isChange && { changes: pathsOf(step) }) },
      ];
    });
  }

  add(taken: TakenStep): void {
    const series = this.#steps.at(-1);
    if (series !== undefined && isAlike(series.last, taken)) extend(series, taken);
    else if (this.#steps.push({ last: taken, count: 1, parts: partsOf(taken.step) }) > this.#firstCount + stepsMax)
      for (const { count } of this.#steps.splice(this.#firstCount, 1)) this.#omitted += count;
  }

  /** Returns the steps since the last call. */
  take(): MachineStep[] {
    const { steps } = this;
    this.#steps.length = 0;
    this.#omitted = 0;
    return steps;
  }
}

function extend(series: Series, taken: TakenStep): void {
  const [[part], last] = [partsOf(taken.step), series.parts.at(-1)];
  series.last = taken;
  series.count += 1;
  if (part === undefined) return;
  if (last !== undefined && last.offset + last.lengthBytes === part.offset) last.lengthBytes += part.lengthBytes;
  else if (series.parts.push(part) > partsShownMax + 1) series.parts.shift();
}
