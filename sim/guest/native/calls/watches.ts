/*
 * As much of inotify(7) as a server needs that watches its settings or certificates. The simulator reports no events, so a
 * change of a watched file ends the run without a verdict.
 */
import { O, OpenFile } from "../files/open-file.ts";
import { type Caller, type Calls, here } from "../kernel/caller.ts";
import { E, lack, Refusal } from "../linux/errors.ts";

/** IN_ACCESS, IN_CLOSE_NOWRITE and IN_OPEN, which a mere reader causes. */
const readingEvents = 0x31;
const noFollow = 0x200_0000;

class Watches extends OpenFile {
  /** The number of a watch is its position plus one. */
  readonly paths: (string | undefined)[] = [];
  readonly #all: Set<readonly (string | undefined)[]>;

  constructor({ kernel }: Caller, flags: number) {
    super(O.readOnly | (flags & O.nonBlocking));
    this.#all = kernel.watchedPaths.add(this.paths);
  }

  override poll(): number {
    return 0;
  }

  override read(): number {
    return E.AGAIN;
  }

  protected override close(): void {
    this.#all.delete(this.paths);
  }
}

function watchesOf(caller: Caller, descriptor: number): Watches {
  const file = caller.file(descriptor);
  if (file instanceof Watches) return file;
  throw new Refusal(E.INVAL);
}

/** The calls of inotify. */
export const watchCalls: Calls = {
  inotify_init: (caller) => caller.process.add(new Watches(caller, 0), 0),
  inotify_init1: (caller, flags) => caller.process.add(new Watches(caller, flags), flags),
  inotify_add_watch(caller, descriptor, pathAt, events) {
    const { paths } = watchesOf(caller, descriptor);
    const { path } = caller.entry(here, caller.path(pathAt), !(events & noFollow));
    if (events & readingEvents) lack(`the events of inotify for reading ${path}`);
    return paths.indexOf(path) + 1 || paths.push(path);
  },
  inotify_rm_watch(caller, descriptor, watch) {
    const { paths } = watchesOf(caller, descriptor);
    if (paths[(watch | 0) - 1] === undefined) return E.INVAL;
    paths[(watch | 0) - 1] = undefined;
    return 0;
  },
};
