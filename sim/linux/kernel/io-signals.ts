/*
 * Sends SIGIO for a pipe or a socket with O_ASYNC. Source: "Managing signals" in fcntl(2).
 */
import { type OpenFile, ready } from "../files/open-file.ts";
import type { Kernel } from "./kernel.ts";
import { origin } from "./signals.ts";

/** O_ASYNC. */
export const signalsIo = 0o20000;
const sigio = 29;
const owners = new WeakMap<OpenFile, number>();

/** The id of a process, the negated id of a group, or 0. */
export const ownerOf = (file: OpenFile): number => owners.get(file) ?? 0;

/** The owner gets the signal when the file has something to read, and when it becomes writable. */
export function setOwner(kernel: Kernel, file: OpenFile, owner: number): 0 {
  const send = (): void => {
    for (const process of [...kernel.processes.values()])
      if ([process.id, -process.group].includes(ownerOf(file)))
        kernel.signal(process, { signal: sigio, code: origin.kernel });
  };
  let before = file.poll();
  const onChange = (): void => {
    if (file.references === 0) return;
    const events = file.poll();
    // The signal may end a process, which the call that has changed the file does not expect.
    if (file.flags & signalsIo && events & ~(before & ready.out)) kernel.machine.timeline.later(0, send);
    before = events;
  };
  if (!owners.has(file)) file.watchers.add(onChange);
  owners.set(file, owner);
  return 0;
}
