/*
 * One incarnation of a member without Raft. It connects core's state machine, applier and watch hub in the same order as
 * core/member.ts, and takes its entries from the committed log.
 */

import type { Entry, MemberConfig } from "../../../core/index.ts";
import { AnswerMemory, type Applied, Applier, noCaller, StateMachine, StepBudget } from "../../../core/store-only.ts";
import { roleText } from "../../../scenarios/history/beliefs.ts";
import type { SimBackend } from "../backend/backend.ts";
import { act } from "../recording/recorder.ts";
import type { ClientKnowledge, MemberView, Run } from "./context.ts";
import type { ModelState } from "./model/state.ts";
import type { MemberName, Pace } from "./plan.ts";
import { initialRecords } from "./requests.ts";
import { hasCaller } from "./rules/answer-limit.ts";
import { checkApplied } from "./rules/answers.ts";
import { expectSame, fail } from "./rules/expect.ts";
import { LeaseTimers } from "./rules/lease-timers.ts";
import { Logins } from "./rules/logins.ts";
import { Reads } from "./rules/reads.ts";
import { Space } from "./rules/space.ts";
import { checkCluster, checkRights, checkState } from "./rules/state.ts";
import { StepWork } from "./rules/step-work.ts";
import { Tokens } from "./rules/tokens.ts";
import { WatchStreams } from "./rules/watch-streams.ts";

/** The part of a member that survives a crash. */
export interface Host {
  readonly name: MemberName;
  readonly config: MemberConfig;
  readonly backend: SimBackend;
  /** The applied index at the last commit of the backend. */
  durableIndex: number;
  pace: Pace;
}

export class StoreMember implements MemberView {
  readonly name: MemberName;
  readonly config: MemberConfig;
  readonly host: Host;
  readonly run: Run;
  readonly cluster: ClientKnowledge;
  readonly machine: StateMachine;
  readonly budget: StepBudget;
  readonly answerMemory: AnswerMemory;
  readonly streams: WatchStreams;
  readonly reads: Reads;
  readonly logins: Logins;
  readonly tokens: Tokens;
  readonly space: Space;
  state: ModelState;
  /** Set while this member leads and has applied the first entry of its term. */
  leaseTimers: LeaseTimers | undefined;
  readonly #applier: Applier;
  readonly #stepWork: StepWork;
  #leadsTerm: number | undefined;
  #receivedIndex: number;

