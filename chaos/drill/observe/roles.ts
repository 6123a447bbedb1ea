/*
 * Records the role and term of each member as seen from outside: it asks each one for its status ten times a second.
 * Processes that are down or paused are known without asking. A running member that does not answer is recorded as
 * unreachable, because its last role may have changed.
 */
import type { RoleEvent } from "../../../scenarios/history/history.ts";
import type { ProcessState } from "../../cluster/supervisor.ts";
import { Observer } from "./observer.ts";

const askEveryMs = 100;
const askTimeoutMs = 300;

export class RoleObserver extends Observer {
  readonly #last = new Map<string, { role: RoleEvent["role"]; term: number }>();

  begin(): void {
    for (const [position, name] of this.observed.cluster.names.entries()) {
      this.repeat(askEveryMs, () => this.#ask(position, name));
    }
  }

  /** Records the effect of a signal or of an ended process. */
  note(name: string, role: "down" | "paused"): void {
    this.#become(name, role, this.#last.get(name)?.term ?? 0);
  }

  async #ask(position: number, name: string): Promise<void> {
    const { cluster } = this.observed;
    const stateNow = (): ProcessState => cluster.stateOf(name);
    const state = stateNow();
    if (state !== "running") return this.note(name, state);
    const status = await cluster.status(position, askTimeoutMs);
    if (!this.isOpen || stateNow() !== "running") return;
    if (status === undefined) return this.#become(name, "unreachable", this.#last.get(name)?.term ?? 0);
    this.#become(name, status.leaderId === status.memberId ? "leader" : "follower", status.term);
  }

  #become(name: string, role: RoleEvent["role"], term: number): void {
    const last = this.#last.get(name);
    if (last?.role === role && last.term === term) return;
    this.#last.set(name, { role, term });
    this.observed.record({ type: "role", atMs: this.observed.nowMs(), member: name, role, term });
  }
}
