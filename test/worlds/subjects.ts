/*
 * The subjects with which the harness is tested as a whole. No broken one may hold, and no correct one may be violated.
 * A new target or check joins these tests by one row.
 */
import type { Store } from "../../scenarios/targets/store/store.ts";
import type { Replacement } from "../planted/command/code-change.ts";
import type { Flaw, functionsOf } from "./flawed-store.ts";

/** A store file for flawed-store.ts. */
export interface StoreSubject extends Pick<Store, "except"> {
  readonly kind: "store";
  readonly flaws?: readonly Flaw[];
  /** Default: all. */
  readonly promises?: Store["promises"];
  readonly calls?: readonly (keyof ReturnType<typeof functionsOf>)[];
}

export type Subject =
  | StoreSubject
  /** A scenario file with these fields, on Faultline's core in a checkout with these changes. */
  | { readonly kind: "core"; readonly scenario?: string; readonly changes?: readonly Replacement[] }
  /** A checkout of etcd in the simulator. The paths begin in its module `server`. */
  | { readonly kind: "etcd"; readonly changes: readonly Replacement[] }
  /**
   * The Go server of ../sim/targets/store/tiny-store, with this value of its setting `server`. With the fields of a scenario, a
   * drill can judge it too.
   */
  | { readonly kind: "guest"; readonly server: string; readonly scenario?: string }
  /** The arguments of `faultline run`, in a folder with the programs of ../chaos/targets/client/programs.ts. */
  | { readonly kind: "program"; readonly options: readonly string[]; readonly command: readonly string[] };

export type Row = Subject & { readonly name: string };

/** `shows` matches the reason that the reports give, so that no row passes by a mistake in its set-up. */
export type BrokenRow = Row & { readonly shows: RegExp };

const node = process.execPath;
const onlyWrites = { promises: ["linearizable-writes"], calls: ["read", "write"] } as const;
const log = { promises: ["durable", "total-order"], calls: ["append", "readAll"] } as const;
const database = { promises: ["durable", "strict-serializable"], calls: ["transact"] } as const;
const counter = { promises: [], calls: ["model"] } as const;
const membership = { promises: [], calls: ["afterHealing"] } as const;
const put = "workload: workload({ operations: { put: 1, get: 1 } })";
const paused = 'faults: [at(500).pause("n1"), at(600).resume("n1")]';
const shutDown = 'faults: [at(500).shutDown("n1", { withinMs: 5000 }), at(600).restart("n1")]';
const failedSync = 'faults: [at(500).failSync("n1", { persistent: false })]';
const noFaults = ["--members", "1", "--faults", "none"];
const service = [
  ...["--server", "--members", "1", "--faults", "partitions", "--faults-s", "1", "--recover-s", "1", "--jobs", "1"],
  // A calm run of one second could end before the key is written.
  ...["--ready", "grep -q registered {dir}/instance-1.out"],
];

