/*
 * The cluster of a small scenario: the choices in each state, and the state that each choice leads to. A state is a row
 * of integers: the number of each member's state, the used budgets, the number of the path's history, and the messages
 * in flight.
 *
 * Two kinds of choices are omitted because they reach no additional state. A delivery without effect is equal to the
 * loss of the message. A message that can never have an effect again is removed from the messages in flight.
 */

import type { SmallScenario } from "../../../../scenarios/catalog/small/small-scenario.ts";
import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import { CanonicalForm, renamings } from "./canonical-form.ts";
import { type Code, Codebook, codeAt, codeOfCopy, codeOfDelivery, type Move, used } from "./choices.ts";
import { Fingerprint } from "./fingerprint.ts";
import { InFlightMessages, type Row } from "./in-flight-messages.ts";
import { isObsolete, type SmallMemberState, SmallMemberStates, type Transition } from "./member-states.ts";
import { Messages } from "./messages.ts";
import { PathHistories } from "./path-history.ts";
import { Rules } from "./rules.ts";
import { configOf } from "./small-member.ts";

/** "idle": the step had no effect and leads to no new state. "broken": see {@link SmallCluster.broken}. */
export type Stepped = "moved" | "idle" | "broken";

/** Maximum size of a state: 5 members and more messages than any scenario has in flight. */
const cellsMax = 4_096;

export class SmallCluster {
  readonly scenario: SmallScenario;
  readonly messages: Messages;
  readonly memberStates: SmallMemberStates;
  readonly histories: PathHistories;
  /** The most renamings of the members that count as one state. */
  readonly renamingCount: number;
  readonly fingerprint: Fingerprint;
  /** The state after the last step; the next step overwrites it. */
  readonly next: Row = { cells: new Int32Array(cellsMax), length: 0 };
  /** The rule that the last step broke. */
  broken: BrokenRule | undefined;
  readonly #codebook: Codebook;
  readonly #inFlight: InFlightMessages;
  readonly #rules: Rules;
  readonly #checksQuorum: boolean;
  /** By state of the receiver and message: 0 unknown, 1 the message may have an effect, 2 it is obsolete. */
  readonly #obsolete: Uint8Array[] = [];
  /** Positions in a state, after the cells of the members: budgets, history, first message. */
  readonly #budgetAt: number;
  readonly #historyAt: number;
  readonly #messagesAt: number;

  constructor(scenario: SmallScenario) {
    this.scenario = scenario;
    this.#budgetAt = scenario.members;
    this.#historyAt = scenario.members + 1;
    this.#messagesAt = scenario.members + 2;
    const all = renamings(scenario.members);
    this.renamingCount = all.length;
    const canonicalForm = new CanonicalForm(scenario);
    this.messages = new Messages(canonicalForm, all);
    this.memberStates = new SmallMemberStates({ scenario, canonicalForm, renamings: all, messages: this.messages });
    this.histories = new PathHistories(this.memberStates, all);
    this.#codebook = new Codebook(this.messages);
    this.#inFlight = new InFlightMessages(this.messages, scenario.links);
    this.#rules = new Rules({ memberStates: this.memberStates, histories: this.histories, members: scenario.members });
    this.fingerprint = new Fingerprint({
      memberStates: this.memberStates,
      histories: this.histories.numbering,
      messages: this.messages.numbering,
      inFlight: this.#inFlight,
      members: scenario.members,
      renamings: all,
      mayRename: (spent) => this.#mayRename(spent),
    });
    this.#checksQuorum = configOf(scenario).checkQuorum;
  }

