/*
 * Makes the faults of a program at their times, and repairs them. It uses the program's timers, so it works in virtual
 * and in real time.
 */

import type { ClientFault, ProgramFault } from "../../scenarios/generate/program-faults.ts";
import { repairOf } from "../../scenarios/plan/faults.ts";
import type { ProgramCluster } from "../../scenarios/program/program-cluster.ts";
import type { Clients } from "./client/clients.ts";
import { MisuseError } from "./errors.ts";
import { OperatorClient } from "./operator-client.ts";

export class FaultDriver {
  /** The faults that have begun. */
  readonly made: ProgramFault[] = [];
  readonly #cluster: ProgramCluster;
  readonly #clients: Clients;
  readonly #operator: OperatorClient;
  readonly #fail: (error: unknown) => void;
  #isStopped = false;

  constructor(cluster: ProgramCluster, clients: Clients, fail: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#fail = fail;
    this.#operator = new OperatorClient(clients.connectOperator(), cluster.members);
  }

  /** @param faults in the order of time */
  start(faults: readonly ProgramFault[]): void {
    const startMs = this.#cluster.nowMs();
    const makeDue = (): void => {
      for (let next = faults[this.made.length]; next !== undefined; next = faults[this.made.length]) {
        const leftMs = startMs + next.atMs - this.#cluster.nowMs();
        if (leftMs > 0) {
          this.#after(leftMs, makeDue);
          return;
        }
        this.made.push(next);
        this.#make(next);
      }
    };
    makeDue();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Ends all faults, and resolves when the cluster serves again. */
  heal(): Promise<void> {
    if (!this.#isStopped) this.#cluster.makeFault({ fault: "healAll" }, 0);
    this.stop();
    for (const network of this.#clients.networks.values()) network.heal();
    return this.#operator.untilServing(this.#cluster.servesClients);
  }

  #make({ atMs, fault, forMs }: ProgramFault): void {
    if ("client" in fault) this.#makeOnClient(fault, forMs);
    else if (fault.fault === "compact") {
      this.#record(fault.fault, "done", "");
      this.#operator.compact().catch(this.#fail);
    } else {
      this.#cluster.makeFault(fault, atMs);
      const repair = repairOf(fault);
      if (repair !== undefined) this.#after(forMs, () => this.#cluster.makeFault(repair, atMs));
    }
  }

  #makeOnClient({ fault, client }: ClientFault, forMs: number | undefined): void {
    const names = [...this.#clients.networks.keys()];
    const name = typeof client === "string" ? client : names[client % names.length];
    if (name === undefined) {
      this.#record(fault, "skipped", "the program has no client yet");
      return;
    }
    const network = this.#clients.networks.get(name);
    if (network === undefined) {
      const remedy = `call connect("${name}") before the fault, or use one of: ${names.join(", ")}`;
      this.#fail(new MisuseError(`the fault ${fault} names the client "${name}", which does not exist; ${remedy}`));
      return;
    }
    this.#record(fault, "done", name);
    network[fault]();
    this.#after(forMs, () => {
      this.#record("reconnect", "done", name);
      network.reconnect();
    });
  }

  #record(fault: string, result: "done" | "skipped", detail: string): void {
    this.#cluster.recorder.record({ type: "fault", atMs: this.#cluster.nowMs(), fault, members: [], result, detail });
  }

  /** The end of the run removes all timers. */
  #after(delayMs: number | undefined, work: () => void): void {
    if (delayMs === undefined) return;
    setTimeout(() => {
      if (!this.#isStopped) work();
    }, delayMs);
  }
}
