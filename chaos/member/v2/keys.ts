/*
 * Serves /v2/keys: passes a request to the reader, the writer or a watch, and sends the answer with etcd's headers.
 */
import type { ServerResponse } from "node:http";
import type { Member } from "../../../core/index.ts";
import { sendJsonLine } from "../http/responses.ts";
import type { OwnClient } from "../services/client.ts";
import { KeyError } from "./errors.ts";
import type { KeyRequest, WriteRequest } from "./key-request.ts";
import { listing } from "./listing.ts";
import { changeJson, isRemoval } from "./nodes.ts";
import type { StoreCounts } from "./stats.ts";
import { TreeView } from "./tree-view.ts";
import { watchChanges, watchedRange } from "./watch.ts";
import type { Writer } from "./writer.ts";

export interface KeyCall {
  readonly member: Pick<Member, "raft" | "compactRevision" | "currentRevision">;
  readonly writer: Writer;
  readonly counts: StoreCounts;
  readonly client: OwnClient;
  readonly response: ServerResponse;
}

/** @throws KeyError, CallFailure, ClientGone */
export function serveKey(call: KeyCall, request: KeyRequest): Promise<void> {
  const { action } = request;
  if (action === "watch") return call.counts.watching(serveWatch(call, request));
  const served = action === "get" ? serveRead(call, request) : serveWrite(call, { ...request, action });
  return call.counts.counting(action, served);
}

async function serveRead(call: KeyCall, request: KeyRequest): Promise<void> {
  const view = new TreeView(call.client, request.quorum ? "linearizable" : "serializable");
  const pieces = await listing(view, request);
  const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  setHeaders(call, view.revision);
  call.response.setHeader("content-length", sizeBytes);
  for (const piece of pieces) call.response.write(piece);
  call.response.end();
}

async function serveWrite(call: KeyCall, request: WriteRequest): Promise<void> {
  const change = await call.writer.write(call.client, request);
  const omitsNodes = request.noValueOnSuccess && !isRemoval(request.action);
  const body = { ...changeJson(change), ...(omitsNodes ? { node: undefined, prevNode: undefined } : {}) };
  setHeaders(call, change.node.modifiedIndex);
  sendJsonLine(call.response, change.prevNode === undefined ? 201 : 200, body);
}

/** Sends the headers at once, so every refusal must be known before. A body without a change makes clients ask again. */
async function serveWatch(call: KeyCall, request: KeyRequest): Promise<void> {
  const { client, member, response } = call;
  const view = new TreeView(client, "serializable");
  const range = await watchedRange(view, request);
  const waitIndex = request.waitIndex ?? view.revision + 1;
  // A compaction at revision n also discards the deletions and previous values of n.
  if (waitIndex <= member.compactRevision) {
    const cause = `the requested history has been cleared [${member.compactRevision + 1}/${waitIndex}]`;
    throw new KeyError("indexCleared", cause, member.currentRevision);
  }
  setHeaders(call, view.revision);
  response.flushHeaders();
  await watchChanges(client, { ...request, waitIndex, range }, (change) => {
    return new Promise((resolve) => response.write(`${JSON.stringify(changeJson(change))}\n`, () => resolve()));
  });
  response.end();
}

function setHeaders({ member, response }: KeyCall, index: number): void {
  response.setHeader("Content-Type", "application/json");
  response.setHeader("X-Etcd-Index", index);
  response.setHeader("X-Raft-Index", member.raft.commitIndex);
  response.setHeader("X-Raft-Term", member.raft.term);
}
