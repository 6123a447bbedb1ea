/*
 * The ways in which a group of clients calls, whatever it asks for.
 */
import type { Random } from "../../../../core/index.ts";
import { anyMagnitude, between, oneOf } from "../../../random-values.ts";
import type { ClientGroup } from "./groups.ts";
import { sessions } from "./lease.ts";

export const anyCaller = (random: Random): Partial<ClientGroup> =>
  oneOf<Partial<ClientGroup>>(random, [
    {},
    {},
    { stays: true },
    { requireLeader: true },
    // Cancels many calls while the member works on them.
    { timeoutMs: anyMagnitude(random, { min: 1, max: 16 }) },
    // Waits until the member itself gives up.
    { timeoutMs: 12_000 },
  ]);

/** Each client renews its lease five times within the time to live, and soon leaves a member that does not answer. */
export function sessionGroup(random: Random): ClientGroup {
  const ttlSeconds = between(random, { min: 2, max: 4 });
  const clients = between(random, { min: 2, max: 4 });
  return { clients, callsPerSecond: (5 * clients) / ttlSeconds, sources: [sessions(ttlSeconds)], timeoutMs: 300 };
}
