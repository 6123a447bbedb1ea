/*
 * Users whose rights change while they work. One client is root: it creates users and roles, enables authentication,
 * and continues to grant and revoke rights.
 *
 * Each other client is a user. The ranges of their rights overlap, adjoin, leave gaps or have no end. The users send
 * normal operations, log in from time to time, and try to use leases that hold keys of others. About half of their
 * requests are refused, as they should be.
 */
import type { Random } from "../../../../core/index.ts";
import type { AuthOperation } from "../../../history/history.ts";
import type { PlannedCall, PlannedClient, PlannedOperation } from "../../../plan/plan.ts";
import type { GenerationContext, Workload } from "../../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { anyRequests } from "./any-request.ts";
import { leases } from "./lease.ts";
import { mix, withinShortHistory } from "./mix.ts";
import { rangeDeletes, ranges } from "./range.ts";
import { deletes, gets, puts, serializableGets } from "./register.ts";
import { keyNames, type OperationSource, statelessSource, uniqueValue } from "./source.ts";
import { compareAndSets, wideTxns } from "./txn.ts";

const usersMax = 4;
const rolesMax = 4;
const keysMax = 10;
/** Longer than for other clients: the first calls wait until a leader is elected, and must not time out. */
const rootTimeoutMs = 8_000;

const userOf = (client: number): string => `u${((client - 1) % usersMax) + 1}`;
const roleOf = (number: number): string => `r${number + 1}`;
const passwords: readonly [string, ...string[]] = ["old", "new"];

/** Larger than the ids in lease.ts and lock.ts. These leases outlast every run. */
const sharedLeases: readonly [string, ...string[]] = ["9000000001", "9000000002"];
const sharedTtlSeconds = 600;
/** A key on a shared lease. No other operation of the workload touches it. */
const ownedKey = (lease: string): string => `owned/${lease}`;

type Range = { readonly key: string; readonly rangeEnd?: string };

/** Ranges that overlap, adjoin, leave gaps, contain one key, or have no end. */
const rangesOfRoles: readonly [Range, ...Range[]] = [
  { key: "k00", rangeEnd: "k04" },
  { key: "k02", rangeEnd: "k06" },
  { key: "k06", rangeEnd: "k08" },
  { key: "k", rangeEnd: "l" },
  { key: "k05" },
  { key: "k09", rangeEnd: "\0" },
  { key: "lease/", rangeEnd: "lease0" },
  { key: "owned/", rangeEnd: "owned0" },
  { key: "k07", rangeEnd: "\0" },
];
const rights = ["read", "write", "readWrite", "readWrite"] as const;

const grantOf = (random: Random, role: string): AuthOperation => ({
  op: "auth",
  change: "grantRange",
  role,
  right: oneOf(random, rights),
  ...oneOf(random, rangesOfRoles),
});

/** Operations that run one after another before authentication is enabled. */
function setupOperations(random: Random): PlannedOperation[] {
  const operations: PlannedOperation[] = [
    { op: "auth", change: "addUser", user: "root", password: "root" },
    { op: "auth", change: "addRole", role: "root" },
    { op: "auth", change: "grantRole", user: "root", role: "root" },
  ];
  for (let number = 0; number < rolesMax; number++) {
    const role = roleOf(number);
    operations.push({ op: "auth", change: "addRole", role });
    for (let grant = 0; grant < 3; grant++) operations.push(grantOf(random, role));
  }
  for (let client = 1; client <= usersMax; client++) {
    const user = userOf(client);
    operations.push({ op: "auth", change: "addUser", user, password: passwords[0] });
    operations.push({ op: "auth", change: "grantRole", user, role: roleOf(client - 1) });
    operations.push({ op: "auth", change: "grantRole", user, role: roleOf(client % rolesMax) });
  }
  for (const lease of sharedLeases) {
    operations.push({ op: "leaseGrant", lease, ttlSeconds: sharedTtlSeconds });
    operations.push({ op: "put", key: ownedKey(lease), value: `of ${lease}`, lease });
  }
  return [...operations, { op: "auth", change: "enable" }];
}

