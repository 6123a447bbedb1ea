/*
 * Checks the parts of a member above Raft: replicated state other than keys, messages and replies, streams, requests
 * of operators, and the tasks of a leader. Clients see a bug in these parts only after further faults, or only as a
 * delay. ../../invariants.ts checks Raft.
 */

import type { Input, Output } from "../../../../core/index.ts";
import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import type { MemberHost } from "../machine/member-host.ts";
import { HeldWrites } from "./held-writes.ts";
import { KeptLog } from "./kept-log.ts";
import { LeaderDuties } from "./leader-duties.ts";
import { LostLinks } from "./lost-links.ts";
import { OpenStreams } from "./open-streams.ts";
import { OperatorRequests } from "./operator-requests.ts";
import { OutputRules } from "./output-rules.ts";
import { ReplicatedState, type StatesByIndex } from "./replicated-state.ts";
import { StepWork } from "./step-work.ts";
import type { WatchedProcess } from "./watched-process.ts";

interface ProcessRules {
  readonly outputs: OutputRules;
  readonly links: LostLinks;
  readonly writes: HeldWrites;
  readonly requests: OperatorRequests;
  readonly streams: OpenStreams;
  readonly duties: LeaderDuties;
  readonly log: KeptLog;
  readonly state: ReplicatedState;
  readonly work: StepWork;
}

export class ClusterRules {
  /** The first broken rule. */
  broken: BrokenRule | undefined;
  /** The request that this rule has named. */
  brokenBy: number | undefined;
  /** By slot: the rules of the newest process. */
  readonly #rules: ProcessRules[] = [];
  readonly #states: StatesByIndex = new Map();
  /** By member and incarnation: the number of processes. */
  readonly #starts = new Map<string, number>();

  processStarted({ name, member, config, disk, slot }: MemberHost): void {
    if (member === undefined) return;
    const fail = (rule: string, text: string, requestId?: number): void => {
      if (this.broken !== undefined) return;
      this.broken = { rule, member: name, text: `${name}: ${text}` };
      this.brokenBy = requestId;
    };
    const watched: WatchedProcess = { name, member, config, backend: disk.backend, fail };
    const links = new LostLinks(watched);
    this.#rules[slot] = {
      outputs: new OutputRules(watched),
      links,
      writes: new HeldWrites(watched, links.lost),
      requests: new OperatorRequests(watched, links.lost),
      streams: new OpenStreams(watched),
      duties: new LeaderDuties(watched),
      log: new KeptLog(watched, links.lost),
      state: new ReplicatedState(watched, this.#states),
      work: new StepWork(watched),
    };
    // Two starts from the same disk and clock may get the same random number. Three do with a probability of 2^-36.
    const key = `${name} ${disk.incarnation}`;
    const starts = (this.#starts.get(key) ?? 0) + 1;
    this.#starts.set(key, starts);
    if (starts === 3) fail("incarnation-repeated", `three of its processes had the incarnation ${disk.incarnation}`);
  }

  afterStep(slot: number, inputs: readonly Input[], outputs: readonly Output[], sole: Input | undefined): void {
    const rules = this.#rules[slot];
    if (rules === undefined) return;
    for (let position = 0; position < inputs.length; position++) {
      const input = inputs[position] as Input;
      const { type } = input;
      if (type === "peerMessage") rules.outputs.noteReceived(input.message);
      else if (type === "tick") {
        rules.duties.afterTick(input.nowMs);
        rules.state.afterTick();
      } else if (type === "clientRequest") rules.outputs.checkRequest(input, outputs);
      else if (type === "peerLink") {
        rules.links.note(input);
        rules.requests.noteLink(input);
      } else if (type === "diskSpace") rules.duties.noteDisk(input.isFull);
    }
    rules.outputs.afterStep(outputs);
    rules.work.afterStep(inputs, outputs);
    if (sole !== undefined) rules.links.checkInput(sole, outputs);
    rules.log.afterStep(inputs, outputs);
    rules.writes.afterStep(inputs, outputs);
    rules.requests.afterStep(sole, outputs);
    rules.streams.afterStep(inputs, outputs);
    if (sole?.type === "streamOpened") rules.streams.checkAdmission(sole);
    else if (sole?.type === "clientRequest" && sole.requireLeader) rules.outputs.checkRequiredLeader(sole, outputs);
  }
}
