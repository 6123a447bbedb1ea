/*
 * The applications of a runbook: the clients, watches and final reads of a drill, started and stopped by steps. With
 * TLS, the clients use the certificate of the user app, and all observers that of root.
 */

import { join } from "node:path";
import { clientUrl, type Site } from "../../scenarios/catalog/runbooks/site.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { type PlanOutcome, PlanRunner, type PlanWorld } from "../../scenarios/run/plan-runner.ts";
import type { Recorder } from "../../scenarios/run/session/recorder.ts";
import { EtcdClient } from "../client/client.ts";
import { Transport } from "../client/transport.ts";
import { withCallbacks } from "../client/with-callbacks.ts";
import { Timers } from "../drill/load/timers.ts";
import { statusOf } from "../drill/members/cluster.ts";
import { RoleObserver } from "../drill/observe/roles.ts";
import type { LocalSite } from "./local-site.ts";

export interface LoadOptions {
  readonly plan: Plan;
  readonly site: Site;
  readonly local: Pick<LocalSite, "directory" | "processes">;
  readonly recorder: Recorder;
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
}

export class Load {
  readonly #clients: readonly EtcdClient[];
  readonly #timers = new Timers();
  readonly #closing = new AbortController();
  readonly #runner: PlanRunner;
  /** Resolves when the run has ended or was interrupted; rejects when Faultline itself failed. */
  readonly #outcome: Promise<PlanOutcome>;
  readonly #roles: RoleObserver;

  /** Starts the load. The certificates of the site must exist. */
  constructor(options: LoadOptions) {
    const { plan, recorder, nowMs, signal } = options;
    const { processes } = options.local;
    const names = plan.members.map(({ name }) => name);
    const [clients, observers] = [connect("app", options), connect("root", options)];
    this.#clients = [...clients, ...observers];
    let [ended, broken]: [PlanWorld["ended"], (error: unknown) => void] = [() => undefined, () => undefined];
    this.#outcome = new Promise((resolve, reject) => {
      [ended, broken] = [resolve, reject];
    });
    this.#runner = new PlanRunner({
      ...{ plan, recorder, nowMs, members: names, later: this.#timers.later, ended, broken },
      clientsOf: ({ isObserver }) => (isObserver ? observers : clients).map((client) => withCallbacks(client, broken)),
      servesClients: (member) => processes.stateOf(names[member] ?? "") !== "down",
      // The only fault of the plan is the final healing. The steps must have repaired everything themselves.
      makeFault: (_fault, done) => void Promise.resolve().then(done).catch(broken),
    });
    signal.addEventListener("abort", () => this.#runner.interrupt(), { signal: this.#closing.signal });
    this.#runner.begin();
    if (signal.aborted) this.#runner.interrupt();
    const status = (member: number, timeoutMs: number) => statusOf(observers[member], timeoutMs);
    this.#roles = new RoleObserver({
      cluster: {
        logFileOf: processes.logFileOf,
        names,
        clients: observers,
        status,
        stateOf: (name) => processes.stateOf(name),
      },
      nowMs,
      record: (event) => recorder.record(event),
    });
  }

  /** Resolves when no call is in flight. */
  pause(): Promise<void> {
    const drained = new Promise<void>((resolve) => this.#runner.pauseClients(resolve));
    return Promise.race([drained, this.#outcome.then(() => undefined)]);
  }

  resume(): void {
    this.#runner.resumeClients();
  }

  /** Waits for one more write, then reads all keys and the hash of each running member. */
  finish(): Promise<PlanOutcome> {
    this.#runner.resumeClients();
    this.#runner.endFaults();
    return this.#outcome;
  }

  close(): void {
    this.#closing.abort();
    this.#timers.close();
    this.#runner.close();
    this.#roles.close();
    for (const client of this.#clients) client.close();
  }
}

function connect(user: string, { plan, site, local }: LoadOptions): EtcdClient[] {
  const file = (name: string) => (site.clientTls ? join(local.directory, name) : undefined);
  const files = { cacert: file("ca.crt"), cert: file(`${user}.crt`), key: file(`${user}.key`) };
  const transport = new Transport({ ...files, insecureTransport: true, insecureSkipTlsVerify: false });
  return site.machines.slice(0, plan.members.length).map((machine) => {
    const { target, credentials } = transport.reach(clientUrl(site, machine));
    return new EtcdClient({ endpoint: target, credentials });
  });
}
