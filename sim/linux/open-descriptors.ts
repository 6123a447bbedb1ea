/*
 * Shows the check `leaks` what the processes of a native guest keep open. Asking does not change the run.
 */
import type { HeldDescriptor } from "../machine/process.ts";
import { diskEntryOf } from "./files/disk-files.ts";
import { NamedFile } from "./files/entry.ts";
import { Epoll } from "./files/epoll.ts";
import type { OpenFile } from "./files/open-file.ts";
import { PipeEnd } from "./files/pipes.ts";
import { TerminalEnd } from "./files/terminal.ts";
import type { Process } from "./kernel/process.ts";
import { InternetSocket } from "./sockets/internet.ts";
import { SocketFile } from "./sockets/socket-file.ts";

/** A descriptor that a child has inherited counts only once. */
export function openDescriptorsOf(processes: Iterable<Process>): HeldDescriptor[] {
  const numbersByFile = new Map<OpenFile, Set<number>>();
  for (const { descriptors } of processes) {
    for (const number of descriptors.numbers) {
      const { file } = descriptors.slot(number);
      numbersByFile.set(file, (numbersByFile.get(file) ?? new Set<number>()).add(number));
    }
  }
  return [...numbersByFile].flatMap(([file, numbers]) => Array.from(numbers, () => heldOf(file)));
}

function heldOf(file: OpenFile): HeldDescriptor {
  if (file instanceof InternetSocket) return file.inner;
  const node = diskEntryOf(file)?.node;
  return node?.links === 0 ? { type: "other", name: "removed files" } : otherOf(file);
}

function otherOf(file: OpenFile): HeldDescriptor {
  if (file instanceof NamedFile) return { type: "path", path: file.entry.path };
  if (file instanceof SocketFile) return { type: "other", name: "local sockets" };
  if (file instanceof TerminalEnd) return { type: "other", name: "terminals" };
  if (file instanceof PipeEnd) return { type: "other", name: "pipes" };
  return { type: "other", name: file instanceof Epoll ? "epoll instances" : "events, timers and watches" };
}
