/*
 * The calls for clocks, sleeps and timers. Source: clock_gettime(2), nanosleep(2), setitimer(2), timer_create(2) and
 * timerfd_create(2).
 */
import { O, ready } from "../files/open-file.ts";
import { Counter } from "../files/pipes.ts";
import { type Caller, type Calls, each, type Waiting } from "../kernel/caller.ts";
import { origin, signals } from "../kernel/signals.ts";
import {
  after,
  type Deadline,
  firstWallSeconds,
  isCpuClock,
  isWallClock,
  momentOf,
  nsIn,
  nsPerSecond,
  Timer,
  timeBytes,
} from "../kernel/time.ts";
import { get64, ints, longs, padded } from "../linux/bytes.ts";
import { E, lack, Refusal } from "../linux/errors.ts";
import { usageBytes } from "./processes.ts";

const [monotonic, processClock, lastClock, isAbsolute, alarmTimer, nsPerTick] = [1, 2, 11, 1, -1, 1e7];
const notification = { signal: 0, none: 1, thread: 4 } as const;

const cpuNsOf = ({ process }: Caller): number => process.threads.reduce((sum, { cpuNs }) => sum + cpuNs, 0);

function now(caller: Caller, clock: number, unitNs = 1): Buffer {
  const { wallNs, monotonicNs } = caller.machine.clock;
  if (clock > lastClock) throw new Refusal(E.INVAL);
  if (isWallClock(clock)) return timeBytes(wallNs, unitNs, firstWallSeconds);
  return timeBytes(
    isCpuClock(clock) ? (clock === processClock ? cpuNsOf(caller) : caller.thread.cpuNs) : monotonicNs,
    unitNs,
  );
}

function* sleep(caller: Caller, deadline: Deadline, restAt: number): Waiting {
  const result = yield* caller.sleep({ deadline, onSignal: E.INTR });
  return result === 0 ? 0 : caller.writeIfAsked(restAt, timeBytes(deadline())) || result;
}

/** An `itimerspec`, or with a unit of 1,000 an `itimerval`. */
const settingOf = ({ everyNs, leftNs }: Timer, unitNs = 1): Buffer =>
  Buffer.concat([timeBytes(everyNs, unitNs), timeBytes(leftNs, unitNs)]);

function setTimer(caller: Caller, timer: Timer, { flags = 0, at = 0, oldAt = 0, unitNs = 1 }): number {
  const given = at === 0 ? Buffer.alloc(32) : caller.read(at, 32);
  const [everyNs, first, old] = [nsIn(given, unitNs), given.subarray(16), settingOf(timer, unitNs)];
  const firstNs = nsIn(first, unitNs);
  const deadline = flags & isAbsolute ? momentOf(caller.machine, timer.clock, first) : after(caller.machine, firstNs);
  timer.set(firstNs === 0 ? undefined : deadline, everyNs);
  return caller.writeIfAsked(oldAt, old);
}

function alarmOf({ process, kernel, machine }: Caller, which = 0): Timer {
  if ((which | 0) !== 0) lack("a timer of CPU time");
  const fire = (): void => kernel.signal(process, { signal: signals.alarm, code: origin.kernel });
  const timer = process.timers.get(alarmTimer) ?? new Timer(machine, monotonic, fire);
  process.timers.set(alarmTimer, timer);
  return timer;
}

function createTimer(caller: Caller, clock: number, eventAt: number, idAt: number): number {
  const { process, kernel, machine } = caller;
  if (isCpuClock(clock)) lack("a timer of CPU time");
  const id = Math.max(-1, ...process.timers.keys()) + 1;
  const event =
    eventAt === 0 ? Buffer.concat([longs(id), ints(signals.alarm, notification.signal, 0)]) : caller.read(eventAt, 20);
  const [signal, how] = [event.readInt32LE(8), event.readInt32LE(12)];
  const thread =
    how === notification.thread ? process.threads.find((it) => it.id === event.readInt32LE(16)) : undefined;
  const info = {
    signal: how === notification.none ? 0 : signal,
    code: origin.timer,
    sender: id,
    value: event.subarray(0, 8),
  };
  process.timers.set(id, new Timer(machine, clock, () => kernel.signal(process, info, thread)));
  return caller.write(idAt, ints(id));
}

