/*
 * What the instances of a program do, as its history shows it: their calls, leases, locks and watches. It reads the
 * history while it grows. The rules judge this state, and aimed faults choose their targets from it.
 */
import type {
  CallEvent,
  FaultEvent,
  HistoryEvent,
  ReturnEvent,
  RoleEvent,
  WatchOpenEvent,
} from "../../../history/history.ts";
import { Disturbances } from "./disturbances.ts";
import { accessesOf, directoryOf } from "./key-ranges.ts";
import { Leases } from "./leases.ts";
import type { Call, Change, Instance, Watch } from "./records.ts";

/** Returns the process of a client, or the client itself. Undefined: the client is no part of the program under test. */
export type InstanceOf = (client: string) => string | undefined;

/** Most rules and situations are about these. */
export type Use = "leased keys" | "watches";

export class Activity {
  readonly leases = new Leases();
  readonly disturbances = new Disturbances();
  /** Also those that have ended. */
  readonly everyInstance: Instance[] = [];
  readonly calls = new Map<number, Call>();
  readonly changes: Change[] = [];
  readonly faults: FaultEvent[] = [];
  /** Each kind of thing that the program does, such as the second watcher of a directory, with its first time. */
  readonly habits = new Map<string, number>();
  readonly uses = new Set<Use>();
  /** The number of answered compactions. */
  compactions = 0;
  /** The time since which nothing is broken. Undefined before the healing. */
  healedMs: number | undefined;
  readonly #instanceOf: InstanceOf;
  readonly #instances = new Map<string, Instance>();
  readonly #watches = new Map<number, Watch>();
  /** For each habit, the names of the instances that have it. */
  readonly #havingHabit = new Map<string, Set<string>>();
  /** The last term in which each member has led. */
  readonly #terms = new Map<string, number>();
  #position = 0;

  constructor(instanceOf: InstanceOf) {
    this.#instanceOf = instanceOf;
  }

  /** The instances that have made a call since their last start. */
  get instances(): readonly Instance[] {
    return [...this.#instances.values()];
  }

  /** Reads the events that are new, up to that length of the history. */
  read(history: readonly HistoryEvent[], length = history.length): this {
    for (const event of history.slice(this.#position, length)) this.#read(event);
    this.#position = length;
    return this;
  }

  #read(event: HistoryEvent): void {
    if (event.type === "call") this.#called(event);
    else if (event.type === "return") this.#returned(event);
    else if (event.type === "watchOpen") this.#opened(event);
    else if (event.type === "watchReply" || event.type === "watchEnd") this.#onWatch(event);
    else if (event.type === "fault" && event.result === "done") this.#onFault(event);
    else if (event.type === "role" && event.role === "leader") this.#onLeader(event);
    else if (event.type === "role" && event.role !== "follower") this.disturbances.noteMember(event.member, event.atMs);
    else if (event.type === "program" && (event.kind === "killed" || event.kind === "exited")) {
      const instance = this.#instances.get(event.caller);
      if (instance !== undefined) instance.endedMs = event.atMs;
      this.#instances.delete(event.caller);
    }
  }

  #instanceAt({ caller: client, member, atMs }: CallEvent | WatchOpenEvent): Instance | undefined {
    const name = client === undefined ? undefined : this.#instanceOf(client);
    if (client === undefined || name === undefined) return undefined;
    const last = { client, member };
    const instance: Instance = this.#instances.get(name) ?? { name, calls: [], watches: [], last };
    if (!this.#instances.has(name)) this.everyInstance.push(instance);
    this.#instances.set(name, instance);
    instance.last = last;
    this.#noteHabit("calls", instance, atMs);
    return instance;
  }

  #noteHabit(habit: string, { name }: Instance, atMs: number): void {
    const names = this.#havingHabit.get(habit) ?? new Set();
    if (names.has(name)) return;
    this.#havingHabit.set(habit, names.add(name));
    this.habits.set(`${names.size} ${habit}`, atMs);
  }

  #called(event: CallEvent): void {
    const call = { event, instance: this.#instanceAt(event) };
    this.calls.set(event.id, call);
    call.instance?.calls.push(call);
    this.leases.called(call);
  }

  #returned(returned: ReturnEvent): void {
    const call = this.calls.get(returned.id);
    if (call === undefined) return;
    call.returned = returned;
    this.leases.returned(call, returned);
    if (call.event.operation.op === "compact" && returned.outcome !== "unknown") this.compactions += 1;
    if (returned.outcome !== "ok") return;
    for (const access of accessesOf(call.event.operation, returned.answer)) {
      if (access.op === "range") continue;
      const change = { access, revision: returned.revision, call };
      this.changes.push(change);
      this.leases.changed(change);
      if (access.op === "put" && access.lease !== undefined && call.instance !== undefined) {
        this.uses.add("leased keys");
        this.#noteHabit(`leases ${directoryOf(access.key)}`, call.instance, returned.atMs);
      }
    }
  }

  #opened(open: WatchOpenEvent): void {
    const instance = this.#instanceAt(open);
    if (instance === undefined) return;
    const { startRevision = 0 } = open;
    const locks = this.leases.locksOf(instance, open.atMs);
    const watch = { open, instance, locks, isEstablished: false, startRevision, nextRevision: startRevision };
    instance.watches.push(watch);
    this.#watches.set(open.watch, watch);
    this.uses.add("watches");
    this.#noteHabit(`watches ${directoryOf(open.key)}`, instance, open.atMs);
  }

  #onWatch(event: Extract<HistoryEvent, { type: "watchReply" | "watchEnd" }>): void {
    const watch = this.#watches.get(event.watch);
    if (watch === undefined) return;
    const { atMs } = event;
    if (event.type === "watchEnd") {
      watch.end = { atMs, how: event.byProgram ? "closed" : (watch.end?.how ?? "broken") };
      return;
    }
    if (event.canceled) watch.end = { atMs, how: "refused" };
    else if (event.created) {
      watch.isEstablished = true;
      watch.startRevision ||= event.revision + 1;
    }
    const covered = event.progress ? event.revision : (event.events.at(-1)?.kv.modRevision ?? -1);
    watch.nextRevision = Math.max(watch.nextRevision, watch.startRevision, covered + 1);
  }

  /** A busy leader misses requests for its status, and then appears again with the same term. */
  #onLeader({ member, term, atMs }: RoleEvent): void {
    if (this.#terms.get(member) !== term) this.leases.extendAll(atMs);
    this.#terms.set(member, term);
  }

  #onFault(event: FaultEvent): void {
    this.disturbances.noteFault(event, this.#instanceOf(event.detail) ?? event.detail);
    if (event.fault === "healAll") this.healedMs = event.atMs;
    else {
      this.faults.push(event);
      // The repairs of processes belong to the healing, and have its time.
      if (event.atMs > (this.healedMs ?? event.atMs)) this.healedMs = undefined;
    }
    if (event.fault === "healAll" || event.members.length > 0) this.leases.extendAll(event.atMs);
  }
}
