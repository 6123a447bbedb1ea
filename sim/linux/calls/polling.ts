/*
 * The calls that wait for several descriptors. Source: epoll(7), poll(2) and select(2).
 */
import { nsPerMs } from "../../machine/timeline.ts";
import { get64, roundUp } from "../bytes.ts";
import { NamedFile } from "../files/entry.ts";
import { Epoll, withSynonyms } from "../files/epoll.ts";
import { O, type OpenFile, ready } from "../files/open-file.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
import { after, type Deadline, never, timeBytes } from "../kernel/time.ts";
import { processor } from "../processor/current.ts";
import { E } from "../ptrace/errors.ts";

const operations = { add: 1, remove: 2, change: 3 } as const;
/** What makes a descriptor ready for each set of select(2). */
const selected = [ready.in | ready.hangUp | ready.error, ready.out | ready.error, ready.urgent];

const afterMs = (caller: Caller, ms: number): Deadline =>
  (ms | 0) < 0 ? never : after(caller.machine, (ms | 0) * nsPerMs);

/** Waits until `count` finds something. No handler of a signal restarts these calls. */
const untilAny = (caller: Caller, on: readonly OpenFile[], deadline: Deadline, count: () => number): Waiting =>
  caller.until<number>(() => count() || E.AGAIN, { on, deadline, onSignal: E.INTR });

function control(caller: Caller, epollDescriptor: number, operation: number, descriptor: number, at: number): number {
  const [epoll, file] = [caller.file(epollDescriptor), caller.file(descriptor)];
  if (file instanceof NamedFile) return E.PERM;
  if (!(epoll instanceof Epoll) || epoll === file || operation < operations.add || operation > operations.change)
    return E.INVAL;
  if (file instanceof Epoll && file.reaches(epoll)) return E.LOOP;
  const isKnown = epoll.has(descriptor, file);
  if (isKnown === (operation === operations.add)) return isKnown ? E.EXIST : E.NOENT;
  const event = operation === operations.remove ? undefined : caller.read(at, processor.layouts.epollEventBytes);
  epoll.unwatch(descriptor, file);
  if (event !== undefined) epoll.watch(descriptor, file, event);
  return 0;
}

function* takeEvents(caller: Caller, descriptor: number, at: number, countMax: number, deadline: Deadline): Waiting {
  const epoll = caller.file(descriptor);
  if (!(epoll instanceof Epoll) || (countMax | 0) <= 0) return E.INVAL;
  const attempt = (): number => {
    const events = epoll.take(countMax | 0);
    return events.length === 0 ? E.AGAIN : caller.write(at, Buffer.concat(events)) || events.length;
  };
  return yield* caller.until<number>(attempt, { on: [epoll], deadline, onSignal: E.INTR, failsAfterStop: true });
}

function* poll(caller: Caller, at: number, count: number, deadline: Deadline): Waiting {
  const { descriptors, descriptorsMax } = caller.process;
  if (count >>> 0 > descriptorsMax) return E.INVAL;
  const records = caller.read(at, 8 * (count >>> 0));
  const numbers = Array.from({ length: count >>> 0 }, (_, position) => records.readInt32LE(8 * position));
  const mark = (number: number, position: number): boolean => {
    const events = number < 0 ? 0 : (descriptors.find(number)?.poll() ?? ready.invalid);
    const found =
      withSynonyms(events) & (records.readUInt16LE(8 * position + 4) | ready.error | ready.hangUp | ready.invalid);
    records.writeUInt16LE(found, 8 * position + 6);
    return found !== 0;
  };
  const files = numbers.flatMap((number) => descriptors.find(number) ?? []);
  const result = yield* untilAny(caller, files, deadline, () => numbers.filter(mark).length);
  return caller.write(at, records) || result;
}

function* select(caller: Caller, given: number, setsAt: readonly number[], deadline: Deadline): Waiting {
  if ((given | 0) < 0) return E.INVAL;
  const count = Math.min(given | 0, caller.process.descriptorsMax);
  const setBytes = roundUp(count, 64) / 8;
  const asked = setsAt.flatMap((at, set) => {
    const bits = at === 0 ? undefined : caller.read(at, setBytes);
    const numbers =
      bits === undefined
        ? []
        : [...Array(count).keys()].filter((number) => (bits[number >> 3] ?? 0) & (1 << (number & 7)));
    return numbers.map((number) => ({ number, set, file: caller.file(number) }));
  });
  const found = () => asked.filter(({ file, set }) => file.poll() & (selected[set] ?? 0));
  const result = yield* untilAny(
    caller,
    asked.map(({ file }) => file),
    deadline,
    () => found().length,
  );
  if (result < 0) return result;
  for (const [set, at] of setsAt.entries()) {
    const bits = Buffer.alloc(setBytes);
    for (const { number } of found().filter((each) => each.set === set))
      bits[number >> 3] = (bits[number >> 3] ?? 0) | (1 << (number & 7));
    caller.writeIfAsked(at, bits);
  }
  return result;
}

/** Gives a call the duration at that address, and then writes back what is left of it. */
function* timed(caller: Caller, at: number, unitNs: number, call: (deadline: Deadline) => Waiting): Waiting {
  const deadline = caller.deadlineIn(at, unitNs);
  const mayWait = at !== 0 && deadline() > 0;
  const result = yield* call(deadline);
  if (mayWait) caller.write(at, timeBytes(Math.max(0, deadline()), unitNs));
  return result;
}

/** The handlers, by the names of their calls. */
export const pollingCalls: Calls = {
  epoll_create: ({ process }, size) => ((size | 0) > 0 ? process.add(new Epoll(O.readWrite), 0) : E.INVAL),
  epoll_create1: ({ process }, flags) =>
    flags & ~O.closeOnExec ? E.INVAL : process.add(new Epoll(O.readWrite), flags),
  epoll_ctl: (caller, epoll, operation, descriptor, at) => control(caller, epoll, operation | 0, descriptor | 0, at),
  epoll_wait: (caller, epoll, at, countMax, ms) => takeEvents(caller, epoll, at, countMax, afterMs(caller, ms)),
  epoll_pwait: (caller, epoll, at, countMax, ms, maskAt) =>
    caller.masked(maskAt, takeEvents(caller, epoll, at, countMax, afterMs(caller, ms))),
  epoll_pwait2: (caller, epoll, at, countMax, timeAt, maskAt) =>
    caller.masked(maskAt, takeEvents(caller, epoll, at, countMax, caller.deadlineIn(timeAt))),
  poll: (caller, at, count, ms) => poll(caller, at, count, afterMs(caller, ms)),
  ppoll: (caller, at, count, timeAt, maskAt) =>
    caller.masked(
      maskAt,
      timed(caller, timeAt, 1, (deadline) => poll(caller, at, count, deadline)),
    ),
  select: (caller, count, a, b, c, timeAt) =>
    timed(caller, timeAt, 1_000, (deadline) => select(caller, count, [a, b, c], deadline)),
  pselect6: (caller, count, a, b, c, timeAt, masksAt) =>
    caller.masked(
      masksAt === 0 ? 0 : get64(caller.read(masksAt, 8)),
      timed(caller, timeAt, 1, (deadline) => select(caller, count, [a, b, c], deadline)),
    ),
};