function timerOf({ process }: Caller, id: number): Timer {
  const timer = (id | 0) < 0 ? undefined : process.timers.get(id | 0);
  if (timer === undefined) throw new Refusal(E.INVAL);
  return timer;
}

/** A timerfd. */
class TimerFile extends Counter {
  readonly timer: Timer;

  constructor({ machine }: Caller, clock: number, flags: number) {
    super(O.readOnly | (flags & O.nonBlocking));
    this.timer = new Timer(machine, clock, (expirations) => void this.write(longs(expirations)));
  }

  override poll(): number {
    return super.poll() & ready.in;
  }

  protected override close(): void {
    this.timer.set();
  }
}

function timerFileOf(caller: Caller, descriptor: number): TimerFile {
  const file = caller.file(descriptor);
  if (file instanceof TimerFile) return file;
  throw new Refusal(E.INVAL);
}

/** The handlers, by the names of their calls. */
export const timeCalls: Calls = {
  clock_gettime: (caller, clock, at) => caller.write(at, now(caller, clock | 0)),
  clock_getres: (caller, clock, at) => ((clock | 0) > lastClock ? E.INVAL : caller.writeIfAsked(at, longs(0, 1))),
  gettimeofday: (caller, at, zoneAt) =>
    caller.writeIfAsked(at, now(caller, 0, 1_000)) || caller.writeIfAsked(zoneAt, longs(0)),
  time: (caller, at) => caller.writeIfAsked(at, now(caller, 0).subarray(0, 8)) || get64(now(caller, 0)),
  times: (caller, at) =>
    caller.writeIfAsked(at, longs(Math.floor(cpuNsOf(caller) / nsPerTick), 0, 0, 0)) ||
    Math.floor(caller.machine.clock.monotonicNs / nsPerTick),
  getrusage: (caller, whose, at) =>
    caller.write(at, padded(usageBytes, timeBytes((whose | 0) < 0 ? 0 : cpuNsOf(caller), 1_000))),
  ...each("clock_settime settimeofday", () => E.PERM),
  nanosleep: (caller, at, restAt) => sleep(caller, caller.deadlineIn(at), restAt),
  clock_nanosleep: (caller, clock, flags, at, restAt) =>
    flags & isAbsolute
      ? sleep(caller, momentOf(caller.machine, clock | 0, caller.read(at, 16)), 0)
      : sleep(caller, caller.deadlineIn(at), restAt),
  alarm(caller, seconds) {
    const timer = alarmOf(caller);
    const left = Math.ceil(timer.leftNs / nsPerSecond);
    timer.set(seconds >>> 0 === 0 ? undefined : after(caller.machine, (seconds >>> 0) * nsPerSecond));
    return left;
  },
  setitimer: (caller, which, at, oldAt) => setTimer(caller, alarmOf(caller, which), { at, oldAt, unitNs: 1_000 }),
  getitimer: (caller, which, at) => caller.write(at, settingOf(alarmOf(caller, which), 1_000)),
  timer_create: (caller, clock, eventAt, idAt) => createTimer(caller, clock | 0, eventAt, idAt),
  timer_settime: (caller, id, flags, at, oldAt) => setTimer(caller, timerOf(caller, id), { flags, at, oldAt }),
  timer_gettime: (caller, id, at) => caller.write(at, settingOf(timerOf(caller, id))),
  timer_delete(caller, id) {
    timerOf(caller, id).set();
    caller.process.timers.delete(id | 0);
    return 0;
  },
  timerfd_create: (caller, clock, flags) => caller.process.add(new TimerFile(caller, clock | 0, flags), flags),
  timerfd_settime(caller, descriptor, flags, at, oldAt) {
    const file = timerFileOf(caller, descriptor);
    file.count = 0n;
    return setTimer(caller, file.timer, { flags, at, oldAt });
  },
  timerfd_gettime: (caller, descriptor, at) => caller.write(at, settingOf(timerFileOf(caller, descriptor).timer)),
};
