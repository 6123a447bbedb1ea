/*
 * Waits until the nodes serve after their repairs, and helps a node that has got an old copy of its data.
 *
 * Stock etcd panics on such data, because its leader remembers a longer log. A new leader remembers nothing, and sends the
 * node all that it lacks. So the drill moves the leadership, and starts the node again. Only that panic in its log, or
 * the file's `on-old-data`, explains why the node has needed this help.
 */
import type { End } from "../../../../scenarios/run/process-ends.ts";
import { doubtOf, type Untested } from "../../../../scenarios/verdict/untested.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { isStalePanic, stalePanicText } from "../../../drill/faults/unpromised.ts";
import { returnMsOf } from "../control/node-commands.ts";
import type { NodeFault } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { disturbs, type Health } from "../observe/health.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Nodes } from "../observe/node-service.ts";
import { probeMs } from "../observe/probes.ts";
import { asidePathOf } from "../preset/data.ts";
import type { NodeProcesses } from "./node-processes.ts";

interface Observers {
  readonly processes: NodeProcesses;
  readonly observer: NodeObserver;
  readonly health: Health;
  readonly onFailure: (problem: string) => void;
}

/** Without a journal, a restored node counts as crashed if it has not served after so many elections. */
const silentElectionsMax = 5;
const tellEveryMs = 15_000;

export class Recovery {
  /** The nodes that have not served within their time. Each later wait asks them only once. */
  readonly away = new Set<Node>();
  /** The nodes that have not served since the drill ended their processes. */
  readonly stopped = new Set<Node>();
  /** For the operator. */
  readonly notes: string[] = [];
  /** The restore of this run, and the same until its node serves. */
  restored: NodeFault | undefined;
  restoring: NodeFault | undefined;
  readonly #nodes: Nodes;
  readonly #observers: Observers;
  #hasPanicked = false;
  #leaderAtCopy: string | undefined;
  /** What came of the first start on the old data. A new leader takes any member back. */
  #firstStart: "failed" | "served" | "servedUnderNewLeader" | undefined;

  constructor(nodes: Nodes, observers: Observers) {
    this.#nodes = nodes;
    this.#observers = observers;
  }

  async noteCopy(): Promise<void> {
    this.#leaderAtCopy = await this.#nodes.service.cluster.leader(probeMs);
  }

