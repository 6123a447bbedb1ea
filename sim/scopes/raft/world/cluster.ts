/*
 * The members of a run with their network and clocks. It passes inputs to processes and carries out their outputs. An
 * input for a member that is down has no effect.
 */

import { defaultMemberConfig, type MemberConfig, type Raft, type RaftMessage } from "../../../../core/raft-only.ts";
import { SimRandom } from "../../../machine/random.ts";
import { act } from "../../recording/recorder.ts";
import type { WorldStart } from "../../steps/small-scope.ts";
import { fail } from "../failure.ts";
import type { StateBackend } from "../member/backend.ts";
import { isListed } from "../member/configuration.ts";
import { encodeNumber, initialState, type MachineState } from "../member/machine.ts";
import { Member, type SharedState } from "../member/member.ts";
import type { ProcessObserver } from "../member/observer.ts";
import type { ProcessOutput } from "../member/outputs.ts";
import type { Process, Request } from "../member/process.ts";
import { memberCount, memberNames, type RaftSetup } from "../plan/setup.ts";
import { Answers } from "../rules/answers.ts";
import { checkRefusal } from "../rules/divergence.ts";
import { History } from "../rules/history.ts";
import { Observer } from "../rules/observer.ts";
import { Clocks } from "./clocks.ts";
import { type Envelope, Network } from "./network.ts";
import { Tracer } from "./trace.ts";

export class RaftCluster implements SharedState {
  readonly setup: RaftSetup;
  readonly config: MemberConfig;
  readonly seed: number;
  readonly initialState: MachineState;
  readonly snapshots: MachineState[] = [];
  readonly members: readonly Member[];
  readonly network = new Network();
  readonly clocks: Clocks;
  readonly history: History;
  readonly tracer: Tracer | undefined;
  events = 0;
  digest = 0;
  /** The member whose writes do not finish. */
  stalled: Member | undefined;
  hasChangeRequests = false;
  #lastCommand = 0;

  constructor({ setup, seed, trace }: WorldStart<RaftSetup>) {
    this.setup = setup;
    // Only `compact` steps ask for a compaction, and each of them should get one.
    this.config = { ...defaultMemberConfig, ...setup.config, snapshotEntries: 1 };
    this.seed = seed;
    this.initialState = initialState(setup);
    this.tracer = trace && new Tracer(trace);
    this.members = memberNames.slice(0, memberCount(setup)).map((_name, slot) => new Member(slot, this));
    this.clocks = new Clocks(this.members, this.config, new SimRandom(seed));
    this.history = new History(this.members, this.initialState);
    for (const member of this.members) this.start(member);
  }

  observe(member: Member, raft: Raft, backend: StateBackend): ProcessObserver {
    const { config, history } = this;
    return new Observer({ member, raft, backend, config, history, answers: new Answers(member, config) });
  }

  /** The running leader of the highest term, except one that leads next to its cluster. */
  get leader(): Member | undefined {
    let found: Member | undefined;
    for (const member of this.members) {
      if (!member.isLeader || member.ownHistory !== undefined) continue;
      if ((member.raft?.term ?? 0) > (found?.raft?.term ?? 0)) found = member;
    }
    return found;
  }

  /** A spare can start once its addition is committed. */
  canStart(member: Member): boolean {
    if (member.process !== undefined || member.isStopped) return false;
    const { configuration, removed } = this.history.state;
    return isListed(configuration, member.id) || removed.includes(member.id);
  }

  start(member: Member): void {
    if (!this.canStart(member)) return;
    this.tracer?.line(...act(member.name, member.hasDiverged ? "is started again, and must refuse" : "starts"));
    member.start();
    if (member.hasDiverged) checkRefusal(member);
    this.endStep(member);
  }

  crash(member: Member, seed: number): void {
    if (member.process === undefined) return;
    this.tracer?.crashed(member);
    member.crash(seed);
  }

  send(from: Member, message: RaftMessage): void {
    const receiverId = message.to;
    const to = this.members.find(({ id }) => id === receiverId);
    if (to === undefined || this.network.isCut(from, to)) this.tracer?.lost(message);
    else this.network.inFlight.push({ type: message.type, from, to, message });
  }

