/*
 * One run of a runbook on local members: executes the steps under load, records the history, and applies the checks.
 * After an unexpected answer the run waits with its members as they are, and can continue later.
 */

import { setTimeout as delay } from "node:timers/promises";
import { checkNoFailedRequest } from "../../scenarios/catalog/runbooks/load.ts";
import {
  type Answer,
  isExpected,
  type LocalAction,
  type Runbook,
  type Step,
  type Variables,
} from "../../scenarios/catalog/runbooks/runbook.ts";
import { type Site, workstationVariables } from "../../scenarios/catalog/runbooks/site.ts";
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { resultOf, type Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../scenarios/history/history.ts";
import type { Tested } from "../../scenarios/history/tested.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { crashViolation } from "../../scenarios/run/logs/crash-log.ts";
import { Recorder } from "../../scenarios/run/session/recorder.ts";
import { statusOf } from "../cluster/process/running-command.ts";
import type { ProcessEnd } from "../cluster/process/supervisor.ts";
import { checkHistory } from "../drill/observe/check-history.ts";
import { Load } from "./load.ts";
import { LocalSite, type LocalSiteOptions } from "./local-site.ts";

export interface RunOptions extends Omit<LocalSiteOptions, "onEnd"> {
  readonly runbook: Runbook;
  readonly plan: Plan;
  readonly tested: Tested;
  /** Time limit of one step, with all its repetitions. */
  readonly stepMs: number;
  /** Called before a step. `number` is that of the page; undefined for a step that the page leaves out. */
  readonly onStep: (step: Step, number: number | undefined) => void;
  readonly signal: AbortSignal;
}

export interface Mismatch {
  readonly step: Step;
  readonly answer: Answer;
}

const repeatAfterMs = 500;
/** Time for which the clients run after a change, so that the checks cover each state of the cluster. */
const dwellMs = 500;

export class RunbookRun {
  readonly #options: RunOptions;
  readonly #local: LocalSite;
  readonly #site: Site;
  readonly #steps: readonly Step[];
  readonly #recorder: Recorder;
  /** One sentence for each member that ended by itself. */
  readonly crashes: Violation[] = [];
  #variables: Variables;
  #next = 0;
  #skipped = 0;
  #load: Load | undefined;
  #wantsLoad = false;
  /** Time 0 of the history: the first start of the load. */
  #zeroMs: number | undefined;

  static async open(options: RunOptions): Promise<RunbookRun> {
    const local = new LocalSite({ ...options, onEnd: (end) => run.#handleEnd(end) });
    const site = await local.open().catch(async (error: unknown) => {
      // The proxies and the exit guard would keep the background process alive for ever.
      await local.processes.close();
      throw error;
    });
    const run: RunbookRun = new RunbookRun(options, local, site);
    return run;
  }

  private constructor(options: RunOptions, local: LocalSite, site: Site) {
    const { plan, runbook, target } = options;
    this.#options = options;
    this.#local = local;
    this.#site = site;
    this.#steps = runbook.steps(site);
    this.#variables = workstationVariables(site);
    this.#recorder = new Recorder({ plan });
    const members = plan.members.map(({ name }) => name);
    const { scenario, seed } = plan;
    this.#recorder.record({
      type: "meta",
      format: 1,
      promises: 2,
      scenario,
      seed,
      world: "real",
      target: target.name,
      tested: options.tested,
      members,
      startRevision: 1,
    });
  }

  get directory(): string {
    return this.#local.directory;
  }

  get history(): readonly HistoryEvent[] {
    return this.#recorder.history;
  }

  /** Executes the remaining steps, until one gives an unexpected answer or the signal is aborted. */
  async proceed(): Promise<Mismatch | undefined> {
    const { signal, onStep } = this.#options;
    await this.#local.restartFailed();
    if (this.#wantsLoad) this.#load?.resume();
    for (const step of this.#steps.slice(this.#next)) {
      const number = this.#steps.slice(0, this.#next + 1).filter(({ isRehearsal }) => isRehearsal !== true).length;
      onStep(step, step.isRehearsal === true ? undefined : number);
      const answer = await this.#execute(step);
      if (signal.aborted) return undefined;
      if (!isExpected(step, answer)) {
        await this.#load?.pause();
        return { step, answer };
      }
      if (step.saves !== undefined) this.#variables = { ...this.#variables, [step.saves]: answer.stdout.trim() };
      this.#next += 1;
    }
    return undefined;
  }

  /** Passes over the step that gave an unexpected answer. */
  skip(): void {
    this.#next += 1;
    this.#skipped += 1;
  }

  /** @returns the path of a script that prepares a shell for the commands of the steps */
  writeProfile(): string {
    return this.#local.shell.writeProfile(this.#variables);
  }

  async #execute(step: Step): Promise<Answer> {
    if (step.local === undefined && step.command !== undefined) return this.#runCommand(step, step.command);
    try {
      if (step.local !== undefined) await this.#carryOut(step.local, step.title);
      return { exitCode: 0, stdout: "", output: "" };
    } catch (error) {
      return { exitCode: 1, stdout: "", output: String(error) };
    }
  }

  /** Repeats no longer once a member has failed. Returns the last complete answer, if there is one. */
  async #runCommand(step: Step, command: string): Promise<Answer> {
    const timeout = AbortSignal.timeout(this.#options.stepMs);
    let last: Answer | undefined;
    for (;;) {
      const signal = AbortSignal.any([this.#options.signal, timeout]);
      if (last !== undefined && signal.aborted) return last;
      if (step.writes !== undefined) this.#recordWrite(step.writes(this.#variables));
      const answer = await this.#local.shell.run(command, this.#variables, signal);
      if (signal.aborted) return last ?? answer;
      if (step.repeats !== true || isExpected(step, answer) || this.#local.failed.length > 0) return answer;
      last = answer;
      await delay(repeatAfterMs);
    }
  }

  /** The outcome is unknown, because etcdctl prints no revision. Such a write may take effect at any later time. */
  #recordWrite(operation: Operation): void {
    const call = { id: this.#recorder.freshCall(), client: this.#recorder.freshClient(), atMs: this.#nowMs() };
    this.#recorder.record({ type: "call", ...call, member: "", operation });
    this.#recorder.record({ type: "return", ...call, outcome: "unknown", error: "sent by a step of the runbook" });
  }

  async #carryOut(action: LocalAction, detail: string): Promise<void> {
    if (action.type === "copy") return this.#local.carryOut(action);
    if ("member" in action) {
      const fault = action.type === "start" ? "restart" : action.type;
      if (this.#load !== undefined) {
        this.#recorder.record({
          type: "fault",
          atMs: this.#nowMs(),
          fault,
          members: [action.member],
          result: "done",
          detail,
        });
      }
      await this.#local.carryOut(action);
      if (action.type === "start") this.#recordLife(action.member, "started", detail);
    } else {
      this.#wantsLoad = action.type === "startLoad";
      if (this.#wantsLoad) this.#startLoad();
      else await this.#load?.pause();
    }
    if (this.#wantsLoad) await delay(dwellMs);
  }

  #startLoad(): void {
    const { plan, signal } = this.#options;
    this.#zeroMs ??= performance.now();
    this.#load ??= new Load({
      plan,
      signal,
      site: this.#site,
      local: this.#local,
      recorder: this.#recorder,
      nowMs: this.#nowMs,
    });
    this.#load.resume();
  }

  readonly #nowMs = (): number =>
    this.#zeroMs === undefined ? 0 : Math.round((performance.now() - this.#zeroMs) * 1_000) / 1_000;

  #recordLife(member: string, event: "started" | "ended", detail: string): void {
    this.#recorder.record({ type: "life", atMs: this.#nowMs(), member, event, detail });
  }

  #handleEnd(end: ProcessEnd): void {
    const { name, how, expected } = end;
    this.#recordLife(name, "ended", how);
    if (expected) return;
    this.crashes.push(
      crashViolation(name, { status: statusOf(end), endedAtMs: this.#nowMs() }, this.#local.processes.lastLog(name)),
    );
  }

  /** Returns the checks of the history so far. After the last step, it ends the load with the final reads first. */
  async check(mismatch: Mismatch | undefined): Promise<readonly CheckResult[]> {
    const { plan, runbook, target, signal } = this.#options;
    const outcome = mismatch === undefined && !signal.aborted ? await this.#load?.finish() : undefined;
    const text = `unexpected answer in the step "${mismatch?.step.title}"`;
    const wrong = mismatch === undefined ? [] : [{ rule: "steps", text, calls: [], watches: [] }];
    const passed = this.#next - this.#skipped;
    const skipped = this.#skipped === 0 ? "" : `, and the user skipped ${this.#skipped}`;
    const checks = [
      resultOf("steps", wrong, passed, `${passed} steps gave the expected answer${skipped}`),
      ...(await checkHistory(this.history, plan, this.#options.signal)),
      resultOf("members-stay-up", this.crashes, plan.members.length, "no process ended by itself"),
    ];
    if (runbook.failsNoRequest === true && target.keepsProposalsInTransfer)
      checks.push(checkNoFailedRequest(this.history, plan));
    if (outcome?.interrupted === false) {
      return [
        ...checks,
        resultOf("final-reads", outcome.missing, plan.members.length, "every running member answered the final reads"),
      ];
    }
    const detail = "the runbook did not reach its end; the other checks cover what happened before";
    return [...checks, { name: "run-complete", verdict: "unknown", detail, violations: [], judged: 0 }];
  }

  async close(): Promise<void> {
    this.#load?.close();
    await this.#local.processes.close();
  }
}
