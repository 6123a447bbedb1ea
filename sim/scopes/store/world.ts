/*
 * Performs the steps of a run on one or two members that share a committed log. One member always leads. After the last
 * step every member catches up, and its whole state must equal the model.
 */

import {
  assert,
  defaultMemberConfig,
  InvariantViolation,
  indexOf,
  type MemberConfig,
  type Random,
} from "../../../core/index.ts";
import { beliefsText } from "../../../scenarios/history/beliefs.ts";
import type { MemberSnapshot } from "../../../scenarios/history/trace.ts";
import { SimBackend } from "../backend/backend.ts";
import { act } from "../recording/recorder.ts";
import type { StepWorld, WorldStart } from "../steps/small-scope.ts";
import { call, mayWatch } from "./calls.ts";
import { ClientKnowledge, Run } from "./context.ts";
import { generateSteps } from "./generate/steps.ts";
import { StoreMember } from "./member.ts";
import { initialState } from "./model/state.ts";
import { memberNames, type StoreSetup, type StoreStep } from "./plan.ts";
import { snapshotOf } from "./recording.ts";
import { fail } from "./rules/expect.ts";
import { checkState } from "./rules/state.ts";
import { checkStoredHistory } from "./rules/stored-history.ts";
import { restoreFrom, sendSnapshot } from "./snapshots.ts";

/** A `fill` is one large transaction. Chunks of the default size would cost more than the rest of a run. */
export const baseSettings = { txnOperationsMax: 5_000, snapshotChunkBytes: 2_048 };
const baseConfig: MemberConfig = { ...defaultMemberConfig, ...baseSettings };

export class StoreWorld implements StepWorld<StoreStep> {
  readonly #setup: StoreSetup;
  readonly #seed: number;
  readonly #run: Run;
  #cluster = new ClientKnowledge({ index: 0, state: initialState });
  #members: StoreMember[] = [];

  constructor({ setup, seed, trace }: WorldStart<StoreSetup>) {
    this.#setup = setup;
    this.#seed = seed;
    this.#run = new Run(trace);
    this.#startCluster(() => new SimBackend());
    this.#work();
  }

  get events(): number {
    return this.#run.events;
  }

  get digest(): number {
    return this.#run.digest.word;
  }