export const brokenRows: readonly BrokenRow[] = [
  { kind: "store", name: "keeps nothing on its disk", flaws: ["keepsNoLog"], shows: /lost|no member wrote/ },
  { kind: "store", name: "never syncs", flaws: ["neverSyncs"], shows: /lost/ },
  {
    kind: "store",
    name: "never syncs a log that lies outside its directory",
    flaws: ["neverSyncs", "logIsElsewhere"],
    shows: /no member wrote to its directory/,
  },
  { kind: "store", name: "acknowledges writes and drops them", flaws: ["dropsWrites"], shows: /lost/ },
  { kind: "store", name: "refuses writes after a restart", flaws: ["refusesWrites"], shows: /no-progress|no progress/ },
  {
    kind: "store",
    name: "invents values, and promises no linearizable reads",
    flaws: ["inventsValues"],
    promises: ["linearizable-writes"],
    shows: /no earlier call can have written/,
  },
  {
    kind: "store",
    name: "ignores the expected value of a compare-and-set",
    flaws: ["ignoresExpectedValue"],
    shows: /no order of the operations/,
  },
  { kind: "store", name: "has a write that does nothing", flaws: ["clientNeverWrites"], ...onlyWrites, shows: /read/ },
  { kind: "store", name: "has a read that finds nothing", flaws: ["clientNeverReads"], ...onlyWrites, shows: /read/ },
  { kind: "store", name: "answers from its client's cache", flaws: ["clientCaches"], shows: /no member (?:ran|wrote)/ },
  {
    kind: "store",
    name: "promises an order that none of its calls can show",
    promises: ["linearizable-writes"],
    calls: ["write"],
    shows: /compare-?and-?set/i,
  },
  { kind: "store", name: "is a log that drops its items", flaws: ["dropsWrites"], ...log, shows: /lost/ },
  { kind: "store", name: "is a log that invents items", flaws: ["inventsValues"], ...log, shows: /invented-item/ },
  {
    kind: "store",
    name: "is a log that prepends items",
    flaws: ["prependsItems"],
    ...log,
    shows: /order|before|diverged-lists/,
  },
  {
    kind: "store",
    name: "is a database with old snapshots",
    flaws: ["readsOldSnapshots"],
    ...database,
    shows: /skew|lost-update/,
  },
  {
    kind: "store",
    name: "is a counter that drops adds",
    flaws: ["dropsWrites"],
    ...counter,
    shows: /no order of the calls/,
  },
  {
    kind: "store",
    name: "is a membership list that a restart empties",
    flaws: ["forgetsMembers"],
    ...membership,
    shows: /is false at n1/,
  },
  {
    kind: "core",
    name: "counts the keys of a range twice",
    changes: [
      {
        path: "core/mvcc/range.ts",
        find: "count: number): RangeAnswer {",
        replacement: "count: number): RangeAnswer { count *= 2;",
      },
    ],
    shows: /wrong-answer/,
  },
  {
    kind: "core",
    name: "sends no event of a put",
    changes: [
      {
        path: "core/watch/watcher.ts",
        find: "this.wantsPuts = !request.noPut;",
        replacement: "this.wantsPuts = false;",
      },
    ],
    shows: /watch-/,
  },
  {
    kind: "core",
    name: "is asked for the check of leases, and grants none",
    scenario: `${put}, checks: ["linearizable", "leases"]`,
    shows: /no lease was granted/,
  },
  {
    kind: "core",
    name: "has only a fault that finds no leader",
    scenario: 'faults: [at(0).kill("leader")]',
    shows: /the only fault of the plan was skipped/,
  },
  {
    kind: "core",
    name: "is a sole member, and is cut off from the others",
    scenario: 'cluster: { voters: 1 }, faults: [at(500).isolate("n1"), at(1000).healNetwork()]',
    shows: /a sole member has no links/,
  },
  {
    kind: "core",
    name: "has only a pause without a duration",
    scenario: 'faults: [at(500).pause("n1"), at(500).resume("n1")]',
    shows: /it ended as soon as it began/,
  },
  { kind: "core", name: "has only repairs", scenario: "faults: [at(500).healNetwork()]", shows: /only repairs/ },
  {
    kind: "etcd",
    name: "acknowledges each put with the next revision",
    changes: [
      {
        path: "etcdserver/api/v3rpc/key.go",
        find: "resp, err := s.kv.Put(ctx, r)",
        replacement: "resp, err := s.kv.Put(ctx, r)\n\tif err == nil {\n\t\tresp.Header.Revision++\n\t}",
      },
    ],
    shows: /linearizable/,
  },
  { kind: "guest", name: "leaks goroutines", server: "goroutine-leak", shows: /goroutines from main\.hold/ },
  { kind: "guest", name: "leaks open files", server: "file-leak", shows: /descriptors of \/data\/config/ },
  {
    kind: "guest",
    name: "is asked for the check of locks",
    server: "correct",
    scenario: 'faults: [at(500).kill("n1"), at(600).restart("n1")], checks: ["locks"]',
    shows: /the check locks was not tested/,
  },
  { kind: "guest", name: "crashes at SIGTERM", server: "nil-at-sigterm", scenario: shutDown, shows: /nil pointer/ },
  {
    kind: "guest",
    name: "crashes when a client leaves",
    server: "nil-at-disconnect",
    scenario: paused,
    shows: /nil pointer/,
  },
  {
    kind: "guest",
    name: "promises an orderly stop, and reports an error",
    server: "error-at-sigterm,stopMs=15000",
    scenario: shutDown,
    shows: /failed after SIGTERM/,
  },
  {
    kind: "guest",
    name: "stops too late after a disk error",
    server: "drains",
    scenario: failedSync,
    shows: /raise limits\.stopMs/,
  },
  {
    kind: "program",
    name: "never calls the store",
    options: noFaults,
    command: ["true"],
    shows: /no call|without a call/,
  },
  {
    kind: "program",
    name: "loses an update",
    options: [...noFaults, "--instances", "2", "--then", `'${node}' expect-two.mjs`],
    command: [node, "lose.mjs", "{dir}", "{instance}"],
    shows: /the counter is 1/,
  },
  {
    kind: "program",
    name: "forgets its registration",
    options: [...service, "--checks", "leased-key-lost"],
    command: [node, "register.mjs"],
    shows: /leased-key-lost: instance 1 lost/,
  },
  {
    kind: "program",
    name: "is asked for a rule about watches, and has none",
    options: [...noFaults, "--checks", "watch-skips-changes"],
    command: [node, "once.mjs"],
    shows: /watch-skips-changes/,
  },
];

