/*
 * The one cycle of each fault on an operator's nodes:
 *
 * 1. The untouched nodes serve, and the fault leaves the quorum if the file demands that.
 * 2. The repair is armed, the commands run, and the drill sees their effect.
 * 3. The repair runs, and lasts until each node serves. While other faults are active, step 1 of the next one waits instead.
 *
 * One observer probes all nodes meanwhile, and each step waits for its tracks.
 * Any failure halts the cycle. Only repairs follow then, and the run goes on to its verdict.
 */

import { type Fault, isRepair } from "../../../../scenarios/plan/faults/faults.ts";
import { isSignal, statusText } from "../../../../scenarios/run/exit.ts";
import { type FaultResult, skipped } from "../../../../scenarios/run/faults/fault-effect.ts";
import { roleNote } from "../../../../scenarios/run/faults/fault-targets.ts";
import type { FaultCycle } from "../../../../scenarios/run/faults/machines.ts";
import { shutdownResultOf } from "../../../../scenarios/run/faults/makers/processes.ts";
import { halted } from "../../../../scenarios/run/faults/paced-faults.ts";
import { type End, killedBy } from "../../../../scenarios/run/process-ends.ts";
import { Signal, type Work } from "../../../../scenarios/run/work.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import type { ProcessState } from "../../../cluster/process/supervisor.ts";
import { workOf } from "../../../drill/load/work-promises.ts";
import { CommandError } from "../control/node-commands.ts";
import { damages } from "../file/damages.ts";
import { nodeFaultsOf, type Place } from "../file/fault-rows.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { majorityOf, servingOf } from "../file/quorum.ts";
import { FaultLengths } from "../observe/fault-lengths.ts";
import { disturbs, Health } from "../observe/health.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Nodes } from "../observe/node-service.ts";
import { probeMs } from "../observe/probes.ts";
import { Steady } from "../observe/steady.ts";
import { type Effect, makeWithEffect } from "./fault-effect.ts";
import type { NodeProcesses } from "./node-processes.ts";
import { Recovery } from "./recovery.ts";

/** The time in which the journal shows the exit of a stopped server. */
const exitLoggedWithinMs = 5_000;
/** The usual time from the beginning of a repair until its node answers. */
const repairTakesMs = 5_000;

/** What the table of faults has decided for one fault. */
export interface Order {
  readonly places: readonly Place[];
  readonly repairs: readonly NodeFault[];
}

export class NodeCycle implements Omit<FaultCycle, "carryOut"> {
  readonly halt = new Signal();
  readonly slowness: number;
  /** The faults whose commands have succeeded. */
  readonly made: NodeFault[] = [];
  /** Why the cycle has halted, in order. */
  readonly problems = new Set<string>();
  /** A sentence for each fault whose command has succeeded without an effect. */
  readonly faultsWithoutEffect: string[] = [];
  readonly recovery: Recovery;
  readonly health: Health;
  readonly lengths: FaultLengths;
  readonly #nodes: Nodes;
  readonly #processes: NodeProcesses;
  readonly #observer: NodeObserver;
  readonly #steady: Steady;
  /** The nodes that have got their one start after a crash. */
  readonly #restarted = new Set<Node>();
  readonly #ending = new AbortController();
  /** The step in progress. After Ctrl-C, it must end before the last repairs begin. */
  #step: Promise<unknown> = Promise.resolve();
  #isHealing = false;

  constructor(nodes: Nodes, processes: NodeProcesses, observer: NodeObserver) {
    this.#nodes = nodes;
    this.slowness = observer.slowness;
    this.#processes = processes;
    this.#observer = observer;
    this.#steady = new Steady(nodes.file, this.#fail);
    this.health = new Health(nodes, observer, this.#fail);
    this.lengths = new FaultLengths(this.slowness * repairTakesMs);
    this.recovery = new Recovery(nodes, { processes, observer, health: this.health, onFailure: this.#fail });
    processes.onSurprise = this.#noteEnd;
  }

  /** The state that the faults have given the node, unless it has returned before their repair. */
  stateOf(name: string): ProcessState {
    const { control } = this.#nodes;
    const stops = control.due.filter(({ node, damage }) => node.name === name && damages[damage].state !== undefined);
    return stops.every((fault) => this.lengths.isOver(fault)) ? "running" : control.stateOf(name);
  }

  /** The last end of the node's server, with its excuse. */
  endOf(name: string): End | undefined {
    const { end } = this.#processes.of({ name });
    if (end === undefined || end.reason === "killed") return end;
    // The journal does not name the sender, which may be the operator's command for another node. The run is unknown then.
    const mayBeHit = isSignal(end.status, "SIGKILL") && this.#hasOwnFault();
    return mayBeHit ? { ...end, reason: "ownFailure" } : this.recovery.excused(name, end);
  }

  prepare(fault: Fault): Work<string | undefined> {
    return this.#inTurn(async () => {
      await this.health.untilCutIsJudged(this.#ending.signal);
      if (isRepair(fault)) return undefined;
      await this.#untilHealthy();
      return this.#ending.signal.aborted ? halted : undefined;
    });
  }

  carryOut(fault: Fault, { places, repairs }: Order, decided: FaultResult): Work<FaultResult> {
    return this.#inTurn(async () => {
      const faults = nodeFaultsOf(fault, places);
      this.#isHealing = fault.fault === "healAll";
      const reason = (await this.#repair((it) => repairs.includes(it))) ?? this.#whyUnsafe(faults);
      if (reason !== undefined) return skipped(reason, decided.members);
      const madeBefore = this.made.length;
      const { lack, isUnproven } = await this.#make(faults).catch(async (error: unknown): Promise<Effect> => {
        if (!(error instanceof CommandError)) throw error;
        this.#fail(error.message);
        await this.recovery.undoUnstartedRestore();
        return { lack: error.message };
      });
      // A restore begins with a kill.
      const part = this.made.length > madeBefore ? "killed, but not restored: " : "";
      if (lack !== undefined) return skipped(part + lack, decided.members);
      return { ...this.#described(fault, faults[0], decided), ...(isUnproven && { isUnproven }) };
    });
  }