  get beliefs(): string {
    return beliefsText(
      this.#members.map(({ name, leads, machine: { appliedIndex, store } }) => [
        name,
        `${leads ? "leader" : "follower"}, applied ${appliedIndex}, revision ${store.currentRevision}`,
      ]),
    );
  }

  generateSteps(random: Random): Iterable<StoreStep> {
    return generateSteps(random, {
      setup: this.#setup,
      seed: this.#seed,
      performed: this.#run.steps,
      state: () => this.#cluster.log.lastState,
    });
  }

  perform(step: StoreStep): void {
    this.#run.steps += 1;
    if (step.step === "tick") {
      this.#tick(step.ms, step.refuseProposals);
      return;
    }
    const member = this.#members.find(({ name }) => name === step.member);
    if (member === undefined) return;
    this.#performAt(member, step);
    this.#run.count(this.#cluster.log.lastIndex);
    this.#work();
  }

  finish(): void {
    for (const member of this.#members) {
      member.host.pace = "fast";
      member.streams.resumeAll();
      // Without a leader no lease expires, so the keys stay as they are.
      member.lead(undefined);
    }
    this.#work();
    for (const member of this.#members) {
      checkRest(member);
      member.tokens.checkAll();
      this.#awaitProgressNotices(member);
      checkState(member);
      checkStoredHistory(member, member.host.backend);
    }
  }

  snapshots(): readonly MemberSnapshot[] {
    return this.#members.map(snapshotOf);
  }

  #performAt(member: StoreMember, step: Exclude<StoreStep, { step: "tick" }>): void {
    switch (step.step) {
      case "call":
        call(member, step, this.#members.find(({ leads }) => leads) ?? member);
        break;
      case "abandonRead":
        member.reads.abandonOldest();
        break;
      case "pace":
        member.host.pace = step.pace;
        break;
      case "space":
        member.space.note(step.of, step.full);
        break;
      case "lead":
        this.#elect(member);
        break;
      case "commit":
        member.commit();
        break;
      case "damagedEntry":
        applyDamagedEntry(member);
        this.#restart(member);
        break;
      case "crash":
        this.#restart(member);
        break;
      case "snapshot":
        this.#installSnapshot(member);
        break;
      case "restore": {
        const restored = restoreFrom(member, step);
        this.#cluster = new ClientKnowledge(restored);
        this.#startCluster(restored.backendFor);
        break;
      }
      case "inspect":
        checkState(member);
        break;
      default:
        // All other steps belong to a watch stream.
        if (step.step !== "watch" || mayWatch(member, step)) member.streams.perform(step);
    }
  }

  #startCluster(backendFor: (config: MemberConfig) => SimBackend): void {
    const durableIndex = this.#cluster.log.lastIndex;
    this.#members = memberNames
      .filter((name) => this.#setup[name] !== undefined)
      .map((name) => {
        const config = { ...baseConfig, ...this.#setup[name] };
        return new StoreMember(
          { name, config, backend: backendFor(config), durableIndex, pace: "fast" },
          this.#run,
          this.#cluster,
        );
      });
    const [first] = this.#members;
    assert(first !== undefined, "a run has a member");
    this.#elect(first);
  }

  #elect(leader: StoreMember): void {
    const term = this.#cluster.log.beginTerm();
    for (const member of this.#members) member.lead(member === leader ? term : undefined);
  }

  #restart(member: StoreMember): void {
    member.host.backend.crash();
    const restarted = new StoreMember(member.host, this.#run, this.#cluster);
    this.#members[this.#members.indexOf(member)] = restarted;
    if (member.leads) this.#elect(restarted);
  }

  #installSnapshot(to: StoreMember): void {
    const from = this.#members.find(({ machine }) => machine.appliedIndex > to.machine.appliedIndex);
    if (from === undefined || !to.acceptsSnapshot) return;
    if (to.leads) this.#elect(from);
    sendSnapshot({ from, to });
  }

  #work(): void {
    const { lastIndex } = this.#cluster.log;
    for (const member of this.#members) member.work();
    // The work of one member, such as a login, can add an entry for the other.
    if (this.#cluster.log.lastIndex > lastIndex) this.#work();
    else for (const member of this.#members) if (!member.isBusy) member.streams.checkIdle();
  }

  #tick(ms: number, areProposalsRefused = false): void {
    this.#run.nowMs += ms;
    this.#run.trace?.(`tick at ${this.#run.nowMs} ms`);
    for (const member of this.#members) member.tick(areProposalsRefused);
    this.#work();
  }

  /** The first tick starts the interval of a new stream. The second ends an interval that may have had events. */
  #awaitProgressNotices(member: StoreMember): void {
    const watches = member.streams.awaitingNotices();
    if (watches.length === 0) return;
    const before = watches.map(({ replies }) => replies);
    for (let ticks = 0; ticks < 3; ticks++) this.#tick(2 * member.config.watchProgressMs);
    const silent = watches.find(({ replies }, position) => replies === before[position]);
    if (silent !== undefined) fail(member, "watch-waits", `${silent.name} is idle, but gets no progress notice`);
  }
}

/** No work waits for a tick, so a member that rests has none left. */
function checkRest(member: StoreMember): void {
  const { machine, streams, answerMemory } = member;
  if (answerMemory.takenBytes !== 0)
    fail(member, "work-never-ends", `the member rests, but answers still hold ${answerMemory.takenBytes} bytes`);
  if (streams.hub.counts.behind > 0) fail(member, "work-never-ends", "the member rests, but a watch is still behind");
  if (machine.store.compactionCounts.isPending)
    fail(member, "work-never-ends", "the member rests, but the compaction is not complete");
}

/** A member that continued after an entry which it cannot decode would differ from the members that can. */
function applyDamagedEntry(member: StoreMember): void {
  const { machine, run } = member;
  const index = indexOf(machine.appliedIndex + 1);
  try {
    machine.apply({ kind: "command", index, term: machine.appliedTerm, data: Uint8Array.of(0xff) }, run.nowMs);
  } catch (error) {
    if (!(error instanceof InvariantViolation)) throw error;
    run.trace?.(...act(member.name, `stops: ${error.message}`));
    return;
  }
  fail(member, "damaged-entry-accepted", `the member continues after entry ${index}, which it cannot decode`);
}
