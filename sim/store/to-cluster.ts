/*
 * Converts a plan of the store scope into a short plan for a cluster of three, so that a report can show what clients
 * observe. Calls, watches and faults keep their order. Steps that a cluster plan cannot express are left out.
 */

import { allKeys } from "../../scenarios/model/kv.ts";
import { standardChecks } from "../../scenarios/plan/checks.ts";
import type { Fault, PlannedFault } from "../../scenarios/plan/faults.ts";
import {
  type Plan,
  type PlannedCall,
  type PlannedClient,
  type PlannedOperation,
  type PlannedWatch,
  planFormat,
  planVersion,
} from "../../scenarios/plan/plan.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { txnOfFill } from "./calls.ts";
import { isEmptyRange } from "./model/users.ts";
import type { Caller, CallStep, MemberName, Settings, StepOperation, StoreSetup, StoreStep } from "./plan.ts";
import { memberNames } from "./plan.ts";
import { baseSettings } from "./world.ts";

const names = ["n1", "n2", "n3"] as const;
/** Enough for an election and for the catch-up of a member. */
const recoveryMs = 3_000;

/** @param revisions for each step, the revision of its member before it */
export function toCluster(
  { setup, steps, seed }: StepPlan<StoreSetup, StoreStep>,
  revisions: readonly number[],
  attempt: number,
): Plan {
  // Every third attempt lets the calls overlap.
  const timeline = new Timeline(steps, attempt % 3 === 2 ? 1 : 40);
  for (const [position, step] of steps.entries()) timeline.add(step, revisions[position] ?? 1);
  timeline.observe({ afterRestart: attempt % 3 === 1 });
  // A short log makes restarted members depend on their backend, and members that are behind on a snapshot.
  const shortLog = { snapshotEntries: 1, snapshotCatchUpEntries: 0 };
  const settings = [setup.n1, setup.n2 ?? setup.n1, setup.n1];
  return {
    format: planFormat,
    version: planVersion,
    scenario: "store-scope",
    seed: seed + attempt,
    members: names.map((name, position) => ({
      name,
      config: { ...baseSettings, ...shortLog, ...withoutThrottles(settings[position] ?? {}) },
      clockOffsetMs: 0,
      clockDriftPpm: 0,
    })),
    link: { minDelayMs: 1, maxDelayMs: 2, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    syncMs: { min: 1, max: 2 },
    faults: timeline.faults,
    clients: [...timeline.clients.values()],
    watches: timeline.watches,
    phases: { safetyMs: timeline.safetyMs, progressBoundMs: 20_000, settleMs: 4_000 },
    checks: [...standardChecks, "rights"],
  };
}

/** With these limits, writes, watches or leases are refused or late by design, which the checks would report. */
const throttles: readonly string[] = [
  "quotaBytes",
  "txnOperationsMax",
  "watchesMax",
  "watchesPerStreamMax",
  "watchersPerCatchUpMax",
  "watchBytesPerCatchUpMax",
  "watchVainReadsPerCatchUpMax",
  "leaseRevokesPerCheckMax",
  "leaseCheckpointsPerCheckMax",
] satisfies (keyof Settings)[];

const withoutThrottles = (settings: Settings): Settings =>
  Object.fromEntries(Object.entries(settings).filter(([field]) => !throttles.includes(field)));

class Timeline {
  readonly faults: PlannedFault[] = [];
  /** One for each member and credential. */
  readonly clients = new Map<string, PlannedClient & { readonly calls: PlannedCall[] }>();
  readonly watches: PlannedWatch[] = [];
  safetyMs = 0;
  readonly #steps: readonly StoreStep[];
  readonly #gapMs: number;
  /** By lease. */
  readonly #ttlSeconds = new Map<string, number>();
  #nowMs = recoveryMs;
  #lastNumber = 0;
  #compactRevision = 1;
  #isolated: MemberName | undefined;

  constructor(steps: readonly StoreStep[], gapMs: number) {
    this.#steps = steps;
    this.#gapMs = gapMs;
    this.#fault({ fault: "transferLeader", target: "n1" }, 300);
  }

  add(step: StoreStep, revision: number): void {
    switch (step.step) {
      case "call":
        this.#addCall(step, revision);
        break;
      case "watch":
        if (step.key !== "" && !isEmptyRange(step)) this.#addWatch(step, revision);
        break;
      case "tick":
        this.#nowMs += step.ms;
        break;
      case "lead":
        this.#fault({ fault: "transferLeader", target: "n3" }, 100);
        this.#fault({ fault: "transferLeader", target: step.member }, 100);
        break;
      case "crash":
      case "damagedEntry":
        this.#restart(step.member);
        break;
      case "restore":
        this.#restartAll();
        break;
      case "pace":
        if (step.pace === "cutOff") this.#isolate(step.member);
        else if (step.member === this.#isolated) this.#heal();
        break;
      case "snapshot":
        this.#heal();
        break;
      default:
      // All other steps have no counterpart, or they change the options of a watch.
    }
  }

  /** Reads the keys, their history and the leases, because a wrong state alone breaks no check of a history. */
  observe({ afterRestart }: { readonly afterRestart: boolean }): void {
    this.#nowMs += 500;
    this.#heal();
    if (afterRestart) this.#restartAll();

    const root = { user: "root" };
    for (const name of names) this.#call(name, root, { op: "range", ...allKeys });
    // A watch from the compact revision receives all the history that a member still has.
    for (const member of memberNames)
      this.#addWatch({ step: "watch", member, stream: 0, ...allKeys, revisionBack: 0 }, this.#compactRevision);
    for (const lease of this.#ttlSeconds.keys()) this.#call("n3", root, { op: "leaseTimeToLive", lease, keys: true });
    this.#nowMs += 1_000 * Math.min(30, Math.max(0, ...this.#ttlSeconds.values()));
    this.safetyMs = this.#nowMs + 100;
    // The check of progress needs a write after the faults.
    for (let writes = 0; writes < 10; writes++) {
      this.#nowMs += 1_000;
      this.#call("n3", root, { op: "put", key: "progress", value: `${writes}` });
    }
  }

  #addCall(step: CallStep, revision: number): void {
    const operation = plannedOf(step.operation, revision);
    if (operation === undefined) return;
    if (operation.op === "leaseGrant") {
      // The checks assume that each lease id is granted once.
      if (this.#ttlSeconds.has(operation.lease)) return;
      this.#ttlSeconds.set(operation.lease, operation.ttlSeconds);
    }
    if (operation.op === "login") {
      // A token belongs to one client, and each client uses one member.
      for (const name of names) this.#call(name, { user: operation.user, token: "simple" }, operation);
      return;
    }
    if (operation.op === "compact")
      this.#compactRevision = Math.max(this.#compactRevision, revision - operation.revisionBack);
    const member = step.member === this.#isolated ? "n3" : step.member;
    // A client counts revisions back from the newest one that it has seen.
    if (operation.op === "txn" || "revisionBack" in operation) this.#call(member, step, { op: "range", ...allKeys });
    this.#call(member, step, operation);
  }

  #call(member: (typeof names)[number], { user, token }: Caller, operation: PlannedOperation): void {
    const key = JSON.stringify([member, user, token !== undefined]);
    const client = this.clients.get(key) ?? {
      client: ++this.#lastNumber,
      home: names.indexOf(member),
      timeoutMs: 5_000,
      failover: false,
      ...(user === undefined ? {} : { user }),
      calls: [],
    };
    this.clients.set(key, client);
    client.calls.push({ id: ++this.#lastNumber, atMs: this.#nowMs, operation });
    this.#nowMs += "password" in operation ? 150 : this.#gapMs;
  }

  #addWatch(watch: Extract<StoreStep, { step: "watch" }>, revision: number): void {
    const { member, stream, key, rangeEnd, revisionBack } = watch;
    const streamHas = (kind: StoreStep["step"]): boolean =>
      this.#steps.some(
        (step) => step.step === kind && "stream" in step && step.member === member && step.stream === stream,
      );
    this.watches.push({
      client: ++this.#lastNumber,
      home: names.indexOf(member),
      atMs: this.#nowMs,
      key,
      ...(rangeEnd === undefined ? {} : { rangeEnd }),
      ...(revisionBack === undefined ? {} : { startRevision: Math.max(1, revision - revisionBack) }),
      prevKv: watch.prevKv === true,
      noPut: watch.noPut === true,
      noDelete: watch.noDelete === true,
      progressNotify: watch.progressNotify === true,
      progressRequestMs: 0,
      slowByMs: streamHas("stall") ? 200 : 0,
      ...(streamHas("progress") ? { asksAtOnce: true } : {}),
      // The checks expect that every watch is accepted.
      user: "root",
    });
    this.#nowMs += 5;
  }

  /** Isolates one member at a time, so that the others can commit. */
  #isolate(member: MemberName): void {
    this.#heal();
    this.#fault({ fault: "transferLeader", target: "n3" }, 100);
    this.#fault({ fault: "isolate", target: member }, 1);
    this.#isolated = member;
  }

  #heal(): void {
    if (this.#isolated !== undefined) this.#fault({ fault: "healNetwork" }, 1_000);
    this.#isolated = undefined;
  }

  #restart(member: MemberName): void {
    this.#heal();
    this.#fault({ fault: "kill", target: member, powerLoss: true }, 10);
    this.#fault({ fault: "restart", target: member }, recoveryMs);
  }

  #restartAll(): void {
    this.#heal();
    this.#fault({ fault: "killAll", powerLoss: false }, 10);
    this.#fault({ fault: "restart", target: "all" }, recoveryMs);
  }

  #fault(fault: Fault, waitMs: number): void {
    this.faults.push({ atMs: this.#nowMs, fault });
    this.#nowMs += waitMs;
  }
}

function plannedOf(operation: StepOperation, revision: number): PlannedOperation | undefined {
  switch (operation.op) {
    case "fill":
      return txnOfFill(operation);
    case "filteredRange":
      return operation.range;
    case "compact":
      if ("revisionBack" in operation) return operation;
      return operation.revision > revision ? undefined : { op: "compact", revisionBack: revision - operation.revision };
    case "auth":
      if ("password" in operation || "key" in operation) return operation;
      if (operation.change === "grantRole" || operation.change === "revokeRole") {
        // The checks assume that root keeps its role.
        return operation.change === "revokeRole" && operation.user === "root" ? undefined : operation;
      }
      return operation.change === "enable" || operation.change === "addRole" ? operation : undefined;
    case "range":
    case "put":
    case "deleteRange":
    case "txn":
    case "hashKv":
    case "leaseGrant":
    case "leaseRevoke":
    case "leaseKeepAlive":
    case "leaseTimeToLive":
    case "login":
    case "look":
      return operation;
    default:
      // The clients of a cluster plan cannot send the other operations.
      return undefined;
  }
}
