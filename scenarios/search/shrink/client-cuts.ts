/*
 * Merges clients. A search gives each series of calls a client of its own, so clients can be a third of the parts of a plan.
 */
import { type Plan, type PlannedCall, type PlannedClient, traitsOfTarget } from "../../plan/plan.ts";
import { someOf } from "../../random-values.ts";
import type { FailedPlan } from "./failed-plan.ts";
import { type Cut, readableParts } from "./next-cut.ts";
import { type Failure, homesOf } from "./plan-parts.ts";
import { callsOf, sizeOf } from "./shrink-plan.ts";

/** A call that hangs delays the later ones of its client. So merged clients make other cuts less likely, and come last. */
export function clientCuts({ plan, failure, random }: FailedPlan): Cut[] {
  const share = Math.min(1, readableParts / (sizeOf(plan) - plan.clients.length)) ** 2;
  const merged = (count: number): Plan | undefined => {
    const givers = someOf(random, plan.clients, count);
    // A client with more calls is more likely to keep its member.
    const [call] = someOf(random, callsOf(givers), 1);
    const taker = givers.find(({ calls }) => calls.some((it) => it === call));
    if (taker === undefined || givers.some(({ user }) => user !== taker.user)) return undefined;
    const others = plan.clients.filter((it) => !givers.includes(it));
    return { ...plan, clients: [...others, { ...taker, calls: callsOf(givers) }] };
  };
  return [
    { name: "idle clients", probability: 0.9 * share, propose: () => withAlikeClientsMerged(plan, failure) },
    {
      name: "alike clients",
      probability: 0.4 * share,
      propose: () => withAlikeClientsMerged(plan, { ...failure, history: [] }),
    },
    { name: "all clients", probability: 0.2 * share, propose: () => merged(plan.clients.length) },
    { name: "two clients", probability: 0.7 * share, patience: 5, propose: () => merged(2) },
  ];
}

/** Merges the clients that behave alike and begin at the same member, unless their calls overlap in the history. */
function withAlikeClientsMerged(plan: Plan, failure: Failure): Plan | undefined {
  const { history } = failure;
  const returnedMs = new Map(history.flatMap((it) => (it.type === "return" ? [[it.id, it.atMs]] : [])));
  const beginsBeforeEnd = (one: PlannedCall, other: PlannedCall): boolean => one.atMs < (returnedMs.get(other.id) ?? 0);
  const kindOf = ({ home, user, followsLog }: PlannedClient): string => `${home} ${user} ${followsLog}`;
  const canTake = (taker: PlannedClient, giver: PlannedClient): boolean =>
    kindOf(taker) === kindOf(giver) &&
    !taker.calls.some((a) => giver.calls.some((b) => beginsBeforeEnd(a, b) && beginsBeforeEnd(b, a)));
  const clients: PlannedClient[] = [];
  const firstNumber = 1 + Math.max(0, ...plan.watches.map(({ client }) => client));
  for (const giver of plan.clients.flatMap((client) => byMember(client, plan, failure))) {
    const taker = clients.find((it) => canTake(it, giver));
    if (taker === undefined) clients.push({ ...giver, client: firstNumber + clients.length });
    else clients[clients.indexOf(taker)] = { ...taker, calls: callsOf([taker, giver]) };
  }
  return clients.length < plan.clients.length ? { ...plan, clients } : undefined;
}

/** Splits a client of a store into one for each node that it has called. Each stays there, whichever calls it gains. */
function byMember({ firstAt: _, ...client }: PlannedClient, plan: Plan, failure: Failure): PlannedClient[] {
  if (traitsOfTarget(plan.target).hasEtcdApi || client.followsLog) return [client];
  const names = homesOf(plan, failure);
  const called = new Map(failure.history.flatMap((it) => (it.type === "call" ? [[it.id, it.member]] : [])));
  return names.flatMap((name, home) => {
    const calls = client.calls.filter(({ id }) =>
      called.has(id) ? called.get(id) === name : home === client.home % names.length,
    );
    return calls.length === 0 ? [] : { ...client, home, failover: false, calls };
  });
}
