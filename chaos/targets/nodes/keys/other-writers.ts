/*
 * Finds the revisions that other clients wrote during a drill. The checks explain every revision, so without this list
 * they would report such a change as a violation. It watches each node during the drill, because the nodes may be down
 * afterwards.
 */
import { setTimeout as pause } from "node:timers/promises";
import { refusals, revisionOf, type WatchReply, watchIdOf } from "../../../../core/index.ts";
import type { CheckResult } from "../../../../scenarios/check/verdict.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { hasWaited } from "../../../drill/load/timers.ts";
import { emptyRead } from "../../../drill/members/cluster.ts";
import type { KeyScope } from "./key-scope.ts";

/** A stream does not notice that its machine has vanished, so each is replaced after this time. */
const streamMs = 10_000;
const retryMs = 200;
const everything = Uint8Array.of(0);

export interface OtherWrites {
  /** Revisions that changed no key of the drill. As in its history, the drill begins at revision 1. */
  readonly revisions: readonly number[];
  /** Why the list may be incomplete. */
  readonly problem: string | undefined;
  /** Another client has changed keys of the drill. */
  readonly hasIntruder: boolean;
}

/** Begins to watch when it is created. */
export class OtherWriters {
  readonly #clients: readonly EtcdClient[];
  readonly #scope: KeyScope;
  readonly #own = new Set<number>();
  readonly #others = new Set<number>();
  readonly #closing = new AbortController();
  /** All events up to this revision have arrived. */
  #revision: number;
  #wasCompacted = false;
  /** The first revision that has changed keys of the drill and other keys. */
  #mixed: number | undefined;

  /** @param clients one for each node, without a scope */
  constructor(clients: readonly EtcdClient[], scope: KeyScope) {
    this.#clients = clients;
    this.#scope = scope;
    this.#revision = scope.startRevision;
    for (const client of clients) void this.#follow(client);
  }

  /** Waits for the events of each revision that the drill has seen, as long as events arrive. Then it ends the watches. */
  async close(): Promise<OtherWrites> {
    const { newestRevision } = this.#scope;
    const isBehind = (): boolean => this.#revision < newestRevision && !this.#wasCompacted;
    for (let silentMs = 0; isBehind() && silentMs <= streamMs;) {
      const before = this.#revision;
      await pause(retryMs);
      silentMs = this.#revision === before ? silentMs + retryMs : 0;
    }
    this.#closing.abort();
    const wasCompacted = this.#wasCompacted || (await this.#isStartCompacted());
    const mixed = this.#mixed;
    const problems = [
      wasCompacted && "the store was compacted during the drill",
      isBehind() && "the drill cannot tell whether another client wrote, because no node has sent the last events",
      mixed !== undefined && `another client changed keys of the drill at revision ${mixed}`,
    ];
    return {
      revisions: [...this.#others].filter((revision) => !this.#own.has(revision)),
      hasIntruder: mixed !== undefined,
      problem: problems.find((problem) => problem !== false),
    };
  }

  /** A compaction that the watches have survived still changes the answers to the drill's reads of old revisions. */
  async #isStartCompacted(): Promise<boolean> {
    const read = { ...emptyRead, serializable: true, revision: revisionOf(this.#scope.startRevision) };
    const results = await Promise.all(this.#clients.map((it) => it.call(read, { timeoutMs: streamMs }).result));
    return results.some((it) => it.type === "status" && it.text === refusals.compacted.text);
  }

  async #follow(client: EtcdClient): Promise<void> {
    do await this.#watch(client);
    while (await hasWaited(retryMs, this.#closing.signal));
  }

  #watch(client: EtcdClient): Promise<unknown> {
    return new Promise((ended) => {
      const reply = (it: WatchReply): void => {
        this.#note(it);
        if (!it.canceled && !this.#closing.signal.aborted) return void stream.taken();
        stream.close();
        ended(it.cancelReason);
      };
      const stream = client.watch({ ended, reply }, { timeoutMs: streamMs });
      const plain = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
      const range = { key: everything, rangeEnd: everything, startRevision: revisionOf(this.#revision + 1) };
      stream.request({ type: "watchCreate", watchId: watchIdOf(0n), ...range, ...plain });
    });
  }

  #note({ events, compactRevision }: WatchReply): void {
    const { prefix, startRevision } = this.#scope;
    if (compactRevision > 0) this.#wasCompacted = true;
    // The parts of a split cluster use the same revisions, so only one reply shows that two changes belong together.
    const wasOwn = new Map<number, boolean>();
    for (const { keyValue } of events) {
      const isOwn = Buffer.from(keyValue.key).toString().startsWith(prefix);
      const revision = keyValue.modRevision - startRevision + 1;
      (isOwn ? this.#own : this.#others).add(revision);
      if (wasOwn.get(revision) === !isOwn) this.#mixed ??= revision;
      wasOwn.set(revision, isOwn);
      this.#revision = Math.max(this.#revision, keyValue.modRevision);
    }
  }
}

/** Checks that do not depend on who made a revision. */
const independentChecks: ReadonlySet<string> = new Set(["progress", "replicas"]);
/** Neither a compaction nor a write to other keys can break these rules. */
const independentRules: ReadonlySet<string> = new Set(["lost-write", "revision-claimed-twice"]);

/** Makes the verdicts "unknown" that an unknown write of another client can explain. */
export function withoutOtherWriters(
  checks: readonly CheckResult[],
  { problem: finding, hasIntruder }: OtherWrites,
): readonly CheckResult[] {
  return checks.map((check) => {
    if (finding === undefined || check.verdict === "holds" || independentChecks.has(check.name)) return check;
    const proven = hasIntruder ? [] : check.violations.filter(({ rule }) => independentRules.has(rule));
    if (proven[0] !== undefined)
      return proven.length === check.violations.length
        ? check
        : { ...check, detail: proven[0].text, violations: proven };
    const detail = `${finding}; this check needs to know all writes; ${check.detail}`;
    return { ...check, verdict: "unknown", detail };
  });
}
