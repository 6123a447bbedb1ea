/*
 * Records which corruption alarms are active, for the check of corruption alarms. It asks one member after the other,
 * five times a second, and records each change.
 */

import { type MemberId, memberIdOf } from "../../../core/index.ts";
import { hasWaited } from "../load/timers.ts";
import type { Observation } from "./roles.ts";

const askEveryMs = 200;
const answerMs = 500;

/** Ends when the signal aborts. Answers that arrive later are ignored. */
export async function observeAlarms({ cluster, nowMs, record }: Observation, signal: AbortSignal): Promise<void> {
  const list = { type: "alarm", action: "get", memberId: memberIdOf(0n), alarm: "corrupt" } as const;
  const nameOf = new Map<MemberId, string>();
  let seen = "[]";
  for (let turn = 0; !signal.aborted; turn++, await hasWaited(askEveryMs, signal)) {
    const position = turn % cluster.names.length;
    const member = cluster.names[position] ?? "";
    const status = await cluster.status(position, answerMs);
    if (signal.aborted) return;
    if (status !== undefined) nameOf.set(status.memberId, member);
    const standing = (await cluster.clients[position]?.ask(list, { timeoutMs: answerMs }))?.alarms ?? [];
    const alarms = standing.flatMap(({ memberId, alarm }) => {
      const name = nameOf.get(memberId);
      return name === undefined || alarm === "none" ? [] : [{ member: name, alarm }];
    });
    // A member that lags behind does not know the alarms yet, so an empty list is ignored. Members report their ids one
    // by one, so a list counts only if the name of each member in it is known.
    const isComplete = alarms.length > 0 && alarms.length === standing.length;
    if (signal.aborted || !isComplete || JSON.stringify(alarms) === seen) continue;
    seen = JSON.stringify(alarms);
    record({ type: "alarms", atMs: nowMs(), member, alarms });
  }
}
