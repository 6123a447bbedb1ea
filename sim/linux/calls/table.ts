/*
 * The system calls that a native guest can make. Any other number gets ENOSYS, as on a kernel that is older than it.
 */

import { assert } from "../../../core/index.ts";
import { O, ready } from "../files/open-file.ts";
import { type Call, type Caller, resultAfter, type Waiting } from "../kernel/caller.ts";
import { after } from "../kernel/time.ts";
import { layout } from "../ptrace/addresses.ts";
import { callNumber, hasCall } from "../ptrace/call-numbers.ts";
import { asyncCalls } from "./async-io.ts";
import { attributeCalls } from "./attributes.ts";
import { contentCalls } from "./contents.ts";
import { copyCalls } from "./copies.ts";
import { descriptorCalls } from "./descriptors.ts";
import { extendedAttributeCalls } from "./extended-attributes.ts";
import { futexCalls, isFutexWait } from "./futex.ts";
import { identityCalls } from "./identity.ts";
import { lockCalls } from "./locks.ts";
import { memoryCalls } from "./memory.ts";
import { nameCalls } from "./names.ts";
import { pollingCalls } from "./polling.ts";
import { priorityCalls } from "./priorities.ts";
import { processCalls } from "./processes.ts";
import { refusedCalls } from "./refused.ts";
import { signalCalls } from "./signals.ts";
import { socketCalls } from "./sockets.ts";
import { systemCalls } from "./system.ts";
import { systemVCalls } from "./system-v.ts";
import { timeCalls } from "./time.ts";
import { tracingCalls } from "./tracing.ts";
import { transferCalls } from "./transfers.ts";
import { watchCalls, withEvents } from "./watches.ts";

/** A thread can stall before these calls, with which it acts on other threads, on its peers or on its disk. */
const stallingCalls =
  /^(?:futex|p?writev?(?:64)?|send(?:to|msg)|connect|accept4?|close|f(?:data)?sync|rename(?:at2?)?|unlink(?:at)?)$/;

/** Returns the test whether a thread waits for work in this call. Undefined: it never does. */
function waitTestOf(name: string): ((caller: Caller, first: number, second: number) => boolean) | undefined {
  if (name === "futex") return (_caller, _at, operation) => isFutexWait(operation);
  if (/^(?:epoll_p?wait2?|p?poll|select|pselect6)$/.test(name)) return () => true;
  return /^(?:readv?|recv(?:from|msg)|accept4?)$/.test(name) ? wouldBlock : undefined;
}

function wouldBlock({ process }: Caller, descriptor: number): boolean {
  const file = process.descriptors.find(descriptor);
  return file !== undefined && !(file.flags & O.nonBlocking) && !(file.poll() & ready.in);
}

const groups = [
  asyncCalls,
  attributeCalls,
  contentCalls,
  copyCalls,
  descriptorCalls,
  extendedAttributeCalls,
  futexCalls,
  identityCalls,
  lockCalls,
  memoryCalls,
  nameCalls,
  pollingCalls,
  priorityCalls,
  processCalls,
  refusedCalls,
  signalCalls,
  socketCalls,
  systemCalls,
  systemVCalls,
  timeCalls,
  tracingCalls,
  transferCalls,
  watchCalls,
];
let table: (Call | undefined)[] | undefined;

/** By their numbers. */
export function callTable(): readonly (Call | undefined)[] {
  if (table !== undefined) return table;
  table = Array(512).fill(undefined);
  for (const [name, call] of groups.flatMap((group) => Object.entries(group))) {
    if (!hasCall(name)) continue;
    assert(table[callNumber(name)] === undefined, "each call has one handler", name);
    table[callNumber(name)] = withStalls(name, withEvents(name, call));
  }
  return table;
}

function withStalls(name: string, call: Call): Call {
  const [acts, waitsIn] = [stallingCalls.test(name), waitTestOf(name)];
  if (!acts && waitsIn === undefined) return call;
  return (caller, a, b, c, d, e, f) => {
    const { isActive, hasRules } = caller.machine.stalls;
    const waits = hasRules && waitsIn?.(caller, a, b) === true;
    const durationNs = waits || (acts && isActive) ? stallOf(caller, name, { acts, waits }) : 0;
    return durationNs === 0
      ? call(caller, a, b, c, d, e, f)
      : afterStall(caller, durationNs, () => call(caller, a, b, c, d, e, f));
  };
}

/**
 * A site is a call at one depth of the stack, in one kind of thread. The depth tells the callers of a library's function
 * apart, and needs no symbols. The threads of a pool differ only by the digits in their names. A program has few such kinds,
 * so each site counts as a kind of its own. Most ranges of sites would otherwise be empty.
 */
function stallOf(
  { machine, thread, process }: Caller,
  name: string,
  { acts, waits }: { readonly acts: boolean; readonly waits: boolean },
): number {
  const { stalls, timeline } = machine;
  const place = `${name} ${thread.tracee.registers.stackAt % layout.stackAlignment}`;
  const site = stalls.siteOf(place, `${place} ${process.name} ${thread.name.replace(/\d+/g, "")}`);
  if (site === 0) return 0;
  const ofRulesNs = waits ? stalls.passRules(site, timeline.nowNs, waits) : 0;
  const durationNs = ofRulesNs === 0 && acts ? stalls.pass(site, timeline.nowNs) : ofRulesNs;
  if (durationNs >= 0) return durationNs;
  // A report shows the thread and its id where Go has a file and a line.
  const frame = { function: name, file: `thread ${thread.name.replaceAll("/", " ")}`, line: thread.id };
  for (const each of [{ ...frame, isOfThread: true } as const, { ...frame, line: 0 }]) stalls.addFrame(each);
  return -durationNs;
}

function* afterStall(caller: Caller, durationNs: number, call: () => ReturnType<Call>): Waiting {
  yield* caller.sleep({ deadline: after(caller.machine, durationNs) });
  return yield* resultAfter(call());
}