  constructor(host: Host, run: Run, cluster: ClientKnowledge) {
    const { name, config, backend, durableIndex } = host;
    this.name = name;
    this.config = config;
    this.host = host;
    this.run = run;
    this.cluster = cluster;
    this.machine = new StateMachine({ backend, config, bootstrapMembers: initialRecords });
    this.state = cluster.log.stateAt(durableIndex);
    this.#receivedIndex = durableIndex;
    this.budget = new StepBudget(config);
    this.answerMemory = new AnswerMemory(config);
    this.#stepWork = new StepWork(this, backend);
    this.streams = new WatchStreams(this);
    this.reads = new Reads(this);
    this.logins = new Logins(this);
    this.tokens = new Tokens(this);
    this.space = new Space(this, backend);
    this.#applier = new Applier({
      machine: this.machine,
      hub: this.streams.hub,
      budget: this.budget,
      config,
      roomOf: ({ sequence: index }) => (hasCaller(this, index) ? this.answerMemory.newRoom() : noCaller),
      onApplied: (entry, applied) => this.#noteApplied(entry, applied),
    });
    run.trace?.(
      ...act(name, `starts at index ${this.machine.appliedIndex}`, {
        kind: "state",
        belief: { role: "follower", term: 0 },
        summary: [`applied ${this.machine.appliedIndex}`, `revision ${this.machine.store.currentRevision}`],
      }),
    );
    if (cluster.log.lastIndex > 0) this.#checkLoaded();
  }

  get leads(): boolean {
    return this.#leadsTerm !== undefined;
  }

  get isBusy(): boolean {
    return (
      this.#hasNewEntries() ||
      this.#applier.isBusy ||
      this.#isReading() ||
      this.streams.isBusy ||
      this.machine.store.compaction.hasWork
    );
  }

  get acceptsSnapshot(): boolean {
    return !this.#applier.isBusy && !this.streams.hub.isNotifying;
  }

  #isReading(): boolean {
    return this.host.pace !== "holdsReads" && (this.reads.isBusy || this.logins.isBusy);
  }

  #hasNewEntries(): boolean {
    return this.host.pace !== "cutOff" && this.#receivedIndex < this.cluster.log.lastIndex;
  }

  /** @param term undefined: the member follows */
  lead(term: number | undefined): void {
    const { lessor } = this.machine;
    if (this.leads || term !== undefined) {
      const belief = { role: term === undefined ? "follower" : "leader", term: term ?? 0 } as const;
      this.run.trace?.(...act(this.name, `is ${roleText(belief)}`, { kind: "state", belief }));
    }
    if (this.leads) lessor.demote();
    if (lessor.isPrimary) fail(this, "wrong-state", "the lease timers still run after the end of the leadership");
    this.leaseTimers = undefined;
    this.#leadsTerm = term;
  }

  commit(): void {
    this.host.backend.synced(this.host.backend.commit());
    this.host.durableIndex = this.machine.appliedIndex;
  }

  /** A snapshot with that index has replaced the backend. */
  reload(index: number): void {
    this.machine.reload();
    this.state = this.cluster.log.stateAt(index);
    this.#receivedIndex = index;
    this.streams.hub.reset();
    this.#stepWork.reset();
    this.tokens.dropAll();
    this.commit();
    this.#checkLoaded();
    this.tokens.checkAll();
  }

  tick(areProposalsRefused: boolean): void {
    this.space.tick();
    this.streams.hub.tick(this.run.nowMs);
    this.leaseTimers?.tick(areProposalsRefused);
    this.run.count(this.machine.store.compactedPhysically);
  }

  /** Does the work that follows one step of the plan. */
  work(): void {
    if (this.host.pace === "fast" || this.host.pace === "holdsReads") this.finishWork();
    else if (this.isBusy) this.#slice();
  }

  finishWork(): void {
    for (let slices = 0; this.isBusy; slices++) {
      if (slices > 1_000 && slices > this.slicesMax) {
        const what = this.#isReading() ? "a read" : this.streams.isBusy ? "a watch" : "an entry or a compaction";
        fail(this, "work-never-ends", `${what} is not complete after ${slices} slices`);
      }
      this.#slice();
    }
  }

  /** More slices than the member would need if each entry and each read or watch passed the whole history many times. */
  get slicesMax(): number {
    const { log } = this.cluster;
    return 20 * (log.lastIndex + this.run.steps) * (log.lastState.kv.changes.length + 10);
  }

  #slice(): void {
    const { log } = this.cluster;
    if (this.#hasNewEntries()) {
      this.#applier.add(log.after(this.#receivedIndex).map(({ entry }) => entry));
      this.#receivedIndex = log.lastIndex;
    }
    this.budget.beginStep();
    this.#stepWork.beginStep(this.streams.unaskedReplies);
    this.streams.receive();
    this.#applier.advance(this.run.nowMs);
    if (this.machine.appliedTerm === this.#leadsTerm) this.leaseTimers ??= new LeaseTimers(this);
    if (this.#isReading()) {
      this.reads.advance();
      this.logins.advance();
    }
    const background = [...this.streams.hub.background, this.machine.store.compaction];
    if (this.#isReading()) background.push(this.reads.background);
    this.#stepWork.checkBackground(() => this.budget.runBackground(background), this.reads.isBusy);
    this.#stepWork.endStep(this.streams.unaskedReplies);
    this.run.count(this.machine.store.currentRevision);
  }

  #noteApplied(entry: Entry, applied: Applied): void {
    const committed = this.cluster.log.at(entry.index);
    const { command, outcome } = committed;
    const before = this.state;
    this.state = outcome.state;
    this.run.digest.add(entry.data.length);
    checkApplied(this, committed, applied);
    if (this.state.cluster !== before.cluster) checkCluster(this);
    if (this.state.auth !== before.auth) checkRights(this);
    this.logins.applied(entry.index, applied);
    this.tokens.applied(committed, applied);
    if (outcome.refusal === undefined && (command?.op === "leaseGrant" || command?.op === "leaseRevoke"))
      this.leaseTimers?.restart(command.lease);
    this.streams.hub.notify(applied.changes, this.machine.store.currentRevision);
  }

  #checkLoaded(): void {
    const index = this.#receivedIndex;
    expectSame(this, "wrong-state", {
      of: "the last applied entry in the backend",
      expected: { index, term: this.cluster.log.termAt(index) },
      actual: { index: this.machine.appliedIndex, term: this.machine.appliedTerm },
    });
    checkState(this);
  }
}
