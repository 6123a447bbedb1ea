/*
 * Follows the servers on all nodes, and reports their starts and ends to the run.
 */
import { setTimeout as pause } from "node:timers/promises";
import { assert } from "../../../../core/index.ts";
import { statusText } from "../../../../scenarios/run/exit.ts";
import { type End, stayUpCheck } from "../../../../scenarios/run/process-ends.ts";
import type { Untested } from "../../../../scenarios/verdict/untested.ts";
import type { ClusterOptions } from "../../../drill/members/cluster-options.ts";
import { connectionTo, presetOf, routeTo } from "../control/node-commands.ts";
import type { DrilledFile } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";
import { ServerLog } from "../preset/server-log.ts";
import { lastLinesMs, NodeProcess } from "./node-process.ts";

/** Connects to the logs of the nodes with the preset when it is created. */
export class NodeProcesses {
  /** The nodes whose servers have ended without a command of the drill. */
  readonly crashed = new Set<Node>();
  /** Receives each such end. */
  onSurprise: ((node: Node, end: End) => void) | undefined;
  readonly #processes = new Map<string, NodeProcess>();
  readonly #logs = new Map<string, ServerLog>();

  constructor(file: DrilledFile, options: Pick<ClusterOptions, "logFileOf" | "onStart" | "onEnd">) {
    for (const node of file.nodes) {
      const [{ name }, preset] = [node, presetOf(file, node)];
      const ended = (end: End, expected: boolean): void => {
        options.onEnd?.({ name, how: statusText(end.status), exitCode: null, signal: null, expected });
        if (expected) return;
        this.crashed.add(node);
        this.onSurprise?.(node, end);
      };
      const server = new NodeProcess({
        logFile: options.logFileOf(name),
        started: () => options.onStart?.(name),
        ended,
      });
      this.#processes.set(name, server);
      if (preset !== undefined)
        this.#logs.set(name, new ServerLog(preset, connectionTo(node, routeTo(file, node)), server));
    }
  }

  /** It is known after `opened`. */
  get hasLogs(): boolean {
    return [...this.#logs.values()].some(({ whyBlind }) => whyBlind === undefined);
  }

  async opened(): Promise<void> {
    await Promise.all([...this.#logs.values()].map(({ opened }) => opened));
  }

  of({ name }: Pick<Node, "name">): NodeProcess {
    const server = this.#processes.get(name);
    assert(server !== undefined, "each node has a process");
    return server;
  }

  /** A log shows the start itself, at the right place in the log. */
  noteStartCommand(node: Node): void {
    const log = this.#logs.get(node.name);
    if (log === undefined || log.whyBlind !== undefined) this.of(node).started();
  }

  /** Whether the drill has read all that the node's server has logged. */
  hasWholeLog({ name }: Node): boolean {
    return this.#whyLogIsMissing(name) === undefined && !this.of({ name }).logsElsewhere;
  }

  #whyLogIsMissing(name: string): string | undefined {
    const log = this.#logs.get(name);
    return log === undefined ? "it has no preset" : (log.whyBlind ?? log.problem ?? this.of({ name }).logProblem);
  }

  /** The node's whole machine may have been restored. */
  skipLog(node: Node): void {
    const server = this.of(node);
    this.#logs.get(node.name)?.skipToEnd();
    server.expect(undefined);
    server.logProblem = "the command restore may have rolled it back";
  }

  /** Ends the logs and their heartbeats. Returns what they may have missed. */
  async close(): Promise<Untested[]> {
    if (this.#logs.size === 0) return [];
    await pause(lastLinesMs);
    await Promise.all([...this.#logs.values()].map((log) => log.close()));
    return [...this.#processes].flatMap(([name, server]): Untested[] => {
      const problem = this.#whyLogIsMissing(name);
      server.flush();
      const reason = `the drill lacks all or a part of the log of ${name}: ${problem}`;
      if (problem !== undefined) return [{ kind: "check", name: stayUpCheck, reason }];
      const silence = `the server of ${name} has written nothing to its output, and the drill reads no log file`;
      return server.logsElsewhere ? [{ kind: "check", name: "member-logs", reason: silence }] : [];
    });
  }
}