  /** What the drill cannot explain of the restore, or has not seen of it. Call it when the logs are closed. */
  get gaps(): Untested[] {
    const [{ path, onOldData }, { processes }, node] = [this.#nodes.file, this.#observers, this.restored?.node];
    // The check of crashes judges an end that a log has shown.
    if (node === undefined || this.#firstStart === undefined || processes.crashed.has(node)) return [];
    const unseen = (reason: string): Untested[] => [
      { kind: "check", name: "faults-take-effect", reason: `${reason}, and relies on on-old-data`, isLasting: true },
    ];
    if (this.#firstStart === "failed") {
      const name = `${node.name} did not serve on its old data`;
      if (processes.hasWholeLog(node))
        return [doubtOf(name, "its log shows no crash; read that log, or raise command-timeout")];
      if (onOldData === "panics") return unseen(`the drill cannot see why ${name}`);
      const remedy = `if it has etcd's panic "tocommit is out of range", set on-old-data: panics in ${path}`;
      return [doubtOf(name, `the drill cannot read its log; ${remedy}`)];
    }
    if (node.commands.restore === undefined) return [];
    if (onOldData === "recovers" || (onOldData === "panics" && this.#firstStart === "servedUnderNewLeader"))
      return unseen(`the drill cannot see whether your command restore has given ${node.name} its old data`);
    const remedy = `correct that command, or set on-old-data: recovers in ${path} if your server recovers by itself`;
    const reason = `${node.name} served at once, whereas stock etcd panics on old data; ${remedy}`;
    return [doubtOf("the command restore had no visible effect", reason)];
  }

  beginRestore(fault: NodeFault): void {
    this.restored = fault;
    this.restoring = fault;
  }

  /** Returns the end with an excuse if it is etcd's panic on the old data. A node that then stays away fails `cluster-health`. */
  excused(name: string, end: End): End {
    if (this.restored?.node.name !== name || !isStalePanic(end.log)) return end;
    this.#hasPanicked = true;
    return { ...end, reason: "staleSnapshot" };
  }

  /** After an interruption or a failed command, the preset gives the present data back to a node that is still down. */
  async undoUnstartedRestore(): Promise<void> {
    const [{ control }, fault] = [this.#nodes, this.restoring];
    if (fault === undefined || !control.due.includes(fault) || control.stateOf(fault.node.name) !== "down") return;
    const problems = await control.repair((it) => it === fault);
    for (const problem of problems) this.#observers.onFailure(problem);
    if (problems.length === 0) this.#endRestore(fault);
  }

  #endRestore({ node }: NodeFault): void {
    this.restoring = undefined;
    this.#observers.health.changing.delete(node);
  }

  /** Reports each node that does not serve in time. */
  async untilServing(): Promise<void> {
    const [{ file, control }, { health }] = [this.#nodes, this.#observers];
    if (this.restoring !== undefined && !control.due.some(disturbs)) await this.#bringBack(this.restoring);
    // The untouched nodes may need the others for their majority, so their time begins afterwards.
    const untouched = file.nodes.filter((node) => !health.recovering.has(node));
    for (const group of [[...health.recovering], untouched]) await Promise.all(group.map((node) => this.#expect(node)));
  }

  async #expect(node: Node): Promise<void> {
    const [{ control }, { health, processes }] = [this.#nodes, this.#observers];
    // After a failed repair, a long wait would only delay the commands for the operator.
    const isUnrepaired = control.due.some((it) => disturbs(it) && (it.node === node || it.peer === node));
    const limitMs = this.away.has(node) ? 0 : isUnrepaired ? probeMs : health.limitMsOf(node);
    if (await this.#serves(node, limitMs)) {
      for (const set of [this.away, this.stopped]) set.delete(node);
      health.recovering.delete(node);
      processes.of(node).started();
    } else if (!this.away.has(node)) {
      this.away.add(node);
      if (!isUnrepaired) health.noteLate(node);
    }
  }

  /** Only a new read counts, and at least one must have failed. */
  async #serves(node: Node, limitMs: number, isInVain = () => false): Promise<boolean> {
    const { observer } = this.#observers;
    const { serves } = observer.of(node);
    const beganMs = performance.now();
    const endMs = beganMs + limitMs;
    const hasFailed = (): boolean => observer.reads.some((it) => it.node === node.name && it.beganMs >= beganMs);
    let tellsAtMs = beganMs + tellEveryMs;
    await observer.until((nowMs) => {
      if (nowMs >= tellsAtMs && nowMs < endMs) {
        tellsAtMs += tellEveryMs;
        process.stderr.write(
          `waiting until ${node.name} serves, for up to ${Math.ceil((endMs - nowMs) / 1_000)} s more\n`,
        );
      }
      return serves.hasAnsweredSince(beganMs) || isInVain() || (nowMs >= endMs && hasFailed());
    });
    return serves.hasAnsweredSince(beganMs);
  }

  async #bringBack(fault: NodeFault): Promise<void> {
    const [{ file, control, service }, { processes, onFailure }] = [this.#nodes, this.#observers];
    const [{ node, copy = "" }, limitMs] = [fault, returnMsOf(file, fault.node)];
    const isOfPreset = node.commands.restore === undefined;
    const firstMs = isOfPreset ? limitMs : silentElectionsMax * service.failoverMs;
    const hasCrashed = (): boolean => processes.crashed.has(node);
    const servesAtOnce = await this.#serves(node, firstMs, hasCrashed);
    if (!servesAtOnce) this.#firstStart = "failed";
    else
      this.#firstStart =
        (await service.cluster.leader(probeMs)) === this.#leaderAtCopy ? "served" : "servedUnderNewLeader";
    const serves = servesAtOnce || ((await this.#startUnderNewLeader(node)) && (await this.#serves(node, limitMs)));
    for (const problem of await control.repair((it) => it === fault, !serves)) onFailure(problem);
    this.#endRestore(fault);
    if (!isOfPreset) return;
    const aside = asidePathOf({ dataDir: node.dataDir ?? "", name: copy });
    this.notes.push(
      `${node.name} keeps its data from before the restore in ${aside}${serves ? "; it has caught up, so do not move that data back" : ", unless the preset could safely move it back"}`,
    );
  }

  async #startUnderNewLeader(node: Node): Promise<boolean> {
    const [{ file, control, service }, { processes, onFailure }] = [this.#nodes, this.#observers];
    const what = `${node.name} ${processes.crashed.has(node) ? "crashed" : "did not serve"} on its old data`;
    try {
      const leader = await service.moveLeadership?.(file.nodes.filter((it) => it !== node));
      this.notes.push(`${what}, so the drill moved the leadership to ${leader} and started ${node.name} again`);
      if (this.#hasPanicked) this.notes.push(`that crash is ${stalePanicText}`);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      onFailure(`${what}, and the leadership could not be moved: ${error.message}`);
      return false;
    }
    const start: NodeFault = { node, damage: "kill" };
    control.owe(start);
    const problems = await control.repair((it) => it === start);
    for (const problem of problems) onFailure(problem);
    return problems.length === 0;
  }
}