  deliver({ from, to, message }: Envelope): void {
    if (to.process === undefined || this.network.isCut(from, to)) {
      this.tracer?.lost(message);
      return;
    }
    this.tracer?.received(message);
    const impossibility = to.process.raft.impossibility(message);
    if (impossibility !== undefined) {
      if (to.ownHistory === undefined && this.history.limit === undefined)
        fail("impossible-message", from, impossibility);
      return;
    }
    this.#beginInput(to)?.receive(message);
    this.#endInput(to);
  }

  /** With `clocks`, the members whose ticks are due earlier tick first. */
  tick(member: Member): void {
    if (!this.setup.clocks) this.clocks.advance(member, 1);
    for (let next: Member | undefined; next !== member;) {
      next = this.setup.clocks ? this.clocks.advanceToNext() : member;
      if (next.process === undefined) continue;
      this.tracer?.line(...act(next.name, `ticks`, { isRoutine: true }));
      next.ticks += 1;
      this.#beginInput(next)?.tick();
      this.#endInput(next);
    }
  }

  /** Finishes the oldest writes. Consecutive writes to the log are reported together. */
  sync(member: Member, writes: number): void {
    const { disk } = member;
    for (let left = Math.min(writes, disk.unfinished.length); left > 0 && member !== this.stalled; left--) {
      const write = disk.finishWrite();
      if (write === undefined) return;
      const next = left > 1 ? disk.unfinished[0] : undefined;
      if (next !== undefined && next.backend === undefined && write.backend === undefined) continue;
      this.tracer?.synced(member, write);
      this.#beginInput(member)?.written(write);
      this.#endInput(member);
    }
  }

  /** @returns false if the request is refused */
  request(member: Member, request: Request): boolean {
    const process = this.#beginInput(member);
    if (process === undefined) return false;
    this.tracer?.request(member, request);
    this.hasChangeRequests ||= request.type === "change";
    const isAccepted = process.request(request);
    this.#endInput(member);
    return isAccepted;
  }

  /** @returns the number of the last command; undefined if the commands are refused */
  write(member: Member, { commands, sizeBytes } = { commands: 1, sizeBytes: 4 }): number | undefined {
    const encoded: Uint8Array[] = [];
    while (encoded.length < commands) encoded.push(encodeNumber(++this.#lastCommand, sizeBytes));
    return this.request(member, { type: "write", commands: encoded }) ? this.#lastCommand : undefined;
  }

  /** @returns false if the read is refused */
  read(member: Member): boolean {
    const { process } = member;
    return process !== undefined && this.request(member, { type: "read", readContext: ++process.lastReadContext });
  }

  /** Carries out the outputs of all inputs since the member's last step. */
  endStep(member: Member): void {
    const { process, plannedCrash, disk } = member;
    if (process === undefined) return;
    const { raft } = process;
    member.batchedInputs = 0;
    const outputs = process.endStep();
    const summary = ((raft.term * 31 + raft.lastIndex) * 31 + raft.commitIndex) * 31 + outputs.length * 8 + member.slot;
    this.digest = (Math.imul(this.digest ^ process.backend.state.hash, 0x01000193) + summary) | 0;
    this.tracer?.state(member, raft);
    for (let position = 0; position < outputs.length; position++) {
      const output = outputs[position] as ProcessOutput;
      if (plannedCrash !== undefined && plannedCrash.outputs-- === 0) {
        this.crash(member, plannedCrash.seed);
        return;
      }
      this.tracer?.output(member, output);
      if (output.message === undefined) disk.unfinished.push(output.write);
      else this.send(member, output.message);
    }
    if (raft.divergence !== undefined || raft.laterIncarnation > 0) this.#exit(member, raft);
    else if (!this.setup.slowDisks && disk.unfinished.length > 0) this.sync(member, 1);
  }

  #beginInput(member: Member): Process | undefined {
    member.process?.beginInput(this.clocks.nowMs(member));
    return member.process;
  }

  #endInput(member: Member): void {
    this.events += 1;
    member.process?.endInput();
    if (member.batchedInputs > 1) member.batchedInputs -= 1;
    else this.endStep(member);
  }

  #exit(member: Member, { divergence, laterIncarnation }: Raft): void {
    this.tracer?.line(
      ...act(
        member.name,
        `exits: ${divergence === undefined ? "a later incarnation exists" : "its history has diverged"}`,
      ),
    );
    member.crash(0);
    if (divergence === undefined) {
      member.disk.incarnation = laterIncarnation;
      return;
    }
    member.disk.history = { ...member.disk.history, divergence: divergence.type };
    member.hasDiverged = true;
    // A supervisor does this.
    this.start(member);
  }
}
