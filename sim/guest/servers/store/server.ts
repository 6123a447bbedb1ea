/*
 * Describes the nodes of a store file to the world. It answers the world's questions with the functions of that file.
 */
import type { MemberClient } from "../../../../scenarios/drive/member-client.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { finalReadsOf, probeReadOf } from "../../../../scenarios/server/store/facts.ts";
import { storeOperations } from "../../../../scenarios/server/store/operations.ts";
import { untilReady, withTimeLimit } from "../../../../scenarios/server/store/readiness.ts";
import type { StoreCall } from "../../../../scenarios/server/store/store-calls.ts";
import { storeClient } from "../../../../scenarios/server/store/store-client.ts";
import type { StoreSource } from "../../../../scenarios/server/store/store-error.ts";
import { failoverMsOf } from "../../../../scenarios/server/store/store-scenario.ts";
import { bytesText } from "../../world/repetition.ts";
import type { Server } from "../../world/server.ts";
import type { Stage } from "../../world/stage.ts";
import type { Decoder } from "../../world/trace-recorder.ts";
import { type NodeCommand, StoreNode } from "./node.ts";
import type { PreparedNode } from "./preparation.ts";
import { Roles } from "./roles.ts";
import type { StoredScript } from "./store-script.ts";

export interface StoreParts extends Pick<StoredScript, "target" | "facts" | "untested"> {
  readonly file: StoreSource;
  readonly nodes: readonly { readonly command: NodeCommand; readonly files: PreparedNode["files"] }[];
  readonly call: StoreCall;
}

/** A node that runs answers within a few milliseconds. */
const answerMs = 300;
const shownLinesMax = 15;

export class StoreServer implements Server {
  readonly nodes: readonly StoreNode[];
  readonly origin: Server["origin"];
  readonly finalReads: Server["finalReads"];
  readonly untested: StoreParts["untested"];
  readonly operations: Server["operations"];
  readonly survivesDamage: Server["survivesDamage"];
  readonly restartsAfterDiskError: boolean | undefined;
  readonly call: StoreCall;
  readonly #stage: Stage;
  readonly #parts: StoreParts;
  readonly #clients: readonly MemberClient[];
  readonly #ask: StoreCall;
  readonly #roles: Roles | undefined;

  constructor(stage: Stage, parts: StoreParts) {
    const { target, facts, call } = parts;
    this.#stage = stage;
    this.#parts = parts;
    this.call = call;
    this.nodes = stage.plan.members.flatMap((planned, position) => {
      const node = parts.nodes[position];
      return node === undefined ? [] : new StoreNode(stage, planned, node.command, node.files);
    });
    this.origin = { target, tested: testedOf(target, stage.plan), startRevision: unreported };
    this.finalReads = finalReadsOf(facts);
    this.untested = parts.untested;
    this.survivesDamage = facts.survivesDamage;
    this.restartsAfterDiskError = facts.needsRestartAfterDiskError;
    const names = this.nodes.map(({ name }) => name);
    this.operations = storeOperations(facts, { names, call, nowMs: stage.nowMs, later: stage.timeline.later });
    this.#clients = this.nodes.map((_, position) => storeClient(call, position));
    this.#ask = withTimeLimit(call, stage.timeline.later, answerMs);
    this.#roles = facts.has.includes("isLeader") ? new Roles(this.nodes, this.#ask) : undefined;
  }

  get mayGrow() {
    return this.#parts.facts.mayGrow ?? {};
  }

  get runningPositions(): readonly number[] {
    return this.nodes.flatMap(({ isRunning }, position) => (isRunning ? [position] : []));
  }

  start(onServing: () => void): void {
    const { timeline, giveUp } = this.#stage;
    const { facts: store, file, call } = this.#parts;
    for (const node of this.nodes) node.start();
    const names = this.nodes.map(({ name }) => name);
    const time = { nowMs: () => timeline.nowMs, later: timeline.later };
    untilReady({ store, file, names, call, ...time, problem: () => undefined }, (late) => {
      if (late !== undefined) {
        const lines = this.nodes[names.indexOf(late.node)]?.lines.slice(-shownLinesMax) ?? [];
        return giveUp(
          [late.problem, `the log of ${late.node} ${lines.length > 0 ? "ends with:" : "is empty"}`, ...lines].join(
            "\n",
          ),
        );
      }
      // A kernel would write the files of a first start within half a minute, and many servers rely on that.
      for (const { machine } of this.nodes) machine.disk.tree.syncAll();
      this.learnRoles(onServing);
    });
  }

  /** The page shows the roles, so they are also asked for between the faults. */
  begin(): void {
    const everyMs = Math.max(answerMs, failoverMsOf(this.#parts.facts) >> 1);
    if (this.#roles !== undefined) this.#stage.timeline.later(everyMs, () => this.learnRoles(() => this.begin()));
  }

  clientsOf(): readonly MemberClient[] {
    return this.#clients;
  }

  allServe(answer: (isServing: boolean) => void): void {
    const { facts } = this.#parts;
    const read = probeReadOf(facts);
    const running = this.runningPositions;
    const needed = facts.readsAt === "leader" ? Math.min(1, running.length) : running.length;
    let [open, served] = [running.length, 0];
    const note = (result: object): void => {
      if ("value" in result) served += 1;
      if (--open === 0) answer(served >= needed);
    };
    if (open === 0) answer(true);
    for (const position of running) {
      if (read) this.#ask(read.method, position, read.args, note);
      else this.#ask("connect", position, [], note);
    }
  }

  learnRoles(done: () => void): void {
    if (this.#roles === undefined) done();
    else this.#roles.learn(done);
  }

  checks() {
    return [];
  }

  decoderOf(): Decoder {
    return writesOf;
  }
}

function testedOf(program: string, { builds = [] }: Plan): Server["origin"]["tested"] {
  const versions = [...new Set(builds.map(({ version }) => version))];
  const binary = builds.map(({ command, hash }) => `${command}, build ${hash}`).join("; ");
  return { program, ...(versions.length > 0 && { version: versions.join(", ") }), binary, flags: [] };
}

const shownBytesMax = 300;

/** The protocol is unknown, so each write counts as a message. Only `replay --trace` shows them. */
const writesOf: Decoder = function* (writes) {
  for (const direction of ["request", "response"] as const) {
    let end = 0;
    for (const bytes of writes[direction]) {
      end += bytes.length;
      yield { direction, end, label: bytesText(bytes, shownBytesMax), isRoutine: true };
    }
  }
};
