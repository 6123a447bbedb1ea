/*
 * Records the role and term of each member: it asks each one for its status ten times a second. If the member answers, the
 * role comes from its log where it has one, because etcd's status can pair a new leader with an old term. Processes that
 * are down or paused are known without asking. A running member that does not answer is recorded as unreachable, because
 * its last role may have changed.
 */

import { setMaxListeners } from "node:events";
import type { HistoryEvent, RoleEvent } from "../../../scenarios/history/history.ts";
import type { Belief } from "../../../scenarios/history/trace.ts";
import type { ProcessState } from "../../cluster/process/supervisor.ts";
import { hasWaited } from "../load/timers.ts";
import type { Cluster } from "../members/cluster.ts";
import { LoggedRole } from "./member-logs.ts";

const askEveryMs = 100;
const askTimeoutMs = 300;

export interface Observation {
  readonly cluster: Pick<Cluster, "names" | "clients" | "status" | "stateOf" | "logFileOf">;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
}

export class RoleObserver {
  readonly #observed: Observation;
  readonly #slowness: number;
  readonly #last = new Map<string, Belief>();
  readonly #logs = new Map<string, LoggedRole>();
  readonly #closing = new AbortController();

  /** Begins to ask at once. @param slowness as in `FaultCycle` */
  constructor(observed: Observation, slowness = 1) {
    this.#slowness = slowness;
    this.#observed = observed;
    setMaxListeners(0, this.#closing.signal);
    for (const [position, name] of observed.cluster.names.entries()) void this.#follow(position, name);
  }

  /** Answers that arrive later are ignored. */
  close(): void {
    this.#closing.abort();
  }

  /** Records the effect of a signal or of an ended process. */
  note(name: string, role: "down" | "paused"): void {
    if (role === "down") this.#logOf(name)?.forget();
    this.#become(name, { role, term: this.#last.get(name)?.term ?? 0 });
  }

  async #follow(position: number, name: string): Promise<void> {
    do await this.#ask(position, name);
    while (await hasWaited(this.#slowness * askEveryMs, this.#closing.signal));
  }

  async #ask(position: number, name: string): Promise<void> {
    const { cluster } = this.#observed;
    const stateNow = (): ProcessState => cluster.stateOf(name);
    const state = stateNow();
    if (state !== "running") return this.note(name, state);
    const status = await cluster.status(position, this.#slowness * askTimeoutMs);
    if (this.#closing.signal.aborted || stateNow() !== "running") return;
    if (status === undefined) return this.#become(name, { role: "unreachable", term: this.#last.get(name)?.term ?? 0 });
    const logged = this.#logOf(name)?.read(status.memberId);
    if (logged !== undefined) return this.#become(name, logged, { isLogged: true });
    this.#become(name, { role: status.leaderId === status.memberId ? "leader" : "follower", term: status.term });
  }

  #logOf(name: string): LoggedRole | undefined {
    const file = this.#observed.cluster.logFileOf?.(name);
    if (file !== undefined && !this.#logs.has(name)) this.#logs.set(name, new LoggedRole(file));
    return this.#logs.get(name);
  }

  #become(name: string, belief: Belief, source: Pick<RoleEvent, "isLogged"> = {}): void {
    const last = this.#last.get(name);
    if (last?.role === belief.role && last.term === belief.term) return;
    this.#last.set(name, belief);
    this.#observed.record({ type: "role", atMs: this.#observed.nowMs(), member: name, ...belief, ...source });
  }
}
