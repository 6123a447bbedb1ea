/*
 * The calls of inotify(7), and the events of the calls that read or change the content of a file.
 */
import { NamedFile, rights } from "../files/entry.ts";
import { fileType, O } from "../files/open-file.ts";
import { type Call, type Caller, type Calls, here, resultAfter, type Waiting } from "../kernel/caller.ts";
import { IN, Inotify } from "../kernel/watches.ts";
import { E, Refusal } from "../ptrace/errors.ts";

function addInstance({ kernel, process }: Caller, flags: number): number {
  if (flags & ~(O.nonBlocking | O.closeOnExec)) return E.INVAL;
  const [instance, { instances }] = [new Inotify(flags), kernel.watches];
  instances.add(instance);
  instance.afterClose(() => instances.delete(instance));
  return process.add(instance, flags);
}

function instanceOf(caller: Caller, descriptor: number): Inotify {
  const file = caller.file(descriptor);
  if (file instanceof Inotify) return file;
  throw new Refusal(E.INVAL);
}

/** The handlers, by the names of their calls. */
export const watchCalls: Calls = {
  inotify_init: (caller) => addInstance(caller, 0),
  inotify_init1: addInstance,
  inotify_add_watch(caller, descriptor, pathAt, mask) {
    const instance = instanceOf(caller, descriptor);
    if ((mask | 0) === 0 || (mask & IN.adds && mask & IN.mustBeNew)) return E.INVAL;
    const entry = caller.entry(here, caller.path(pathAt), !(mask & IN.noFollow));
    if (mask & IN.onlyDirectory && entry.type !== fileType.directory) return E.NOTDIR;
    return entry.allows(rights.read, caller.credentials) ? instance.add(entry, mask | 0) : E.ACCES;
  },
  inotify_rm_watch: (caller, descriptor, id) => instanceOf(caller, descriptor).remove(id | 0),
};

/** A call gives its events if its result reaches `resultMin`. */
interface Use {
  readonly names: RegExp;
  /** Each event, with the position of the descriptor among the arguments. */
  readonly events: readonly (readonly [event: number, position: 0 | 1 | 2])[];
  readonly resultMin: number;
}

const uses: readonly Use[] = [
  { names: /^p?read(?:64|v2?)?$/, events: [[IN.access, 0]], resultMin: 1 },
  { names: /^getdents/, events: [[IN.access, 0]], resultMin: 0 },
  { names: /^p?write/, events: [[IN.modify, 0]], resultMin: 1 },
  { names: /^(?:ftruncate|fallocate)$/, events: [[IN.modify, 0]], resultMin: 0 },
  {
    names: /^sendfile$/,
    events: [
      [IN.access, 1],
      [IN.modify, 0],
    ],
    resultMin: 1,
  },
  {
    names: /^(?:splice|copy_file_range)$/,
    events: [
      [IN.access, 0],
      [IN.modify, 2],
    ],
    resultMin: 1,
  },
];

/** Returns a handler that also gives the events of that call, if it has any. */
export function withEvents(name: string, call: Call): Call {
  if (name === "truncate") return (caller, ...values) => truncate(caller, values[0], call(caller, ...values));
  const use = uses.find(({ names }) => names.test(name));
  if (use === undefined) return call;
  return (caller, a, b, c, d, e, f) => {
    const begun = call(caller, a, b, c, d, e, f);
    return caller.kernel.watches.instances.size === 0 ? begun : report(caller, use, [a, b, c], begun);
  };
}

function* report(
  { kernel, process }: Caller,
  { events, resultMin }: Use,
  values: readonly [number, number, number],
  begun: ReturnType<Call>,
): Waiting {
  const files = events.map(([event, position]) => ({ event, file: process.descriptors.find(values[position]) }));
  const result = yield* resultAfter(begun);
  for (const { event, file } of files)
    if (result >= resultMin && file instanceof NamedFile) kernel.watches.used(file.entry, event);
  return result;
}

function* truncate(caller: Caller, pathAt: number, begun: ReturnType<Call>): Waiting {
  const entry = caller.entry(here, caller.path(pathAt));
  const result = yield* resultAfter(begun);
  if (result === 0) caller.kernel.watches.used(entry, IN.modify);
  return result;
}
