/*
 * Removes the nodes of API v2 whose TTL has ended. Leases cannot do that: a directory expires with all its content,
 * and its TTL can change in one write.
 *
 * The leader removes a node when its clock reaches the expiration, as in etcd. The leader may run without
 * `--enable-v2`, so a follower also does, but only after it has itself seen the node for the whole TTL and a delay.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { LargeMap, type Sliced } from "../../../core/index.ts";
import { finishInSlices } from "../backend/turn-budget.ts";
import type { Log } from "../log/log.ts";
import type { OwnClient } from "../services/client.ts";
import { isRefusal } from "../services/http-callers.ts";
import { KeyError } from "./errors.ts";
import { keyRequestOf } from "./key-request.ts";
import { type Node, nodeOf, treeOf } from "./nodes.ts";
import { TreeView } from "./tree-view.ts";
import type { Writer } from "./writer.ts";

export interface ExpiryOptions {
  /** Has the permissions of the member itself. */
  readonly client: OwnClient;
  readonly writer: Writer;
  /** "passive": this member cannot write, because it is a learner or has no leader. */
  readonly role: () => "leader" | "follower" | "passive";
  readonly onExpired: () => void;
  readonly log: Log;
}

interface Deadline extends Pick<Node, "path" | "modifiedIndex"> {
  /** By the wall clock. */
  readonly leaderMs: number;
  /** By the monotonic clock. */
  readonly followerMs: number;
}

/** As in etcd. */
const intervalMs = 500;
const followerDelayMs = 2_000;
const concurrentRemovalsMax = 64;
const deadlinesPerSlice = 1_024;
const recursiveDelete = keyRequestOf("DELETE", "", new URLSearchParams({ recursive: "true" }));

export class Expiry {
  readonly #options: ExpiryOptions;
  /** By path. */
  readonly #deadlines = new LargeMap<string, Deadline>();
  #isStopped = false;

  constructor(options: ExpiryOptions) {
    this.#options = options;
  }

  /** Resolves when the member has stopped. */
  async run(): Promise<void> {
    await Promise.all([this.#repeat(() => this.#follow()), this.#repeat(() => this.#removeDue())]);
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      await work().catch((error: unknown) => {
        if (isRefusal(error, "stopped")) this.#isStopped = true;
        else this.#options.log.warn("cannot expire keys of API v2; retrying", { error: String(error) });
      });
      await sleep(intervalMs, undefined, { ref: false });
    }
  }

  /** Reads all deadlines, then keeps them current until the watch ends. */
  async #follow(): Promise<void> {
    const { client, role, onExpired } = this.#options;
    const view = new TreeView(client, "serializable");
    // This read also detects that a passive member has stopped.
    await view.get(treeOf("").key);
    if (role() === "passive") return;
    this.#deadlines.clear();
    await view.visit("", "all", (node) => this.#note(node));
    await client.watch({ ...treeOf(""), startRevision: view.revision + 1 }, ({ events }) => {
      for (const node of events.map(({ keyValue }) => nodeOf(keyValue))) {
        if (node?.action === "expire") onExpired();
        if (node !== undefined) this.#note(node);
      }
      return false;
    });
  }

  /** A deleted node has no expiration. */
  #note({ path, modifiedIndex, expiresMs, ttlSeconds = 0 }: Node): void {
    const followerMs = performance.now() + 1_000 * ttlSeconds + followerDelayMs;
    if (expiresMs === undefined) this.#deadlines.delete(path);
    else this.#deadlines.set(path, { path, modifiedIndex, leaderMs: expiresMs, followerMs });
  }

  async #removeDue(): Promise<void> {
    const role = this.#options.role();
    if (role === "passive" || this.#deadlines.size === 0) return;
    const due = (await finishInSlices(this.#due(role))) ?? [];
    for (let from = 0; from < due.length; from += concurrentRemovalsMax) {
      await Promise.all(due.slice(from, from + concurrentRemovalsMax).map((deadline) => this.#remove(deadline)));
    }
  }

  *#due(role: "leader" | "follower"): Sliced<readonly Deadline[]> {
    const nowMs = role === "leader" ? Date.now() : performance.now();
    const due: Deadline[] = [];
    let seen = 0;
    for (const deadline of this.#deadlines.values()) {
      if ((role === "leader" ? deadline.leaderMs : deadline.followerMs) <= nowMs) due.push(deadline);
      if (++seen % deadlinesPerSlice === 0) yield deadlinesPerSlice;
    }
    return due;
  }

  async #remove({ path, modifiedIndex }: Deadline): Promise<void> {
    const { client, writer } = this.#options;
    try {
      await writer.write(client, { ...recursiveDelete, action: "expire", path, prevIndex: modifiedIndex });
    } catch (error) {
      // A client has changed or removed the node meanwhile. The watch reports its new state.
      if (!(error instanceof KeyError && error.status < 500)) throw error;
    }
  }
}
