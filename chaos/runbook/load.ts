/*
 * The applications of a runbook: the clients, watches and final reads of a drill, started and stopped by steps. With
 * TLS, the clients use the certificate of the user app, and all observers that of root.
 */
import { join } from "node:path";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { clientUrl, type Site } from "../../scenarios/runbooks/site.ts";
import type { Recorder } from "../../scenarios/session/recorder.ts";
import { EtcdClient } from "../client/client.ts";
import { Transport } from "../client/transport.ts";
import { type PlanOutcome, type RunningPlan, startPlan } from "../drill/load/plan-runner.ts";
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
  readonly #run: RunningPlan;
  readonly #roles: RoleObserver;

  /** Starts the load. The certificates of the site must exist. */
  constructor(options: LoadOptions) {
    const { plan, recorder, nowMs, signal } = options;
    const { processes } = options.local;
    const names = plan.members.map(({ name }) => name);
    const [clients, observers] = [connect("app", options), connect("root", options)];
    this.#clients = [...clients, ...observers];
    this.#run = startPlan({
      ...{ plan, recorder, nowMs, signal, clients, observers, members: names },
      servesClients: (member) => processes.stateOf(names[member] ?? "") !== "down",
      // The only fault of the plan is the final healing. The steps must have repaired everything themselves.
      makeFault: async () => {},
    });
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
    const drained = new Promise<void>((resolve) => this.#run.runner.pauseClients(resolve));
    return Promise.race([drained, this.#run.outcome.then(() => undefined)]);
  }

  resume(): void {
    this.#run.runner.resumeClients();
  }

  /** Waits for one more write, then reads all keys and the hash of each running member. */
  finish(): Promise<PlanOutcome> {
    this.#run.runner.resumeClients();
    this.#run.runner.endFaults();
    return this.#run.outcome;
  }

  close(): void {
    this.#run.close();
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
