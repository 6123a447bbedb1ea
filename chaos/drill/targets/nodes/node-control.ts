/*
 * Makes faults on the nodes, and keeps the list of repairs that are due. A repair enters the list before its fault is
 * made, because a command that fails or is interrupted may still take effect.
 *
 * A repair can overtake its fault: ssh loses its connection during `kill`, `start` finds the service running, and then
 * `kill` ends it. Such a fault therefore stays due until a repair has begun after the time limit of its command.
 */
import { setTimeout as pause } from "node:timers/promises";
import { shellWord } from "../../../../core/text.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import type { ProcessState } from "../../../cluster/process/supervisor.ts";
import { DueRepairs, repairPauseSeconds } from "./due-repairs.ts";
import { CommandError, commandOf, type NodeCommand, type NodeFault, runCommand } from "./node-commands.ts";
import { type Damage, type Node, type NodesFile, repairOf } from "./nodes-file.ts";

/** For a repair that reaches its node and fails there. */
const failedRepairsMax = 3;

export class NodeControl {
  readonly #file: NodesFile;
  /** The faults that are not repaired, each with the time until which its command may run (milliseconds since 1970). */
  readonly #active = new Map<NodeFault, number>();
  readonly #stored: DueRepairs;
  /** Commands run in order on each node, and at the same time on different nodes: a start may wait for a quorum. */
  readonly #queues = new Map<Node, Promise<unknown>>();
  #isClosing = false;
  /** The last repair that succeeded on each node. */
  readonly lastRepairs = new Map<Node, NodeCommand>();

  /** @param directory receives the script with the due repairs */
  constructor(file: NodesFile, directory: string | undefined) {
    this.#file = file;
    this.#stored = new DueRepairs(directory, file.commandSeconds);
  }

  /** The faults that are not repaired. Starts come last, because a service may wait for its peers. */
  get due(): NodeFault[] {
    return [...this.#active.keys()].sort((a, b) => Number(a.damage === "kill") - Number(b.damage === "kill"));
  }

  /** As far as the drill caused it. */
  stateOf(name: string): ProcessState {
    const has = (damage: Damage) => this.due.some((it) => it.node.name === name && it.damage === damage);
    return has("kill") ? "down" : has("pause") ? "paused" : "running";
  }

  /** Makes those faults that are not active yet. @throws ClusterError when a command fails */
  async make(faults: readonly NodeFault[]): Promise<void> {
    const { commandSeconds } = this.#file;
    await this.#forEach(faults, async (fault) => {
      const { node, damage, peer } = fault;
      const own = this.due.filter((other) => other.node === node);
      if (this.#isClosing || own.some((other) => other.damage === damage && other.peer === peer)) return;
      this.#active.set(fault, Date.now() + commandSeconds * 1_000);
      this.#store();
      await runCommand(commandOf(this.#file, fault, damage), commandSeconds).catch((error: unknown) => {
        if (!isUnknown(error)) this.#active.set(fault, 0);
        throw error;
      });
      this.#active.set(fault, 0);
      if (damage === "kill") for (const other of own) if (other.damage === "pause") this.#active.delete(other);
    });
  }

  /** @returns the names of the nodes that had such a fault @throws ClusterError when a command fails */
  async repair(isChosen: (fault: NodeFault) => boolean = () => true): Promise<string[]> {
    const faults = this.due.filter(isChosen);
    await this.#forEach(faults, async (fault) => {
      if (!this.#active.has(fault)) return;
      const beganMs = Date.now();
      await runCommand(this.#repairOf(fault), this.#file.commandSeconds);
      this.lastRepairs.set(fault.node, this.#repairOf(fault));
      // A command without {peer} repairs all links of its node.
      for (const other of faults) {
        const isSame = other.node === fault.node && this.#repairLine(other) === this.#repairLine(fault);
        if (isSame && (this.#active.get(other) ?? 0) <= beganMs) this.#active.delete(other);
      }
    });
    return [...new Set(faults.map(({ node }) => node.name))];
  }

  /** Repairs everything and makes no more faults. @throws ClusterError with the commands that are still due */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled(this.#queues.values());
    const endMs = Math.max(Date.now(), ...this.#active.values()) + this.#file.commandSeconds * 1_000;
    const problems = await Promise.all(this.#file.nodes.map((node) => this.#repairUntil(node, endMs)));
    this.#stored.leaveToOperator();
    if (this.#active.size === 0) return;
    const { path } = this.#stored;
    throw new ClusterError(
      [
        `the nodes are not repaired: ${problems.flat().join("; ")}; run:`,
        ...new Set(this.due.map((fault) => `  ${this.#repairLine(fault)}`)),
        ...(path === undefined ? [] : [`or run them all with: sh ${shellWord(path)}`]),
      ].join("\n"),
    );
  }

  /** Repeats the repairs of one node, and tells the operator why. @returns why it gave up; nothing after a success */
  async #repairUntil(node: Node, endMs: number): Promise<string[]> {
    const isOwn = (fault: NodeFault): boolean => fault.node === node;
    for (let attempt = 0, failures = 0; ; attempt++) {
      const beganMs = Date.now();
      const failure = await this.repair(isOwn).then(
        () => undefined,
        (error: Error) => error,
      );
      const due = this.due.filter(isOwn);
      if (due.length === 0) return [];
      const problem = failure?.message ?? `${node.name}: the command of a fault may still be running`;
      const isSettled = due.every((fault) => (this.#active.get(fault) ?? 0) <= beganMs);
      if (isSettled && !isUnknown(failure)) failures++;
      if (failures === failedRepairsMax || beganMs >= endMs) return [problem];
      if (attempt === 0) {
        const lines = [...new Set(due.map((fault) => `  ${this.#repairLine(fault)}\n`))].join("");
        const seconds = Math.ceil((endMs - Date.now()) / 1_000);
        process.stderr.write(`faultline: ${problem}; repeating these due repairs for up to ${seconds} s:\n${lines}`);
      }
      await pause(repairPauseSeconds * 1_000);
    }
  }

  /** Finishes all work, then throws the first error. */
  async #forEach(faults: readonly NodeFault[], work: (fault: NodeFault) => Promise<void>): Promise<void> {
    const all = faults.map((fault) => {
      const done = Promise.allSettled([this.#queues.get(fault.node)])
        .then(() => work(fault))
        .finally(() => this.#store());
      this.#queues.set(fault.node, done);
      return done;
    });
    await Promise.allSettled(all);
    await Promise.all(all);
  }

  readonly #repairOf = (fault: NodeFault) => commandOf(this.#file, fault, repairOf[fault.damage]);
  readonly #repairLine = (fault: NodeFault): string => this.#repairOf(fault).line;

  #store(): void {
    this.#stored.set(
      this.#file.nodes.flatMap((node) => {
        const due = this.due.filter((fault) => fault.node === node);
        const unsettledUntilMs = Math.max(...due.map((fault) => this.#active.get(fault) ?? 0));
        const commands = [...new Map(due.map((fault) => [this.#repairLine(fault), this.#repairOf(fault)])).values()];
        return due.length === 0 ? [] : [{ name: node.name, commands, unsettledUntilMs }];
      }),
    );
  }
}

const isUnknown = (error: unknown): boolean => error instanceof CommandError && error.isOutcomeUnknown;