export const correctRows: readonly Row[] = [
  { kind: "store", name: "keeps all its promises" },
  { kind: "store", name: "is a log", ...log },
  { kind: "store", name: "is a database", ...database },
  { kind: "store", name: "is a counter", ...counter },
  { kind: "store", name: "is a membership list", ...membership },
  { kind: "store", name: "is a set without an order", ...log, flaws: ["prependsItems"], promises: ["durable"] },
  { kind: "store", name: "writes only by compare-and-set", calls: ["read", "compareAndSet"] },
  { kind: "store", name: "has no read", promises: ["linearizable-writes"], calls: ["write", "compareAndSet"] },
  {
    kind: "store",
    name: "has stale reads, and does not promise others",
    flaws: ["readsFirstValues"],
    promises: ["linearizable-writes", "durable"],
  },
  {
    kind: "store",
    name: "is a cache that need not survive a kill",
    flaws: ["keepsNoLog"],
    promises: ["linearizable-writes", "linearizable-reads"],
    except: { kill: "a reason", slowDisk: "a reason", failingDisk: "a reason" },
  },
  {
    kind: "store",
    name: "never syncs, and need not survive a power loss",
    flaws: ["neverSyncs"],
    except: { powerLoss: "a reason" },
  },
  { kind: "store", name: "has a client that waits for the restart", flaws: ["clientWaitsForRestart"] },
  { kind: "core", name: "is a sole member without faults", scenario: `${put}, cluster: { voters: 1 }, faults: []` },
  {
    kind: "core",
    name: "is asked for the check of leases, and grants some",
    scenario: 'workload: workload({ operations: { put: 1, lease: 1 } }), checks: ["leases"]',
  },
  { kind: "guest", name: "keeps a goroutine and a file for five hours after each call", server: "timers" },
  { kind: "guest", name: "starts a worker for each call, until its pool is full", server: "pool" },
  { kind: "guest", name: "reports its closed listener at SIGTERM", server: "error-at-sigterm", scenario: shutDown },
  {
    kind: "guest",
    name: "stops within its own limit after a disk error",
    server: "drains,stopMs=15000",
    scenario: failedSync,
  },
  { kind: "program", name: "makes a single call", options: noFaults, command: [node, "once.mjs"] },
];
