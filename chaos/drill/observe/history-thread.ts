/*
 * Applies a function to a history in another thread. The history travels in small parts, because copying it at once
 * would block the caller's thread too.
 */
import { beginSecrets, knownSecrets, type Secrets } from "../../../reports/host/secrets.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { ProgramName } from "../../cluster/programs.ts";
import { serve, Thread } from "../../cluster/thread.ts";

type History = readonly HistoryEvent[];
type Work = (history: History, ...rest: never[]) => unknown;
type HistoryThread = Thread<{ append(part: History): void; work(secrets: Secrets, ...rest: unknown[]): unknown }>;

/** Copying so many events takes a few milliseconds. */
const eventsPerMessage = 500;

/** One thread of each program waits for the next run, because its start takes longer than the work on a short history. */
const idleThreads = new Map<ProgramName, { readonly thread: HistoryThread; readonly expiry: NodeJS.Timeout }>();
/** An idle thread keeps its heap, so a thread ends at once after a history with more events. */
const shortEventsMax = 20_000;
/** Jest loads this module again for each test file, so the threads of earlier files must end by themselves. */
const idleMsMax = 20_000;

function takeIdle(program: ProgramName): HistoryThread | undefined {
  const idle = idleThreads.get(program);
  idleThreads.delete(program);
  clearTimeout(idle?.expiry);
  idle?.thread.holdProcess(true);
  return idle?.thread;
}

function keepIdle(program: ProgramName, thread: HistoryThread): void {
  thread.holdProcess(false);
  idleThreads.set(program, { thread, expiry: setTimeout(() => void takeIdle(program)?.close(), idleMsMax).unref() });
}

/** The worker's side. */
export function serveWithHistory(work: Work): Promise<void> {
  const history: HistoryEvent[] = [];
  return serve({
    append: (part: History) => void history.push(...part),
    work(secrets: Secrets, ...rest: never[]) {
      beginSecrets(secrets);
      return work(history.splice(0), ...rest);
    },
  });
}

/** @param signal if it aborts during the call, the call fails */
export async function callWithHistory<Served extends Work>(
  program: ProgramName,
  [history, ...rest]: Parameters<Served>,
  signal?: AbortSignal,
): Promise<Awaited<ReturnType<Served>>> {
  const thread: HistoryThread = takeIdle(program) ?? new Thread(program);
  const stop = (): void => void thread.close();
  signal?.addEventListener("abort", stop);
  try {
    for (let at = 0; at < history.length; at += eventsPerMessage) {
      await thread.call("append", history.slice(at, at + eventsPerMessage));
    }
    const result = await thread.call("work", knownSecrets(), ...rest);
    if (history.length <= shortEventsMax && !signal?.aborted && !idleThreads.has(program)) keepIdle(program, thread);
    return result as Awaited<ReturnType<Served>>;
  } finally {
    signal?.removeEventListener("abort", stop);
    if (idleThreads.get(program)?.thread !== thread) await thread.close();
  }
}
