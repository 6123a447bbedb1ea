/*
 * Runs a plan in real time: it gives the runner of `scenarios/drive` Node's timers, and turns promises into callbacks.
 */
import { type PlanOutcome, PlanRunner, type PlanWorld } from "../../../scenarios/drive/plan-runner.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { FinalReads } from "../../../scenarios/session/final.ts";
import { type PlanClient, withCallbacks } from "../../client/with-callbacks.ts";
import { Timers } from "./timers.ts";

export type { PlanOutcome };

export interface PlanRunnerOptions
  extends FinalReads,
    Pick<
      PlanWorld,
      "plan" | "recorder" | "members" | "servesClients" | "isDamaged" | "nowMs" | "skipFault" | "faultsEnded"
    > {
  /** In the order of `members`. */
  readonly clients: readonly PlanClient[];
  /** The clients that authenticate as a user of the plan. Absent: `clients` serve for all users. */
  readonly clientsOf?: (user: string) => readonly PlanClient[];
  /** The clients of the watches and the final reads, if they need other credentials. */
  readonly observers?: readonly PlanClient[];
  /** Resolves when the result of the fault is in the history. */
  readonly makeFault: (fault: Fault) => Promise<void>;
  /** Whether every running member serves. Absent: the plan does not wait for restarts. */
  readonly allServe?: () => Promise<boolean>;
  /** Aborted: the run ends immediately, and its sessions close in order. */
  readonly signal: AbortSignal;
}

export interface RunningPlan {
  readonly runner: PlanRunner;
  /** Resolves when the run has ended or was interrupted; rejects when the drill itself failed. */
  readonly outcome: Promise<PlanOutcome>;
  /** Ends the calls and timers. Call it also after the outcome. */
  close(): void;
}

export function startPlan(options: PlanRunnerOptions): RunningPlan {
  const { clients, observers = clients, clientsOf, makeFault, allServe, signal } = options;
  const timers = new Timers();
  let [ended, broken]: [PlanWorld["ended"], (error: unknown) => void] = [() => undefined, () => undefined];
  const outcome = new Promise<PlanOutcome>((resolve, reject) => {
    [ended, broken] = [resolve, reject];
  });
  const runner = new PlanRunner({
    ...{ ...options, later: timers.later, ended, broken },
    clientsOf: ({ user, isObserver }) => {
      const ofUser = user === undefined ? undefined : clientsOf?.(user);
      return (ofUser ?? (isObserver ? observers : clients)).map((client) => withCallbacks(client, broken));
    },
    makeFault: (fault, done) => void makeFault(fault).then(done).catch(broken),
    allServe: allServe && ((answer) => void allServe().then(answer).catch(broken)),
  });
  const interrupt = (): void => runner.interrupt();
  signal.addEventListener("abort", interrupt);
  runner.begin();
  if (signal.aborted) interrupt();
  const close = (): void => {
    signal.removeEventListener("abort", interrupt);
    timers.close();
    runner.close();
  };
  return { runner, outcome, close };
}
