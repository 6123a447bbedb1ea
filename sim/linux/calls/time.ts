/*
 * The calls for clocks, sleeps and timers. Source: clock_gettime(2), nanosleep(2), setitimer(2), timer_create(2) and
 * timerfd_create(2).
 */
import type { Clock } from "../../machine/clock.ts";
import { get64, ints, longs, padded } from "../bytes.ts";
import { O, ready } from "../files/open-file.ts";
import { Counter } from "../files/pipes.ts";
import type { Caller, Calls, Waiting } from "../kernel/caller.ts";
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
  nsPerTick,
  Timer,
  timeBytes,
} from "../kernel/time.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { usageBytes } from "./processes.ts";

const [monotonic, processClock, lastClock] = [1, 2, 11];
const [isAbsolute, cancelsOnJump] = [1, 2];
/** The signals of ITIMER_REAL, ITIMER_VIRTUAL and ITIMER_PROF. */
const alarmSignals = [signals.alarm, 26, 27];
/** The modes of adjtimex(2) that change nothing. */
const readingModes = [0, 0xa001];
const notification = { signal: 0, none: 1, thread: 4 } as const;

/** A negative clock has the inverted id of a process or a thread above its three lowest bits. */
function ownerOf({ kernel, process, thread }: Caller, clock: number): { readonly cpuNs: number } {
  if (clock >= 0) return clock === processClock ? process : thread;
  const [id, isOfThread] = [~(clock >> 3), clock & 4];
  const owner = isOfThread
    ? process.liveThreads.find((it) => it.id === (id || thread.id))
    : kernel.processes.get(id || process.id);
  if (owner === undefined) throw new Refusal(E.INVAL);
  return owner;
}

function timerClockOf(caller: Caller, clock: number): Timer["clock"] {
  if (clock > lastClock) throw new Refusal(E.INVAL);
  if (!isCpuClock(clock)) return clock;
  const owner = ownerOf(caller, clock);
  return () => owner.cpuNs;
}

function now(caller: Caller, clock: number, unitNs = 1): Buffer {
  const { wallNs, monotonicNs } = caller.machine.clock;
  if (clock > lastClock) throw new Refusal(E.INVAL);
  if (isWallClock(clock)) return timeBytes(wallNs, unitNs, firstWallSeconds);
  return timeBytes(isCpuClock(clock) ? ownerOf(caller, clock).cpuNs : monotonicNs, unitNs);
}

/** Fills a `struct timex`. The clock counts as synchronized, because the kernel does not know that it is wrong. */
function describeClock(caller: Caller, at: number): number {
  const modes = caller.read(at, 4).readInt32LE();
  if (!readingModes.includes(modes)) return E.PERM;
  const [errorUsMax, errorUs, isSteered, timeConstant, precisionUs, tolerance] = [1_000, 20, 1, 2, 1, 500 << 16];
  const state = longs(modes, 0, 0, errorUsMax, errorUs, isSteered, timeConstant, precisionUs, tolerance);
  return caller.write(at, padded(208, state, now(caller, 0, 1_000), longs(nsPerTick / 1_000)));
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
  const [{ clock }, { machine }] = [timer, caller];
  if (firstNs === 0) timer.set(undefined, everyNs);
  else if (typeof clock === "number")
    timer.set(flags & isAbsolute ? momentOf(machine, clock, first) : after(machine, firstNs), everyNs);
  else {
    const endNs = firstNs + (flags & isAbsolute ? 0 : clock());
    timer.set(() => endNs - clock(), everyNs);
  }
  return caller.writeIfAsked(oldAt, old);
}

function alarmOf(caller: Caller, which = 0): Timer {
  const { process, kernel, machine } = caller;
  const [id, signal] = [~which, alarmSignals[which | 0]];
  if (signal === undefined) throw new Refusal(E.INVAL);
  const clock = timerClockOf(caller, signal === signals.alarm ? monotonic : processClock);
  const timer =
    process.timers.get(id) ?? new Timer(machine, clock, () => kernel.signal(process, { signal, code: origin.kernel }));
  process.timers.set(id, timer);
  return timer;
}

function createTimer(caller: Caller, clock: number, eventAt: number, idAt: number): number {
  const { process, kernel, machine } = caller;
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
  if (info.signal >>> 0 > signals.last || (how === notification.thread && thread === undefined)) return E.INVAL;
  const timer: Timer = new Timer(machine, timerClockOf(caller, clock), (expirations) => {
    const isPending = [process, ...process.threads].some(({ pending }) => pending.includes(info));
    timer.overruns = expirations + (isPending ? timer.overruns : -1);
    if (!isPending) kernel.signal(process, info, thread);
  });
  process.timers.set(id, timer);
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
  readonly #clock: Clock;
  #isCanceled = false;
  readonly #onJump = (): void => {
    this.#isCanceled = true;
    this.write(longs(1));
  };

  constructor({ machine }: Caller, clock: number, flags: number) {
    super(O.readOnly | (flags & O.nonBlocking));
    this.timer = new Timer(machine, clock, (expirations) => void this.write(longs(expirations)));
    this.#clock = machine.clock;
  }

  /** Forgets its expirations. @param cancels a jump of the clock makes the next read fail */
  reset(cancels: boolean): void {
    this.count = 0n;
    this.#isCanceled = false;
    if (cancels) this.#clock.jumpWatchers.add(this.#onJump);
    else this.#clock.jumpWatchers.delete(this.#onJump);
  }

  override read(length: number): Uint8Array | number {
    if (!this.#isCanceled) return super.read(length);
    this.reset(true);
    return E.CANCELED;
  }

  override poll(): number {
    return super.poll() & ready.in;
  }

  protected override close(): void {
    this.reset(false);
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
    caller.writeIfAsked(at, longs(Math.floor(caller.process.cpuNs / nsPerTick), 0, 0, 0)) ||
    Math.floor(caller.machine.clock.monotonicNs / nsPerTick),
  getrusage(caller, whose, at) {
    const ofThread = 1;
    const { cpuNs } = (whose | 0) === ofThread ? caller.thread : caller.process;
    return caller.write(at, padded(usageBytes, timeBytes((whose | 0) < 0 ? 0 : cpuNs, 1_000)));
  },
  adjtimex: describeClock,
  clock_adjtime: (caller, clock, at) => ((clock | 0) === 0 ? describeClock(caller, at) : E.OPNOTSUPP),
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
  timer_getoverrun: (caller, id) => Math.min(timerOf(caller, id).overruns, 2 ** 31 - 1),
  timer_delete(caller, id) {
    timerOf(caller, id).set();
    caller.process.timers.delete(id | 0);
    return 0;
  },
  timerfd_create: (caller, clock, flags) => caller.process.add(new TimerFile(caller, clock | 0, flags), flags),
  timerfd_settime(caller, descriptor, flags, at, oldAt) {
    const file = timerFileOf(caller, descriptor);
    file.reset(file.timer.clock === 0 && (flags | 0) === (isAbsolute | cancelsOnJump));
    return setTimer(caller, file.timer, { flags, at, oldAt });
  },
  timerfd_gettime: (caller, descriptor, at) => caller.write(at, settingOf(timerFileOf(caller, descriptor).timer)),
};
