/*
 * Sets the failpoints of an etcd that was built with gofail. Such a binary lists and changes them over HTTP. A
 * failpoint counts as a fault only once the member has reached it.
 */

import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { messageOf } from "../../../core/text.ts";
import type { FaultOf } from "../../../scenarios/plan/faults/faults.ts";
import { type FaultResult, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import { hasFailpointPanic } from "../../../scenarios/run/process-exit.ts";
import { hasWaited } from "../load/timers.ts";
import type { FaultContext } from "./fault-context.ts";

type Failpoint = FaultOf<"failpoint">;

const answerWithinMs = 2_000;
const askEveryMs = 25;

/** Returns undefined if the failpoint is set. Its result is recorded when it is reached, or cancelled. */
export async function setFailpoint(
  name: string,
  fault: Failpoint,
  context: FaultContext,
): Promise<FaultResult | undefined> {
  const { processes, background, record, makeFault } = context;
  if (processes.stateOf(name) !== "running") return skipped("it is down or paused", [name]);
  const listing = await request(processes.failpointUrlOf(name), "GET");
  if (typeof listing !== "string") return skipped(`it does not list its failpoints: ${listing.problem}`, [name]);
  const offered = [...listing.matchAll(/^(\w+)=/gm)].map(([, point = ""]) => point);
  const matching = offered.filter((point) => new RegExp(`^${fault.point.replaceAll("*", ".*")}$`).test(point));
  const point = matching[processes.nextRandom().below(Math.max(1, matching.length))];
  if (point === undefined) return skipped(`it has no failpoint ${fault.point}, only ${offered.join(", ")}`, [name]);
  const url = `${processes.failpointUrlOf(name)}${point}`;
  const ended = processes.ended(name);
  const set = await request(url, "PUT", fault.action === "panic" ? "panic" : `1*sleep(${fault.forMs})`);
  if (typeof set !== "string" && fault.action === "sleep") return skipped(`${point}: ${set.problem}`, [name]);
  void background.run(async (signal) => {
    const isReached =
      fault.action === "panic"
        ? await untilPanic({ url, name, ended, signal }, context)
        : await untilSleep({ url, name, ended, signal });
    const did = fault.action === "panic" ? "panics" : `sleeps for ${fault.forMs} ms`;
    record(
      fault,
      isReached ? { members: [name], detail: `it ${did} at ${point}` } : skipped(`it did not reach ${point}`, [name]),
    );
    if (!isReached || fault.action === "sleep") return;
    if (await hasWaited(fault.forMs, signal)) await makeFault({ fault: "restart", target: name });
  });
  return undefined;
}

interface Wait {
  readonly url: string;
  readonly name: string;
  /** The end of the process in which the failpoint is set. */
  readonly ended: Promise<unknown>;
  readonly signal: AbortSignal;
}

async function untilPanic({ url, name, ended, signal }: Wait, { processes }: FaultContext): Promise<boolean> {
  const hasEnded = await Promise.race([ended.then(() => true), once(signal, "abort").then(() => false)]);
  // A member that keeps its failpoint would panic after the healing, and nothing would start it again.
  if (!hasEnded && ((await countAt(url)) !== 0 || typeof (await request(url, "DELETE")) !== "string")) {
    await processes.kill(name);
  }
  return processes.stateOf(name) === "down" && hasFailpointPanic(processes.lastLog(name));
}

async function untilSleep({ url, ended, signal }: Wait): Promise<boolean> {
  let hasEnded = false;
  void ended.then(() => (hasEnded = true));
  while (!hasEnded && !signal.aborted) {
    if (((await countAt(url)) ?? 0) > 0) return true;
    await pause(askEveryMs);
  }
  if (hasEnded) return false;
  const isReached = ((await countAt(url)) ?? 0) > 0;
  // If the member does not answer, it sleeps at most once more.
  await request(url, "DELETE");
  return isReached;
}

/** How often the member has reached the failpoint; undefined if it does not answer. */
async function countAt(url: string): Promise<number | undefined> {
  const count = await request(`${url}/count`, "GET");
  return typeof count === "string" ? Number(count) : undefined;
}

/** Returns the body of a successful answer. */
async function request(url: string, method: string, body?: string): Promise<string | { readonly problem: string }> {
  try {
    const response = await fetch(url, { method, body: body ?? null, signal: AbortSignal.timeout(answerWithinMs) });
    const text = await response.text();
    return response.ok ? text : { problem: text.trim() };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}
