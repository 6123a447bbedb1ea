/*
 * The last steps of a machine, which a report shows before its fault.
 */

import { counted } from "../../../../core/text.ts";
import type { Step } from "../../../../scenarios/folder/run/port.ts";
import type { MachineStep } from "../../../../scenarios/folder/run/story.ts";

const stepsMax = 8;

const verbs: { readonly [Call in Step["call"]]: string } = {
  write: "write to",
  resize: "resize",
  create: "create",
  rename: "rename",
  remove: "remove",
  chmod: "change the mode of",
  utime: "set the times of",
  mmap: "mmap",
  msync: "msync (MS_ASYNC)",
  ipc: "call",
  sync: "fsync",
  directorySync: "fsync the directory",
  send: "send",
  end: "end",
};

/** For example "write to /data/log". */
export const stepText = ({ call, subject, sizeBytes }: Step): string =>
  sizeBytes === undefined ? `${verbs[call]} ${subject}` : `truncate ${subject} to ${counted(sizeBytes, "byte")}`;

/** Equal steps in a row count as one. */
export class Trail {
  readonly #machine: string;
  readonly #firstCount: number;
  readonly #steps: (MachineStep & { readonly count: number })[] = [];
  #omitted = 0;

  /** @param firstCount it keeps this number of first steps, beside the last ones */
  constructor(machine: string, firstCount = 0) {
    this.#machine = machine;
    this.#firstCount = firstCount;
  }

  /** The oldest first. A line stands in place of those that it has dropped. */
  get steps(): MachineStep[] {
    return this.#steps.flatMap(({ text, count, ...when }, position) => {
      const gap = position === this.#firstCount && this.#omitted > 0;
      const texts = [
        ...(gap ? [`${counted(this.#omitted, "step")} not shown`] : []),
        count === 1 ? text : `${text} (${count} times)`,
      ];
      return texts.map((each) => ({ ...when, text: `${this.#machine}: ${each}` }));
    });
  }

  add(step: MachineStep): void {
    const last = this.#steps.at(-1);
    if (last?.text === step.text) this.#steps.splice(-1, 1, { ...step, count: last.count + 1 });
    else if (this.#steps.push({ ...step, count: 1 }) > this.#firstCount + stepsMax)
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
