/*
 * Applies a function to a history in a thread of its own. The history travels in small parts, because copying it at once
 * would block the caller's thread too.
 */
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { ProgramName } from "../../cluster/programs.ts";
import { serve, Thread } from "../../cluster/thread.ts";

type History = readonly HistoryEvent[];
type Work = (history: History, ...rest: never[]) => unknown;

/** Copying so many events takes a few milliseconds. */
const eventsPerMessage = 500;

/** The worker's side. */
export function serveWithHistory(work: Work): Promise<void> {
  const history: HistoryEvent[] = [];
  return serve({ append: (part: History) => void history.push(...part), work: (...rest) => work(history, ...rest) });
}

/** @param signal if it aborts during the call, the call fails */
export async function callWithHistory<Served extends Work>(
  program: ProgramName,
  [history, ...rest]: Parameters<Served>,
  signal?: AbortSignal,
): Promise<Awaited<ReturnType<Served>>> {
  const thread = new Thread<{ append(part: History): void; work(...rest: unknown[]): ReturnType<Served> }>(program);
  const stop = (): void => void thread.close();
  signal?.addEventListener("abort", stop);
  try {
    for (let at = 0; at < history.length; at += eventsPerMessage) {
      await thread.call("append", history.slice(at, at + eventsPerMessage));
    }
    return await thread.call("work", ...rest);
  } finally {
    signal?.removeEventListener("abort", stop);
    await thread.close();
  }
}