/** Returns a later change by root. */
function changeOf(random: Random): AuthOperation {
  const user = userOf(1 + random.below(usersMax));
  const role = roleOf(random.below(rolesMax));
  const choice = random.below(100);
  if (choice < 30) return grantOf(random, role);
  if (choice < 48) return { op: "auth", change: "revokeRange", role, ...oneOf(random, rangesOfRoles) };
  if (choice < 66) return { op: "auth", change: "grantRole", user, role };
  if (choice < 78) return { op: "auth", change: "revokeRole", user, role };
  if (choice < 97) return { op: "auth", change: "changePassword", user, password: oneOf(random, passwords) };
  return { op: "auth", change: "enable" };
}

/** Root also writes keys, because the users may end without any right to write, and progress must be measurable. */
function rootClient(
  context: GenerationContext,
  { client, firstCall, changeMs }: { client: number; firstCall: number; changeMs: number },
): PlannedClient {
  const random = context.random.fork("root");
  const setup = setupOperations(random.fork("beginning"));
  const calls: PlannedCall[] = setup.map((operation, position) => ({ id: firstCall + position, atMs: 1, operation }));
  const keys = keyNames(keysMax);
  for (let atMs = changeMs; atMs < context.callsUntilMs; atMs += between(random, { min: 1, max: 2 * changeMs })) {
    const id = firstCall + calls.length;
    const put = { op: "put", key: oneOf(random, keys), value: uniqueValue({ callId: id, random }) } as const;
    const compact = { op: "compact", revisionBack: between(random, { min: 0, max: 200 }) } as const;
    const own = withProbability(random, 20) ? compact : put;
    const operation = withProbability(random, 35) ? own : changeOf(random);
    const inShortRun = atMs < context.safetyMs ? withinShortHistory(operation) : put;
    calls.push({ id, atMs, operation: context.isShort === true ? inShortRun : operation });
  }
  return { client, home: 0, timeoutMs: rootTimeoutMs, failover: true, user: "root", calls };
}

/** The user sends its current or its other password. After a successful login it authenticates with the token. */
const logins = (weight: number): OperationSource =>
  statelessSource("logins", weight, ({ random }, { client }) => ({
    op: "login",
    user: userOf(client),
    password: oneOf(random, passwords),
  }));

/** Puts on a lease that holds a key of another user. */
const leasedPuts = (weight: number): OperationSource =>
  statelessSource("leasedPuts", weight, (call, { keys }) => ({
    op: "put",
    key: oneOf(call.random, keys),
    value: uniqueValue(call),
    lease: oneOf(call.random, sharedLeases),
  }));

const txns = [compareAndSets(8), wideTxns(3)];
const sources: readonly OperationSource[] = [
  puts(24),
  gets(18),
  ...txns,
  ranges(10),
  serializableGets(4),
  deletes(5),
  rangeDeletes(1),
  leases({ weight: 4, ttlSeconds: { min: 2, max: 8 } }),
  leasedPuts(4),
  logins(10),
];

/** Four users, root, and watchers at each member. `changeMs` is the mean time between two operations of root. */
export const usersAndRights =
  ({ operationsPerSecond = 80, changeMs = 700, hasTxns = true, hasAnyRequests = false } = {}): Workload =>
  (context) => {
    const { clients, watches } = mix({
      clients: usersMax,
      // A refused call is cheap, so the users may exceed the pace a little.
      operationsPerSecond: Math.min(operationsPerSecond, Math.ceil((1_200 * context.pace.callsMax) / context.safetyMs)),
      keys: keysMax,
      watchers: 2,
      // Without logins, because each change of rights ends a signed token, and most requests would then be refused for that.
      sources: hasAnyRequests
        ? [anyRequests(10, context.random.fork("options")), leasedPuts(1)]
        : sources.filter((source) => hasTxns || !txns.includes(source)),
      swarm: true,
    })(context);
    const numbers = [...clients, ...watches].map(({ client }) => client);
    const ids = clients.flatMap(({ calls }) => calls.map(({ id }) => id));
    const root = rootClient(context, {
      client: Math.max(...numbers) + 1,
      firstCall: Math.max(0, ...ids) + 1,
      changeMs,
    });
    return {
      // Half of the users never change their member. Each member stores tokens by itself and might keep one too long.
      clients: [
        ...clients.map((client) => ({ ...client, user: userOf(client.client), failover: client.client % 2 === 0 })),
        root,
      ],
      // Watches belong to root, because the checks need all events.
      watches: watches.map((watch) => ({ ...watch, user: "root" })),
    };
  };