  settle(): Work {
    return this.#inTurn(async () => {
      if (!this.#isHealing && this.#nodes.control.due.some(disturbs)) return;
      await this.recovery.untilServing();
      if (this.#isHealing) await this.#untilHealthy();
    });
  }

  isAway(name: string): boolean {
    return [...this.recovery.away].some((node) => node.name === name);
  }

  /** Repairs the faults that an interruption has left, and waits until the nodes serve. */
  async close(): Promise<void> {
    this.#ending.abort();
    await Promise.allSettled([this.#step]);
    await this.#nodes.control.endFaults();
    await this.recovery.undoUnstartedRestore();
    await this.#repair((it) => disturbs(it) || it.damage === "jump-clock");
    await this.recovery.untilServing();
    await this.#steady.close();
    this.#processes.onSurprise = undefined;
  }

  /** The nodes come last, because `steady` can take long. */
  async #untilHealthy(): Promise<void> {
    const { signal } = this.#ending;
    if (!signal.aborted) await this.#steady.run();
    await this.health.untilHealthy(signal);
  }

  #hasOwnFault(): boolean {
    return (
      this.#nodes.control.due.some((it) => disturbs(it) && it.damage in it.node.commands) &&
      this.recovery.restoring === undefined
    );
  }

  #inTurn<Result>(step: () => Promise<Result>): Work<Result> {
    return workOf(() => {
      const done = step();
      this.#step = done;
      return done;
    });
  }

  readonly #fail = (problem: string): void => {
    if (this.problems.size === 0) process.stderr.write(`faultline: making no further fault: ${problem}\n`);
    this.problems.add(problem);
    this.#ending.abort();
    this.halt.abort();
  };

  /** A node that an operator has stopped stays down. A crashed one gets one start. */
  readonly #noteEnd = (node: Node, { status, wasAsked }: End): void => {
    if (this.recovery.restoring?.node === node) return;
    if (!wasAsked && !this.#restarted.has(node)) {
      this.#restarted.add(node);
      this.#nodes.control.owe({ node, damage: "kill" });
      this.health.recovering.add(node);
    }
    const what = wasAsked ? "was stopped" : `has exited (${statusText(status)})`;
    if (wasAsked || isSignal(status, "SIGKILL")) this.health.noteHit(node, what);
    else this.#fail(`${node.name} ${what}, but not by the drill`);
  };

  /** Returns why a repair was given up. */
  async #repair(isChosen: (fault: NodeFault) => boolean): Promise<string | undefined> {
    const { control } = this.#nodes;
    const chosen = control.due.filter(isChosen);
    const down = chosen.filter(({ damage }) => damages[damage].state === "down");
    const isLast = control.due.filter(disturbs).every(isChosen) && this.recovery.restoring === undefined;
    this.lengths.noteRepair(chosen, isLast);
    if (chosen.length > 0) this.health.noteRepair();
    const problems = await control.repair(isChosen);
    for (const { node } of down) if (control.stateOf(node.name) !== "down") this.#processes.noteStartCommand(node);
    for (const problem of problems) this.#fail(problem);
    return problems[0];
  }

  #whyUnsafe(faults: readonly NodeFault[]): string | undefined {
    const [{ file, control }, [first]] = [this.#nodes, faults];
    if (first === undefined) return undefined;
    if (this.#ending.signal.aborted) return halted;
    const { restoring, restored } = this.recovery;
    if (restoring !== undefined) return `${restoring.node.name} has not yet recovered from its restore`;
    const active = control.due.filter(disturbs);
    if (first.damage === "restore") {
      if (restored !== undefined) return "a run restores only one node, once";
      if (active.some(({ node, peer }) => node !== first.node || peer))
        return "a restore needs all other nodes and links";
    }
    // The repair of the clock is in the node's memory.
    const hasJumped = ({ node }: NodeFault) => control.due.some((it) => it.node === node && it.damage === "jump-clock");
    if (first.damage === "reboot" && faults.some(hasJumped)) return "a reboot could keep the node's wrong clock";
    // A copy pauses its node, and a node that still starts is no part of a quorum.
    const absent = [
      ...(first.copy === undefined ? [] : [first.node]),
      ...[...this.health.recovering].filter((node) => this.recovery.stopped.has(node)),
    ].map((node) => ({ node, damage: "pause" as const }));
    const keepsQuorum = majorityOf(file, [...active, ...faults, ...absent]).length > 0;
    return keepsQuorum || !file.keepsQuorum ? undefined : "it would take the quorum, which keep-quorum forbids";
  }

  /** @throws CommandError */
  async #make(faults: readonly NodeFault[]): Promise<Effect> {
    const [{ file, control }, [first]] = [this.#nodes, faults];
    if (first === undefined) return {};
    if (first.damage === "restore") {
      const lack = await this.#prepareRestore(first.node);
      if (lack !== undefined) return { lack };
      this.recovery.beginRestore(first);
    }
    if (first.damage === "copy") {
      const lack = await this.#handOver(first.node);
      if (lack !== undefined) return { lack };
      await this.recovery.noteCopy();
    }
    const serving = servingOf(file, [...control.due, ...faults]);
    const away = faults.flatMap(({ node, peer }) => (peer === undefined || !serving.includes(node) ? node : []));
    const ending = faults.filter(({ damage }) => damages[damage].state === "down");
    for (const { node, damage } of ending) {
      this.#processes.of(node).expect(damage === "stop" ? "stop" : "kill");
      this.recovery.stopped.add(node);
    }
    const commandMs = performance.now();
    const effect = await this.health.during(first.damage, away, () =>
      makeWithEffect(this.#nodes, this.#observer, faults),
    );
    if (effect.lack !== undefined) {
      // The command may have hit something else, so it must not run again.
      this.faultsWithoutEffect.push(effect.lack);
      this.#fail(effect.lack);
      return effect;
    }
    this.made.push(...faults);
    if (first.damage === "copy") this.lengths.addEnded(effect.visible ?? [], commandMs);
    else this.lengths.add(effect.visible ?? [], commandMs);
    if (first.damage === "restore" && first.node.commands.restore !== undefined) this.#processes.skipLog(first.node);
    await Promise.all(ending.map((fault) => this.#noteOwnEnd(fault)));
    return effect;
  }

  /**
   * Moves the leadership away from a node that a copy will pause. The pause of a leader would stop all writes until an
   * election, which the plan has not asked for.
   *
   * @returns why the copy must not follow
   */
  async #handOver(node: Node): Promise<string | undefined> {
    const { file, control, service } = this.#nodes;
    const majority = majorityOf(file, control.due);
    if (!majority.includes(node) || (await service.cluster.leader(probeMs)) !== node.name) return undefined;
    const others = majority.filter((it) => it !== node && !this.recovery.away.has(it));
    try {
      const leader = await service.moveLeadership?.([...others, node]);
      this.recovery.notes.push(`the drill moved the leadership from ${node.name} to ${leader} before the copy`);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.recovery.notes.push(
        `the copy may have paused the leader ${node.name}, because the leadership could not be moved: ${error.message}`,
      );
    }
    await this.#untilHealthy();
    return this.#ending.signal.aborted ? halted : undefined;
  }

  /**
   * Kills the node, and waits for a linearizable read at each other one. Without that, a restore could lose the operator's
   * data: n1 and n2 have committed an entry, n1 gets its old data, and n1 then elects n3, which lacks the entry.
   *
   * @returns why the restore must not follow
   */
  async #prepareRestore(node: Node): Promise<string | undefined> {
    const isDown = this.#nodes.control.stateOf(node.name) === "down";
    const { lack } = await this.#make(isDown ? [] : [{ node, damage: "kill" }]);
    await this.#untilHealthy();
    return lack ?? (this.#ending.signal.aborted ? halted : undefined);
  }

  async #noteOwnEnd({ node, damage }: NodeFault): Promise<void> {
    const server = this.#processes.of(node);
    const endMs = performance.now() + (damage === "stop" && node.supervisor !== undefined ? exitLoggedWithinMs : 0);
    await this.#observer.until((nowMs) => server.end !== undefined || nowMs >= endMs);
    const killed = killedBy(damage === "reboot" ? "powerLoss" : "SIGKILL");
    server.ended(damage === "stop" ? { ...killed, status: { type: "unseen" } } : killed);
  }

  /** The table names a signal, but the drill does not know what the operator's own command has sent. */
  #described(fault: Fault, made: NodeFault | undefined, decided: FaultResult): FaultResult {
    if (made === undefined || damages[made.damage].state === undefined) return decided;
    const [{ node, damage }, target] = [made, "target" in fault ? fault.target : "all"];
    const { end } = this.#processes.of(node);
    if (damage === "stop" && end?.wasAsked)
      return shutdownResultOf(node.name, end, { target, withinMs: 0 }, "the command stop");
    const isKnown = damage !== "stop" && !(damage in node.commands);
    return isKnown ? decided : { ...decided, detail: `the command ${damage}${roleNote(target)}` };
  }
}
