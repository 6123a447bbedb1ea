/*
 * The requests of ioctl(2) for a pseudo-terminal. Source: ioctl_tty(2).
 */

import { ints } from "../bytes.ts";
import { Master, type TerminalEnd } from "../files/terminal.ts";
import type { Caller } from "../kernel/caller.ts";
import { signals } from "../kernel/signals.ts";
import { E } from "../ptrace/errors.ts";

type Request = (caller: Caller, end: TerminalEnd, argument: number) => number;

/** The sizes of `struct termios` and of `struct termios2`. */
const [shortBytes, longBytes] = [36, 44];
const flushed = { output: 1, both: 2 } as const;

const getSettings =
  (length: number): Request =>
  (caller, { terminal }, at) =>
    caller.write(at, terminal.queues.settings.subarray(0, length));

const setSettings =
  (length: number, { dropsInput = false } = {}): Request =>
  (caller, { terminal }, at) => {
    terminal.queues.configure(caller.read(at, length));
    if (dropsInput) terminal.queues.dropInput();
    terminal.notify();
    return 0;
  };

/** Written bytes reach the other end at once, so only unread ones can be dropped. */
const flush: Request = (_caller, end, which) => {
  if (which >>> 0 > flushed.both) return E.INVAL;
  if ((which | 0) === flushed.output) return 0;
  if (end instanceof Master) end.terminal.queues.output.length = 0;
  else end.terminal.queues.dropInput();
  end.terminal.notify();
  return 0;
};

const setSize: Request = (caller, { terminal }, at) => {
  const old = terminal.size;
  terminal.size = caller.read(at, old.length);
  if (!old.equals(terminal.size)) terminal.events.onSignal(signals.windowChange);
  return 0;
};

const getControl =
  (field: "group" | "session"): Request =>
  (caller, end, at) => {
    const { control } = end.terminal;
    const mayAsk = end instanceof Master || control?.session === caller.process.session;
    return mayAsk && (control || field === "group") ? caller.write(at, ints(control?.[field] ?? 0)) : E.NOTTY;
  };

const setGroup: Request = (caller, { terminal: { control } }, at) => {
  const group = caller.read(at, 4).readInt32LE();
  if (group < 0) return E.INVAL;
  if (control?.session !== caller.process.session) return E.NOTTY;
  const member = [...caller.kernel.processes.values()].find((it) => it.group === group || it.id === group);
  if (member?.session !== control.session) return member === undefined ? E.SRCH : E.PERM;
  control.group = group;
  return 0;
};

const detach: Request = ({ kernel: { terminals }, process }, { terminal }) => {
  if (terminals.of(process) !== terminal) return E.NOTTY;
  terminals.detach(process);
  return 0;
};

const ofMaster =
  (request: Request): Request =>
  (caller, end, argument) =>
    end instanceof Master ? request(caller, end, argument) : E.NOTTY;

const setLock: Request = (caller, { terminal }, at) => {
  terminal.isLocked = caller.read(at, 4).readInt32LE() !== 0;
  return 0;
};

const openSlave: Request = ({ kernel, process }, { terminal }, flags) => {
  const slave = kernel.terminals.slaveOf(terminal).open(flags);
  return typeof slave === "number" ? slave : process.add(slave, flags);
};

const requests = new Map<number, Request>([
  [0x5401, getSettings(shortBytes)], // TCGETS
  [0x5402, setSettings(shortBytes)], // TCSETS
  [0x5403, setSettings(shortBytes)], // TCSETSW
  [0x5404, setSettings(shortBytes, { dropsInput: true })], // TCSETSF
  [0x802c_542a, getSettings(longBytes)], // TCGETS2
  [0x402c_542b, setSettings(longBytes)], // TCSETS2
  [0x402c_542c, setSettings(longBytes)], // TCSETSW2
  [0x402c_542d, setSettings(longBytes, { dropsInput: true })], // TCSETSF2
  [0x5409, () => 0], // TCSBRK, for tcdrain(3)
  [0x540b, flush], // TCFLSH
  [0x540e, ({ kernel, process }, { terminal }) => (kernel.terminals.attach(terminal, process) ? 0 : E.PERM)], // TIOCSCTTY
  [0x540f, getControl("group")], // TIOCGPGRP
  [0x5410, setGroup], // TIOCSPGRP
  [0x5411, (caller, _end, at) => caller.write(at, ints(0))], // TIOCOUTQ
  [0x5413, (caller, { terminal }, at) => caller.write(at, terminal.size)], // TIOCGWINSZ
  [0x5414, setSize], // TIOCSWINSZ
  [0x5422, detach], // TIOCNOTTY
  [0x5429, getControl("session")], // TIOCGSID
  [0x5441, ofMaster(openSlave)], // TIOCGPTPEER
  [0x8004_5430, ofMaster((caller, { terminal }, at) => caller.write(at, ints(terminal.number)))], // TIOCGPTN
  [0x4004_5431, ofMaster(setLock)], // TIOCSPTLCK
]);

/** Carries out a request that other files lack. */
export function terminalIoctl(caller: Caller, end: TerminalEnd, code: number, argument: number): number {
  if (end.terminal.isHungUp) return E.IO;
  return (
    requests.get(code)?.(caller, end, argument) ??
    caller.kernel.refusals.refuse(`ioctl 0x${code.toString(16)} of a terminal`, E.NOTTY)
  );
}
