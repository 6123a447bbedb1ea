/*
 * The nodes of a store file as a run sees them, in every world. It answers the run's questions with the file's functions.
 */

import { assert, type Random } from "../../../core/index.ts";
import { remedyOfRecovery } from "../../check/remedies.ts";
import type { Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import type { Baseline, Plan, PlannedOperation } from "../../plan/plan.ts";
import type { AuditedServer } from "../../run/audited.ts";
import { exitsPart } from "../../run/checks/crashes.ts";
import type { Lack } from "../../run/checks/row.ts";
import { checkNamed } from "../../run/checks/table.ts";
import type { MemberClient } from "../../run/clients/member-client.ts";
import { type AllowedErrors, doubtOfError } from "../../run/excuses/allowed-errors.ts";
import type { Machines, Operations } from "../../run/faults/machines.ts";
import type { Server } from "../../run/server.ts";
import { callMsOf, type FinalReads } from "../../run/session/final.ts";
import { all, ready, sleep, type Work } from "../../run/work.ts";
import type { Untested } from "../../verdict/untested.ts";
import { exceptionsOf, excepts, survives } from "./contract.ts";
import { dataGapsOf } from "./data-limits.ts";
import { positionsByGroup, probeKey, probeReadOf, probesOf, type StoreFacts, takesCalls } from "./facts.ts";
import { StoreWriter, type WriterWorld } from "./final-writer.ts";
import { progressWritesOf } from "./fit-load.ts";
import { progressMsOf, remedyFor } from "./limits.ts";
import { storeOperations } from "./operations.ts";
import { measureStart, type NotReady, untilReady, type Wait } from "./readiness.ts";
import { failoverMsOf } from "./search/store-scenario.ts";
import type { StoreCall } from "./store-calls.ts";
import { storeClient } from "./store-client.ts";
import { editableFileOf } from "./store-name.ts";
import { findStuckCall } from "./stuck-calls.ts";
import { ask, type CallingWorld } from "./timed-call.ts";
import { doubtOfVoters, failoverGaps } from "./trial/baseline.ts";
import { studyData } from "./trial/data-study.ts";
import { isTrial } from "./trial/trial.ts";
import { unprovokedErrors } from "./trial/unprovoked-errors.ts";
import { whyNoFailover } from "./trial/voters.ts";
import { WrongResults } from "./wrong-results.ts";

export interface StoreWorld
  extends CallingWorld,
    Pick<WriterWorld, "hasBaseline">,
    Pick<Wait, "file" | "names" | "nowMs"> {
  readonly random: Random;
  /** Neither down nor paused. */
  isRunning(node: number): boolean;
  /** Returns the store's name for a key of the plan. Absent: the same. */
  readonly keyOf?: (key: string) => string;
  /** The checks for which the world can read the states of the nodes. */
  readonly states?: Partial<Server["states"]>;
}

/** A node that runs answers within a few milliseconds. */
export const answerMs = 300;

const withoutProbe =
  "it needs a write that no other check sees, and the file has none; add write or append, or give the model keys";

const withoutStates = (isStated: boolean, condition = ""): Lack =>
  isStated
    ? { lack: `it needs the states of the nodes, which only faultline sim reads${condition}` }
    : { lack: "the store file does not ask for it", doesNotApply: true };

export class StoreServer implements Server {
  readonly names: readonly string[];
  readonly calledNames: readonly string[];
  readonly groups: readonly string[] | undefined;
  readonly finalReads: FinalReads;
  readonly operations: Operations | undefined;
  readonly progressWrite: (callId: number) => PlannedOperation;
  readonly audited: AuditedServer;
  readonly writer: StoreWriter;
  readonly exceptions: readonly Untested[];
  readonly store: StoreFacts;
  readonly states: NonNullable<Server["states"]>;
  readonly ownCheck: WrongResults;
  readonly allowedErrors: AllowedErrors;
  baseline: Baseline | undefined;
  readonly #world: StoreWorld;
  readonly #clients: readonly MemberClient[];
  readonly #probeKey: string;
  readonly #ofStudy: Untested[] = [];
  /** By node: the last error of a `restore` that has never succeeded. */
  readonly #unrestored = new Map<string, string>();
  #writes = 0;
  #lastLeader: string | undefined;

  constructor(store: StoreFacts, given: StoreWorld) {
    const file = editableFileOf(given.file.name);
    this.ownCheck = new WrongResults(file);
    this.allowedErrors = {
      allows: (message) => store.allowErrors?.some((words) => message.includes(words)) === true,
      lineFor: (words) => `write allowErrors: [${JSON.stringify(words)}] in ${file}`,
    };
    const world = { ...given, call: this.ownCheck.watching(given.call, given.names) };
    const { names, call, keyOf = (key) => key } = world;
    this.store = store;
    this.states = {
      raft: withoutStates(store.promises.includes("raft")),
      invariants: withoutStates(store.invariants !== undefined, ", and only with a core or inProcess"),
      ...world.states,
    };
    this.names = names;
    this.groups = store.groups;
    this.calledNames = names.filter((_, node) => takesCalls(store, node));
    const likelyLeader = (): number => Math.max(0, this.calledNames.indexOf(this.#lastLeader ?? ""));
    this.finalReads = { keyByKey: store, readsAt: store.readsAt, callMs: store.limits?.callMs, likelyLeader };
    this.operations = storeOperations(store, world, (node, error) => this.#unrestored.set(node, error));
    this.writer = new StoreWriter(store, world, (node) => this.#writeAt(node, 1));
    this.progressWrite = progressWritesOf(store, world.random.fork("progress"));
    this.exceptions = [
      ...exceptionsOf(store),
      ...dataGapsOf(store),
      ...(store.withoutFailover ? [failoverGaps[store.withoutFailover]] : []),
    ];
    const hasFailover = !excepts(store, "failover") && !excepts(store, "majority") && !store.withoutFailover;
    this.audited = {
      failoverMs: failoverMsOf(store),
      needsOnlyMajority: store.has.includes("isLeader") && names.length >= 3 && hasFailover,
      writersAmong: (calm) => this.#writersAmong(calm),
      remedyWithout: (away) => remedyWithout(away, store),
      survivesKills: survives(store, "kill"),
      survivesPauses: survives(store, "pause"),
      hasLastingOperations: store.has.includes("restore"),
      writeAt: (node, timeFactor = 1) => this.#writeAt(node, timeFactor),
      whyNoWrite: probesOf(store).rewrites.length === 0 ? withoutProbe : undefined,
      detoursOf: (node) => this.#detoursOf(node),
      *dropClient(targets, { count, forMs }) {
        const drop = { method: "dropClient", args: [targets, { count, forMs }] } as const;
        const result = yield* ask(world, forMs + callMsOf(store.limits), 0, drop);
        return names.find((name) => "value" in result && result.value === name);
      },
      whyNotReady: (node) => this.#whyNotReady(node),
      leader: () => this.#leader(),
      reportsElections: store.isCore,
      leads: (node) => (world.isRunning(node) ? this.leads(node, callMsOf(store.limits)) : ready(undefined)),
    };
    this.#world = world;
    this.#clients = this.calledNames.map((name) => storeClient(call, names.indexOf(name), keyOf));
    this.#probeKey = keyOf(probeKey);
  }

  clientsOf(): readonly MemberClient[] {
    return this.#clients;
  }

  /** Waits until the nodes are set up and ready, and each function has worked. Returns undefined then. */
  untilReady(wait: Pick<Wait, "problem" | "tell" | "pauseMs">): Work<NotReady | undefined> {
    return untilReady({ ...this.#world, ...wait, store: this.store, key: this.#probeKey });
  }

  /** As `untilReady`. The limits that were too short get new values in `baseline`. */
  *measureStart(wait: Pick<Wait, "problem" | "pauseMs">): Work<NotReady | undefined> {
    const measured = yield* measureStart({ ...this.#world, ...wait, store: this.store, key: this.#probeKey });
    if (!("limits" in measured)) return measured;
    if (Object.keys(measured.limits).length > 0) this.baseline = measured.limits;
    return undefined;
  }

  *study(plan: Plan, machines: Machines, endChecks: () => void): Work {
    if (!isTrial(plan)) return;
    if (yield* this.#writesAtEachNode()) this.baseline = { ...this.baseline, writesAtEachNode: true };
    const boundMs = progressMsOf(this.store);
    const withoutFailover = yield* whyNoFailover({ ...this.#world, server: this.audited, machines, boundMs });
    if (withoutFailover !== undefined) this.baseline = { ...this.baseline, withoutFailover };
    if (withoutFailover === "nonVoters") this.#ofStudy.push(doubtOfVoters);
    const file = editableFileOf(this.#world.file.name);
    const { learned, doubts } = yield* studyData({
      ...this.#world,
      file,
      store: this.store,
      nodes: this.#called,
      machines,
      endChecks,
    });
    if (Object.keys(learned).length > 0) this.baseline = { ...this.baseline, ...learned };
    this.#ofStudy.push(...doubts);
  }

  doubtsAfter(history: readonly HistoryEvent[]): readonly Untested[] {
    // A node that was damaged or has ended for good may refuse all calls.
    const isBroken = (node: string): boolean =>
      !this.#world.isRunning(this.names.indexOf(node)) ||
      history.some((it) => it.type === "fault" && it.fault === "damageDisk" && it.members.includes(node));
    const ofRestore = [...this.#unrestored].flatMap(([node, error]) =>
      isBroken(node) ? [] : doubtOfError("restore", error, `it never succeeds at ${node} after all faults have ended`),
    );
    const ofCalls = unprovokedErrors(history, this.names.length, (message) => this.ownCheck.hasNoted(message));
    return [...this.#ofStudy, ...this.ownCheck.doubts(history), ...ofCalls, ...ofRestore];
  }

  /** It asks repeatedly, because the checks of the run have reset the connections in the pools of the clients. */
  *#writesAtEachNode(): Work<boolean> {
    const { nowMs, later } = this.#world;
    if (this.calledNames.length < 2 || this.audited.whyNoWrite !== undefined) return false;
    for (const name of this.calledNames) {
      const untilMs = nowMs() + 1_000;
      while ((yield* this.#writeAt(this.names.indexOf(name), 1)) !== undefined) {
        if (nowMs() >= untilMs) return false;
        yield* sleep(later, 50);
      }
    }
    return true;
  }

  /** If only the leader answers reads, the other nodes must answer something else. */
  *allServe(timeoutMs = answerMs): Work<boolean> {
    const nodes = this.#running;
    const readsAt = (some: readonly number[]) => all(some.map((node) => this.serves(node, timeoutMs)));
    if (this.store.readsAt !== "leader") return !(yield* readsAt(nodes)).includes(false);
    const method = this.store.has.includes("isLeader") ? "isLeader" : "connect";
    const others = all(nodes.map((node) => ask(this.#world, timeoutMs, node, { method, args: [] })));
    const [served, answers] = yield* all([readsAt(this.#called), others]);
    return (served.length === 0 || served.includes(true)) && answers.every((answer) => "value" in answer);
  }

  *serves(node: number, timeoutMs: number): Work<boolean> {
    const read = takesCalls(this.store, node) ? probeReadOf(this.store, this.#probeKey) : undefined;
    return "value" in (yield* ask(this.#world, timeoutMs, node, read ?? { method: "connect", args: [] }));
  }

  /** Whether the node believes that it leads. Undefined if it does not answer. */
  *leads(node: number, timeoutMs: number): Work<boolean | undefined> {
    if (!this.store.has.includes("isLeader"))
      return (yield* this.serves(node, timeoutMs)) ? this.names.length === 1 : undefined;
    const result = yield* ask(this.#world, timeoutMs, node, { method: "isLeader", args: [] });
    if (!("value" in result)) return undefined;
    if (result.value === true) this.#lastLeader = this.names[node];
    return result.value === true;
  }

  /** Returns a function of the file that fails in the run's evaluation of it, and works in a `fresh` one. */
  stuckCall(fresh: Work<StoreCall>): Work<string | undefined> {
    return findStuckCall({ ...this.#world, store: this.store, nodes: this.#called, key: this.#probeKey, fresh });
  }

  advised(check: string, violation: Violation, history: readonly HistoryEvent[]): Violation {
    const file = editableFileOf(this.#world.file.name);
    const limitRemedy = remedyFor(violation, history, { store: this.store, file });
    const hasDelete = history.some(
      (it) => it.type === "call" && it.operation.op === "deleteRange" && violation.calls.includes(it.id),
    );
    // A deleted key that returns is a typical bug of replicas that merge, so no advice hides it.
    const isRepeated = violation.calls.length > 0 && history.some(repeatsRequest);
    const [name, legalIf] = isRepeated
      ? ["repeatedRequest", "your clients never send a request twice"]
      : hasDelete && !["progress", "final-writes", "convergence"].includes(check)
        ? ["deletes", "remove promises less than a write"]
        : violation.hasGivenUp
          ? [exitsPart, "the node exits on purpose and expects a supervisor"]
          : [check, checkNamed(check)?.legalIf];
    const isBeyondException = this.exceptions.some(
      (it) => it.name === check || (it.name === exitsPart && check === "members-stay-up"),
    );
    const ofFile =
      isBeyondException && violation.endedAtMs !== undefined
        ? `the field except in ${this.#world.file.name} does not cover this end; it never allows a runtime error, or exits that go on after the faults`
        : (violation.remedy ?? (legalIf && `if ${legalIf}, write except: { "${name}": "the reason" } in ${file}`));
    const remedy = remedyOfRecovery(violation, history) ?? ofFile;
    return { ...violation, ...(limitRemedy && { limitRemedy }), ...(remedy && { remedy }) };
  }

  #writersAmong(calm: readonly string[]): readonly string[] {
    const hasEnough = (group: readonly number[]): boolean => {
      const { length } = group.filter((node) => calm.includes(this.names[node] ?? ""));
      return this.audited.needsOnlyMajority ? 2 * length > group.length : length === group.length;
    };
    return positionsByGroup(this.store).every(hasEnough) ? calm.filter((it) => this.calledNames.includes(it)) : [];
  }

  *#writeAt(node: number, timeFactor: number): Work<string | undefined> {
    const result = yield* ask(this.#world, timeFactor * callMsOf(this.store.limits), node, this.#nextWrite());
    return "error" in result ? result.error.message : undefined;
  }

  *#detoursOf(node: number): Work<readonly string[]> {
    const [key, limitMs] = [`${probeKey}route`, callMsOf(this.store.limits)];
    const result = yield* ask(this.#world, 2 * limitMs, node, {
      method: "detours",
      args: [this.#nextWrite(key), { key, limitMs }],
    });
    return "value" in result && Array.isArray(result.value) ? result.value : [];
  }

  #nextWrite(name = probeKey) {
    const [{ has }, { keyOf = (key: string) => key }, mark] = [this.store, this.#world, `a${++this.#writes}`];
    // A compare-and-set certainly writes only if its key is new.
    const key = keyOf(has.includes("compareAndSet") && !has.includes("write") ? name + mark : name);
    const [write] = probesOf(this.store, key, mark).rewrites;
    assert(write !== undefined, "no check writes at a store that has no probe");
    return write;
  }

  *#whyNotReady(node: number): Work<string | undefined> {
    const method = this.store.has.includes("isReady") ? "isReady" : "connect";
    const result = yield* ask(this.#world, callMsOf(this.store.limits), node, { method, args: [] });
    if ("error" in result) return result.error.message;
    return result.value === false ? "isReady returns false" : undefined;
  }

  *#leader(): Work<number | undefined> {
    const nodes = this.store.has.includes("isLeader") ? this.#running : [];
    return nodes[(yield* all(nodes.map((node) => this.leads(node, answerMs)))).indexOf(true)];
  }

  /** The running nodes that get the calls of the workloads. */
  get #called(): readonly number[] {
    return this.#running.filter((node) => takesCalls(this.store, node));
  }

  get #running(): readonly number[] {
    return [...this.names.keys()].filter((node) => this.#world.isRunning(node));
  }
}

/** Only a fault of a single message counts, as in a shrunk run. */
const repeatsRequest = (event: HistoryEvent): boolean =>
  event.type === "fault" &&
  event.fault === "repeatMessage" &&
  event.result === "done" &&
  event.detail.startsWith("the request");

/** The exception comes last, because it switches most of the check off. */
function remedyWithout(away: readonly string[], { operations, has }: StoreFacts): string {
  const mayLackRestore = operations !== undefined && !has.includes("restore");
  const remedies = [
    "put nodes that do not vote into a group of their own",
    "add isReady if a node votes only later",
    ...(mayLackRestore ? ["add restore for an operation that removes a node"] : []),
    `or name failover in except if the store cannot work without ${away.join(" and ")}`,
  ];
  return `if the server is correct, change the file: ${remedies.join(", ")}`;
}
