/*
 * Makes faults on the nodes, and keeps the list of repairs that are due. A repair enters the list before its fault is
 * made, because a command that fails or is interrupted may still take effect.
 *
 * A repair can overtake its fault: ssh loses its connection during `kill`, `start` finds the service running, and then
 * `kill` ends it. Such a fault therefore stays due until a repair has begun after the time limit of its command. The
 * preset needs no such wait, because its nodes keep their own lists.
 */
import { setTimeout as pause } from "node:timers/promises";
import { shellWord } from "../../../../core/text.ts";
import type { ProcessState } from "../../../cluster/process/supervisor.ts";
import { damageNames, damages } from "../file/damages.ts";
import type { DrilledFile, NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { notesIn } from "../preset/links.ts";
import { DueRepairs, repairPauseSeconds } from "./due-repairs.ts";
import {
  CommandError,
  commandOn,
  faultCommandOf,
  type NodeCommand,
  repairCommandOf,
  runCommand,
} from "./node-commands.ts";
import { type Difference, differencesOf, type NodeFacts, readFacts } from "./node-facts.ts";

type Choice = (fault: NodeFault) => boolean;

/** For a repair that reaches its node and fails there. */
const failedRepairsMax = 3;

export class NodeControl {
  readonly #file: DrilledFile;
  /** The faults that are not repaired, each with the time until which its command may run (milliseconds since 1970). */
  readonly #active = new Map<NodeFault, number>();
  readonly #stored: DueRepairs;
  /** Commands run in order on each node, and at the same time on different nodes: a start may wait for a quorum. */
  readonly #queues = new Map<Node, Promise<unknown>>();
  /** A repair of these nodes was given up, so each further one gets only one attempt. */
  readonly #givenUp = new Set<Node>();
  /** The start and the discards of a node whose own `restore` has not finished. A copy may be its only complete data. */
  #withheld: readonly NodeFault[] = [];
  #isClosing = false;
  /** The facts of each node with a login before the first command. */
  #before: Promise<Map<Node, NodeFacts>> | undefined;
  /** The faults whose commands may have had an effect. */
  readonly #tried = new Set<NodeFault>();
  readonly #notes = new Set<string>();
  /** The last repair that succeeded on each node. */
  readonly lastRepairs = new Map<Node, NodeCommand>();

  /** @param directory receives the script with the due repairs */
  constructor(file: DrilledFile, directory: string | undefined) {
    this.#file = file;
    this.#stored = new DueRepairs(directory, file.commandSeconds);
  }

  /** The faults that are not repaired, in the order of their repairs. */
  get due(): NodeFault[] {
    return [...this.#active.keys()].sort((a, b) => damageNames.indexOf(a.damage) - damageNames.indexOf(b.damage));
  }

  /** As far as the drill caused it. */
  stateOf(name: string): ProcessState {
    return this.due.flatMap((it) => (it.node.name === name && damages[it.damage].state) || []).at(-1) ?? "running";
  }

  /** @throws CommandError */
  async make(faults: readonly NodeFault[]): Promise<void> {
    const { commandSeconds } = this.#file;
    this.#before ??= this.#readFacts();
    await this.#before;
    await this.#forEach(faults, async (fault) => {
      const { node, damage, peer } = fault;
      const own = this.due.filter((other) => other.node === node);
      const isCut = damage === "cut" && own.some((other) => other.damage === damage && other.peer === peer);
      if (this.#isClosing || isCut) return;
      const command = faultCommandOf(this.#file, fault);
      const hasTimer = node.supervisor !== undefined && command.route !== undefined;
      const isOwnRestore = damage === "restore" && "restore" in node.commands;
      if (isOwnRestore) this.#withheld = own.filter((other) => other.damage !== "arm" && other.damage !== "jump-clock");
      this.owe(fault, hasTimer ? 0 : Date.now() + commandSeconds * 1_000);
      this.#tried.add(fault);
      await runCommand(command, commandSeconds).catch(async (error: unknown) => {
        // The node's timer and drop-in may be those of another drill.
        if (damage === "arm") this.#tried.delete(fault);
        if (!isUnknown(error)) this.owe(fault);
        // The node's timer has the start too. If the node cannot be reached, the first error says more.
        const releases = this.#withheld.flatMap((it) => repairCommandOf(this.#file, it, false) ?? []);
        await Promise.allSettled(releases.map((release) => runCommand(release, commandSeconds)));
        throw error;
      });
      if (isOwnRestore) this.#withheld = [];
      this.owe(fault);
      if (damages[damage].state !== "down") return;
      for (const other of own) if (other.damage === "pause") this.#active.delete(other);
    });
  }

  /** Adds the repair of a fault to the list, if it has one. The drill also owes a start to a node that has crashed. */
  owe(fault: NodeFault, unsettledUntilMs = 0): void {
    if (repairCommandOf(this.#file, fault) !== undefined) this.#active.set(fault, unsettledUntilMs);
    this.#store();
  }

  /**
   * Repeats the repairs until they succeed, for example while a machine boots.
   *
   * @param isNeeded false: the preset only takes them from its timer
   * @returns why it has given up, for each such node
   */
  async repair(isChosen: Choice, isNeeded = true): Promise<string[]> {
    const endMs = Math.max(Date.now(), ...this.#active.values()) + this.#file.commandSeconds * 1_000;
    const problems = this.#file.nodes.map(async (node) => {
      const isOwn: Choice = (fault) => fault.node === node && isChosen(fault) && !this.#withheld.includes(fault);
      const problem = await this.#repairUntil(isOwn, this.#givenUp.has(node) ? 0 : endMs, isNeeded);
      if (problem !== undefined) this.#givenUp.add(node);
      return problem ?? [];
    });
    return (await Promise.all(problems)).flat();
  }

  /** Waits for the commands in progress. Later faults are not made. */
  async endFaults(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled(this.#queues.values());
  }

  /** Repairs everything, and compares the nodes with their start. Returns what has failed or changed, and what the operator must then run. */
  async close(): Promise<{ problems: string[]; commands: string[]; notes: string[] }> {
    await this.endFaults();
    const problems = await this.repair(() => true);
    this.#stored.leaveToOperator();
    const { path } = this.#stored;
    const commands = this.#repairsOf(this.due).map(({ line }) => line);
    const notes = [
      ...this.#notes,
      ...this.#withheld
        .slice(0, 1)
        .map(({ node }) => `the restore of ${node.name} has failed, so check its data before its start`),
      ...(path === undefined || problems.length === 0 ? [] : [`sh ${shellWord(path)} repeats the failed repairs`]),
    ];
    const compared = this.#file.nodes.map(async (node) => ({ node, differences: await this.#differencesOf(node) }));
    for (const { node, differences } of await Promise.all(compared)) {
      for (const { text, isHarm, repair } of differences) {
        (isHarm ? problems : notes).push(`${node.name} after the repairs: ${text}`);
        if (repair !== undefined) commands.push(commandOn(this.#file, node, { script: repair }).line);
      }
    }
    return { problems, commands, notes };
  }

  async #readFacts(): Promise<Map<Node, NodeFacts>> {
    const remote = this.#file.nodes.filter(({ ssh }) => ssh !== undefined);
    return new Map(await Promise.all(remote.map(async (node) => [node, await readFacts(this.#file, node)] as const)));
  }

  async #differencesOf(node: Node): Promise<Difference[]> {
    const tried = [...this.#tried].flatMap((fault) => (fault.node === node ? fault.damage : []));
    const before = tried.length === 0 ? undefined : (await this.#before)?.get(node);
    // A repair that is still due has its own problem and command.
    if (before === undefined || this.due.some((fault) => fault.node === node)) return [];
    try {
      return differencesOf(this.#file, node, { before, after: await readFacts(this.#file, node), tried });
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return [{ text: `its state could not be compared with the start: ${error.reason}`, isHarm: false }];
    }
  }

  /** Repeats the repairs of one node, and tells the operator why. @returns why it gave up */
  async #repairUntil(isChosen: Choice, endMs: number, isNeeded: boolean): Promise<string | undefined> {
    for (let attempt = 0, failures = 0; ; attempt++) {
      const beganMs = Date.now();
      const failure = await this.#repairOnce(this.due.filter(isChosen), isNeeded).then(
        () => undefined,
        (error: Error) => error,
      );
      const due = this.due.filter(isChosen);
      if (due[0] === undefined) return undefined;
      const problem = failure?.message ?? `${due[0].node.name}: the command of a fault may still be running`;
      const isSettled = due.every((fault) => (this.#active.get(fault) ?? 0) <= beganMs);
      if (isSettled && !isUnknown(failure)) failures++;
      if (failures === failedRepairsMax || beganMs >= endMs) return problem;
      // A machine that boots refuses its logins.
      if (attempt === 0 && !due.some(({ damage }) => damage === "reboot")) {
        const lines = this.#repairsOf(due).map(({ line }) => `  ${line}\n`);
        const seconds = Math.ceil((endMs - Date.now()) / 1_000);
        process.stderr.write(
          `faultline: ${problem}; repeating these due repairs for up to ${seconds} s:\n${lines.join("")}`,
        );
      }
      await pause(repairPauseSeconds * 1_000);
    }
  }

  /** @param faults of one node. A command without {peer} repairs all its links, and runs only once */
  async #repairOnce(faults: readonly NodeFault[], isNeeded: boolean): Promise<void> {
    const tried = new Set<string>();
    await this.#forEach(faults, async (fault) => {
      const command = repairCommandOf(this.#file, fault, isNeeded);
      if (command === undefined || !this.#active.has(fault) || tried.has(command.line)) return;
      tried.add(command.line);
      const beganMs = Date.now();
      for (const note of notesIn(await runCommand(command, this.#file.commandSeconds)))
        this.#notes.add(`${fault.node.name}: ${note}`);
      this.lastRepairs.set(fault.node, command);
      for (const [other, unsettledUntilMs] of this.#active) {
        const isSame = other.node === fault.node && repairCommandOf(this.#file, other)?.line === command.line;
        if (isSame && unsettledUntilMs <= beganMs) this.#active.delete(other);
      }
    });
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

  #repairsOf(faults: readonly NodeFault[]): NodeCommand[] {
    const commands = faults.flatMap((fault) => repairCommandOf(this.#file, fault) ?? []);
    return [...new Map(commands.map((command) => [command.line, command])).values()];
  }

  #store(): void {
    this.#stored.set(
      this.#file.nodes.flatMap((node) => {
        const due = this.due.filter((fault) => fault.node === node && !this.#withheld.includes(fault));
        const unsettledUntilMs = Math.max(0, ...due.map((fault) => this.#active.get(fault) ?? 0));
        const commands = this.#repairsOf(due);
        const withheld = this.#repairsOf(this.#withheld.filter((fault) => fault.node === node));
        return due.length + withheld.length === 0 ? [] : [{ name: node.name, commands, withheld, unsettledUntilMs }];
      }),
    );
  }
}

const isUnknown = (error: unknown): boolean => error instanceof CommandError && error.isOutcomeUnknown;
