/*
 * The last steps of a machine, which a report shows before its fault.
 */

import type { Step } from "../../../../scenarios/folder/run/port.ts";

const stepsMax = 8;

const verbs: { readonly [Call in Step["call"]]: string } = {
  write: "write to",
  resize: "resize",
  create: "create",
  rename: "rename",
  remove: "remove",
  sync: "fsync",
  directorySync: "fsync the directory",
  send: "send",
  end: "end",
};

/** For example "write to /data/log". */
export const stepText = ({ call, subject }: Step): string => `${verbs[call]} ${subject}`;

/** Equal steps in a row count as one. */
export class Trail {
  readonly #steps: { readonly text: string; atMs: number; count: number }[] = [];

  add(step: Step, atMs: number): void {
    const text = stepText(step);
    const last = this.#steps.at(-1);
    if (last?.text === text) Object.assign(last, { atMs, count: last.count + 1 });
    else if (this.#steps.push({ text, atMs, count: 1 }) > stepsMax) this.#steps.shift();
  }

  /** Returns the steps since the last call, the oldest first. */
  take(): { readonly atMs: number; readonly text: string }[] {
    return this.#steps
      .splice(0)
      .map(({ text, atMs, count }) => ({ atMs, text: count === 1 ? text : `${text} (${count} times)` }));
  }
}