  /** The first state of every path. */
  start(): Row {
    const { members, start } = this.scenario;
    const cells = new Int32Array(this.#messagesAt);
    for (let slot = 0; slot < members; slot++) cells[slot] = this.memberStates.start(slot).number;
    cells[this.#historyAt] = this.histories.start();
    const blank = { cells, length: cells.length };
    return start === "blank" ? blank : this.#led(blank);
  }

  /** All choices in a state. Their order depends only on the state. */
  choices(state: Row): readonly Code[] {
    const { members, budgets } = this.scenario;
    const spent = state.cells[this.#budgetAt] as number;
    const codes: Code[] = [];
    const may = (name: keyof typeof budgets): boolean => used(spent, name) < budgets[name];
    for (let slot = 0; slot < members; slot++) {
      const local = this.localAt(state, slot);
      const leads = local.role === "leader";
      if (may("timeouts") && (!leads || this.#checksQuorum)) codes.push(codeAt("timeout", slot));
      if (leads && may("heartbeats")) codes.push(codeAt("heartbeat", slot));
      if (local.hasPendingWrites) codes.push(codeAt("persist", slot));
      if (may("crashes")) codes.push(codeAt("crash", slot));
      if (may("wipes") && this.#isRemembered(state, slot)) codes.push(codeAt("wipe", slot));
      if (leads && may("writes")) codes.push(codeAt("write", slot, used(spent, "writes")));
      if (leads && may("reads")) codes.push(codeAt("read", slot, used(spent, "reads")));
      if (leads && may("transfers")) {
        for (let to = 0; to < members; to++) if (to !== slot) codes.push(codeAt("transfer", slot, to));
      }
    }
    const mayCopy = may("copies");
    for (let at = this.#messagesAt; at < state.length; at++) {
      const message = state.cells[at] as number;
      // Equal messages are tried once: on an ordered link the first is followed by more messages, otherwise there is no
      // difference.
      if (this.#isRepeated(state, at)) continue;
      codes.push(codeOfDelivery(message));
      if (mayCopy) codes.push(codeOfCopy(message));
    }
    return codes;
  }

  localAt(state: Row, slot: number): SmallMemberState {
    return this.memberStates.at(state.cells[slot] as number);
  }

  stepOf(code: Code): Move {
    return this.#codebook.stepOf(code);
  }

  /** Computes {@link next}, when the step leads to another state. */
  step(state: Row, code: Code): Stepped {
    const step = this.#codebook.stepOf(code);
    const { slot } = step;
    const from = this.localAt(state, slot);
    const transition = this.memberStates.step(from, step);
    const { to, sent, heard, broken } = transition;
    if (broken !== undefined) {
      this.broken = { rule: broken.rule, text: `member ${slot + 1}: ${broken.text}` };
      return "broken";
    }
    const isDelivery = step.message !== undefined;
    if (isDelivery && to === from && sent.length === 0 && heard === undefined) return "idle";
    const { next } = this;
    for (let cell = 0; cell < this.#messagesAt; cell++) next.cells[cell] = state.cells[cell] as number;
    next.length = this.#messagesAt;
    next.cells[slot] = to.number;
    next.cells[this.#budgetAt] = (state.cells[this.#budgetAt] as number) + step.cost;
    this.broken = this.#check(next, step, from, transition);
    if (this.broken !== undefined) return "broken";
    this.#updateMessages(state, step, sent);
    return "moved";
  }

  /** Numbers of the messages in flight. */
  inFlight(state: Row): readonly number[] {
    return Array.from(state.cells.subarray(this.#messagesAt, state.length));
  }

  /**
   * Whether the members are interchangeable on every path that has used these budgets. Only the tick of a leader depends
   * on the order of ids: it selects whose entries the next heartbeats report. That matters only to members that ask.
   */
  #mayRename(spent: number): boolean {
    const { asksOthers, budgets } = this.scenario;
    if (!asksOthers) return true;
    if (used(spent, "heartbeats") < budgets.heartbeats) return false;
    return !this.#checksQuorum || used(spent, "timeouts") === budgets.timeouts;
  }

  /** Lets member 1 become leader and delivers all messages, oldest first. None of this uses budgets. */
  #led(blank: Row): Row {
    const { members, start } = this.scenario;
    let state = blank;
    let heartbeats = start === "told" ? members : 0;
    for (let count = 0; count < 1_000; count++) {
      let code: Code | undefined;
      for (let slot = 0; slot < members && code === undefined; slot++) {
        if (this.localAt(state, slot).hasPendingWrites) code = codeAt("persist", slot);
      }
      const message = state.cells[this.#messagesAt];
      if (code === undefined && state.length > this.#messagesAt) code = codeOfDelivery(message as number);
      if (code === undefined && this.localAt(state, 0).role === "leader") {
        if (heartbeats === 0) return state;
        heartbeats -= 1;
        code = codeAt("heartbeat", 0);
      }
      const stepped = this.step(state, code ?? codeAt("timeout", 0));
      if (stepped === "broken") throw new Error(`the start breaks ${this.broken?.rule}: ${this.broken?.text}`);
      const cells = stepped === "moved" ? this.next.cells.slice(0, this.next.length) : without(state, this.#messagesAt);
      cells[this.#budgetAt] = 0;
      state = { cells, length: cells.length };
    }
    throw new Error(`scenario ${this.scenario.name} cannot start led: member 1 wins no election`);
  }

  /**
   * Checks the rules and stores the path's new history in the next state.
   *
   * @returns the broken rule, if any
   */
  #check(next: Row, step: Move, from: SmallMemberState, transition: Transition): BrokenRule | undefined {
    const { to } = transition;
    if (from.recoveryStatus === "checking" && to.recoveryStatus === "normal" && this.#mustNoticeLoss(next)) {
      const text = `member ${step.slot + 1} does not recover, although the others know that its disk was not empty`;
      return { rule: "loss-unnoticed", text };
    }
    if (to.log !== from.log) {
      const unmatched = this.#rules.unmatched(next, step.slot);
      if (unmatched !== undefined) return unmatched;
    }
    if (!transition.changesHistory) return undefined;
    const before = next.cells[this.#historyAt] as number;
    const after = this.histories.after(before, from, transition, step.choice);
    if (after.broken !== undefined) return { ...after.broken, text: `member ${step.slot + 1}: ${after.broken.text}` };
    if (after.number === before) return undefined;
    next.cells[this.#historyAt] = after.number;
    const incomplete = this.#rules.incomplete(next, after.number);
    // When disks may be wiped, entries may be on fewer disks until they are recovered from other members.
    if (incomplete !== undefined || this.scenario.budgets.wipes > 0) return incomplete;
    return this.#rules.undurable(next, { before, after: after.number });
  }

  /** Whether the only restart so far has emptied a disk. All others remembered its member then, and still do. */
  #mustNoticeLoss(state: Row): boolean {
    const spent = state.cells[this.#budgetAt] as number;
    return used(spent, "wipes") === 1 && used(spent, "crashes") === 0;
  }

  /** Updates the messages in flight, without obsolete ones. */
  #updateMessages(state: Row, step: Move, sent: readonly number[]): void {
    const { next } = this;
    const { slot, message } = step;
    const local = next.cells[slot] as number;
    // If a disk may still be wiped, its member can return to its first state, in which every message may have an
    // effect.
    const keepsAll = used(next.cells[this.#budgetAt] as number, "wipes") < this.scenario.budgets.wipes;
    const isKept = (one: number): boolean =>
      keepsAll || this.messages.slotOf(one) !== slot || !this.#isObsolete(local, one);
    let position = state.length;
    if (message !== undefined) {
      position = this.#messagesAt;
      while (state.cells[position] !== message) position += 1;
    }
    this.#inFlight.take(state, { start: this.#messagesAt, position, isCopied: step.kind === "copy" }, next, isKept);
    for (let at = 0; at < sent.length; at++) {
      const fresh = sent[at] as number;
      if (!keepsAll && this.#isObsolete(next.cells[this.messages.slotOf(fresh)] as number, fresh)) continue;
      if (next.length === cellsMax) throw new Error(`scenario ${this.scenario.name}: too many messages are in flight`);
      this.#inFlight.send(next, this.#messagesAt, fresh);
    }
  }

  /** Whether an equal message comes earlier, so that its delivery was tried. */
  #isRepeated(state: Row, at: number): boolean {
    for (let earlier = this.#messagesAt; earlier < at; earlier++) {
      if (state.cells[earlier] === state.cells[at]) return true;
    }
    return false;
  }

  /** Whether every other member remembers a vote or an entry of this one. */
  #isRemembered(state: Row, slot: number): boolean {
    for (let other = 0; other < this.scenario.members; other++) {
      if (other !== slot && !this.memberStates.remembers(this.localAt(state, other), slot)) return false;
    }
    return true;
  }

  #isObsolete(local: number, message: number): boolean {
    let known = this.#obsolete[local];
    if (known === undefined || message >= known.length) {
      const larger = new Uint8Array(Math.max(64, 2 * message));
      if (known !== undefined) larger.set(known);
      known = larger;
      this.#obsolete[local] = known;
    }
    if (known[message] === 0)
      known[message] = isObsolete(this.memberStates.at(local), this.messages.at(message)) ? 2 : 1;
    return known[message] === 2;
  }
}

/** The state without its first message in flight. */
function without(state: Row, messagesAt: number): Int32Array {
  const cells = new Int32Array(state.length - 1);
  cells.set(state.cells.subarray(0, messagesAt));
  cells.set(state.cells.subarray(messagesAt + 1, state.length), messagesAt);
  return cells;
}
