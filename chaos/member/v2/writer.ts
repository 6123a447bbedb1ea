/*
 * Carries out the writes of API v2. It plans a write again if a concurrent write made its comparisons fail. It never
 * repeats a transaction whose outcome is unknown.
 */
import { refusals } from "../../../core/index.ts";
import { plainRange } from "../../client/plain-range.ts";
import type { OwnClient } from "../services/client.ts";
import { isRefusal } from "../services/http-callers.ts";
import { KeyError } from "./errors.ts";
import type { WriteRequest } from "./key-request.ts";
import { type Change, directoryKey, fileKey, isRemoval, nodeOf, removalOf } from "./nodes.ts";
import { TreeView } from "./tree-view.ts";
import { planWrite, type WritePlan } from "./write-plan.ts";

export class Writer {
  readonly #timeoutMs: number;
  /** The end of the last waiting write of each path. Of n concurrent plans for one node, n − 1 would fail. */
  readonly #queues = new Map<string, Promise<unknown>>();

  /** @param timeoutMs time after which a write starts no further attempt */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** @throws KeyError, CallFailure, ClientGone */
  async write(client: OwnClient, request: WriteRequest): Promise<Change> {
    const deadlineMs = performance.now() + this.#timeoutMs;
    const run = (): Promise<Change> => writeUntil(client, request, deadlineMs);
    if (request.action === "set" && !request.refresh) return run();
    const result = this.#queues.get(request.path)?.then(run, run) ?? run();
    this.#queues.set(request.path, result);
    try {
      return await result;
    } finally {
      if (this.#queues.get(request.path) === result) this.#queues.delete(request.path);
    }
  }
}

async function writeUntil(client: OwnClient, request: WriteRequest, deadlineMs: number): Promise<Change> {
  for (let conflicts = 0; performance.now() < deadlineMs; conflicts++) {
    try {
      const change = await commit(client, await planWrite(new TreeView(client, "linearizable"), request, conflicts));
      if (change !== undefined) return change;
    } catch (error) {
      // A full store refuses the put that names the action. It must still be possible to free space.
      if (isRefusal(error, "noSpace") && isRemoval(request.action) && request.action !== "delete") {
        return writeUntil(client, { ...request, action: "delete" }, deadlineMs);
      }
      // A compaction between two reads of the plan is a conflict too.
      if (!isRefusal(error, "compacted")) throw error;
    }
  }
  throw new KeyError("internal", refusals.timedOut.text);
}

/** @returns undefined if a comparison failed */
async function commit(client: OwnClient, plan: WritePlan): Promise<Change | undefined> {
  const { node, compares, operations } = plan;
  const readPrevious = [fileKey(node.path), directoryKey(node.path)].map((key) => ({ ...plainRange, key }));
  const { header, answer } = await client.call<"txn">({
    type: "txn",
    compares,
    success: [...readPrevious, ...operations],
    failure: [],
  });
  if (!answer.succeeded) return undefined;
  const [previous] = answer.responses.flatMap((each) => (each.answer.type === "range" ? each.answer.keyValues : []));
  const prevNode = nodeOf(previous);
  const modifiedIndex = header.revision;
  if (prevNode !== undefined && isRemoval(node.action)) return removalOf(prevNode, node.action, modifiedIndex);
  return { node: { ...node, createdIndex: node.createdIndex ?? modifiedIndex, modifiedIndex }, prevNode };
}
