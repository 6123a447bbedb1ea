/*
 * Runs the operator's commands on the nodes over ssh, and keeps the list of repairs that are due. A repair enters the
 * list before its fault is made, because a command that fails or is interrupted may still have taken effect. If the
 * drill is killed, an exit guard runs the repairs.
 */
import { shellWord } from "../../../core/text.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { ExitGuard } from "../../cluster/exit-guard.ts";
import { programNamed } from "../../cluster/programs.ts";
import type { ProcessState } from "../../cluster/supervisor.ts";
import { shell } from "../machine/tools.ts";
import { type CommandName, type Damage, type Node, type NodesFile, repairOf } from "./nodes-file.ts";

export interface NodeFault {
  readonly node: Node;
  readonly damage: Damage;
  /** For `cut`: the node whose packets are dropped. */
  readonly peer?: Node;
}

/** Longer than the 90 s for which systemd waits for a service. */
const commandSeconds = 120;
const repairAttempts = 3;
/** ssh uses the first value of an option, so the operator's options override these. */
const standardOptions = ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=5"].flatMap((it) => ["-o", it]);

export class NodeControl {
  readonly #file: NodesFile;
  readonly #active = new Set<NodeFault>();
  /** The ssh processes in progress. */
  readonly #pids = new Set<number>();
  readonly #guard = new ExitGuard();
  /** Commands run in order on each node, and at the same time on different nodes: a start may wait for a quorum. */
  readonly #queues = new Map<Node, Promise<unknown>>();
  #isClosing = false;

  constructor(file: NodesFile) {
    this.#file = file;
  }

  /** @throws ClusterError unless every node accepts a login */
  async checkLogins(): Promise<void> {
    if (programNamed("ssh") === undefined) throw new ClusterError("ssh is not installed; install openssh-client");
    await Promise.all(this.#file.nodes.map((node) => this.#run(node, "true"))).catch((error: Error) => {
      throw new ClusterError(`${error.message}; a drill needs a login without a password or a question`);
    });
  }

  /** As far as the drill caused it. */
  stateOf(name: string): ProcessState {
    const has = (damage: Damage) => [...this.#active].some((it) => it.node.name === name && it.damage === damage);
    return has("kill") ? "down" : has("pause") ? "paused" : "running";
  }

  /** Makes those faults that are not active yet. @throws ClusterError when a command fails */
  async make(faults: readonly NodeFault[]): Promise<void> {
    await this.#forEach(faults, async (fault) => {
      const { node, damage, peer } = fault;
      const own = [...this.#active].filter((other) => other.node === node);
      if (this.#isClosing || own.some((other) => other.damage === damage && other.peer === peer)) return;
      this.#active.add(fault);
      await this.#run(node, commandOf(fault, damage));
      if (damage === "kill") for (const other of own) if (other.damage === "pause") this.#active.delete(other);
    });
  }

  /** @returns the names of the nodes that had such a fault @throws ClusterError when a command fails */
  async repair(isChosen: (fault: NodeFault) => boolean = () => true): Promise<string[]> {
    const faults = this.#due.filter(isChosen);
    await this.#forEach(faults, async (fault) => {
      if (!this.#active.has(fault)) return;
      await this.#run(fault.node, commandOf(fault, repairOf[fault.damage]));
      // A command without {peer} repairs all links of its node.
      for (const other of faults) if (this.#repairLine(other) === this.#repairLine(fault)) this.#active.delete(other);
    });
    return [...new Set(faults.map(({ node }) => node.name))];
  }

  /** Repairs everything and makes no more faults. @throws ClusterError with the commands that are still due */
  async close(): Promise<void> {
    this.#isClosing = true;
    let problem = "";
    for (let attempt = 0; attempt < repairAttempts; attempt++) {
      await this.repair().catch((error: Error) => {
        problem = error.message;
      });
    }
    const lines = new Set(this.#due.map((fault) => `  ${this.#repairLine(fault)}`));
    this.#active.clear();
    this.#updateGuard();
    if (lines.size > 0) throw new ClusterError([`the nodes are not repaired: ${problem}; run:`, ...lines].join("\n"));
  }

  /** Starts come last, because a service may wait for its peers. */
  get #due(): NodeFault[] {
    return [...this.#active].sort((a, b) => Number(a.damage === "kill") - Number(b.damage === "kill"));
  }

  /** Finishes all work, then throws the first error. */
  async #forEach(faults: readonly NodeFault[], work: (fault: NodeFault) => Promise<void>): Promise<void> {
    const all = faults.map((fault) => {
      const done = Promise.allSettled([this.#queues.get(fault.node)])
        .then(() => work(fault))
        .finally(() => this.#updateGuard());
      this.#queues.set(fault.node, done);
      return done;
    });
    await Promise.allSettled(all);
    await Promise.all(all);
  }

  async #run(node: Node, command: string): Promise<void> {
    const $ = await shell();
    this.#updateGuard();
    const running = $`${this.#sshWords(node, command)} </dev/null`.timeout(commandSeconds * 1_000, "SIGKILL");
    const { pid } = running;
    if (pid !== undefined) this.#pids.add(pid);
    this.#updateGuard();
    const { exitCode, stderr } = await running;
    if (pid !== undefined) this.#pids.delete(pid);
    if (exitCode === 0) return;
    const how = exitCode === null ? `did not end within ${commandSeconds} s` : `failed with exit code ${exitCode}`;
    const lastLine = stderr.trim().split("\n").at(-1);
    throw new ClusterError(
      `${node.name}: ssh ${node.ssh} ${shellWord(command)} ${how}${lastLine ? `: ${lastLine}` : ""}`,
    );
  }

  #sshWords(node: Node, command: string): string[] {
    return ["ssh", ...this.#file.sshOptions, ...standardOptions, "--", node.ssh, command];
  }

  #repairLine(fault: NodeFault): string {
    return this.#sshWords(fault.node, commandOf(fault, repairOf[fault.damage])).map(shellWord).join(" ");
  }

  #updateGuard(): void {
    const linesOf = (node: Node) => this.#due.filter((it) => it.node === node).map((it) => this.#repairLine(it));
    const nodes = [...new Set(this.#due.map(({ node }) => node))];
    const repairs = nodes.map((node) => `{ ${[...new Set(linesOf(node))].join("; ")}; } &`);
    // A repair must not overtake the command that makes its fault.
    const waits = [...this.#pids].map(
      (pid) => `while kill -0 ${pid} && [ $((n += 1)) -lt ${commandSeconds} ]; do sleep 1; done`,
    );
    this.#guard.set(repairs.length === 0 ? "" : ["n=0", ...waits, ...repairs].join("\n"));
  }
}

function commandOf({ node, peer }: NodeFault, name: CommandName): string {
  const command = node.commands[name];
  if (command === undefined) throw new Error(`${node.name} has no command ${name}`);
  return command.replaceAll("{peer}", peer?.address ?? "");
}
