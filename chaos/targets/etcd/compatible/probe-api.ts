/*
 * Runs the tests of the features through a client of a server that has just started.
 */
import { leaseIdOf, type WatchEvent, watchIdOf } from "../../../../core/index.ts";
import type { EtcdOperation } from "../../../../scenarios/history/history.ts";
import { outcomeOf } from "../../../../scenarios/run/session/call.ts";
import { requestOf } from "../../../../scenarios/run/session/convert.ts";
import { HistoryKeyValues } from "../../../../scenarios/run/session/history-key-values.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { type Answered, featureTests, type Trial, Unsupported } from "./feature-tests.ts";
import { type Feature, guardedWrite, has, type ServerApi } from "./features.ts";

/** For a busy machine. A server that lacks a call refuses it at once. */
const timeoutMs = 15_000;

/** @throws ClusterError if the server can write in no way */
export async function probeApi(client: EtcdClient, signal: AbortSignal): Promise<ServerApi> {
  const lacking: { [Name in Feature]?: string } = {};
  const everything = { op: "range", key: "\0", rangeEnd: "\0" } as const;
  const { count } = await ask(client, everything).catch((error: Error) => {
    throw new ClusterError(`the server cannot list its keys, which a drill needs: ${error.message}`);
  });
  const api = { lacking, hasOwnKeys: count > 0 };
  for (const [feature, test] of Object.entries(featureTests) as [Feature, (trial: Trial) => Promise<void>][]) {
    if (signal.aborted) throw new ClusterError("interrupted while the server's calls were tested");
    await test(trialOf(client, api, `/faultline-probe/${feature}`)).catch((error: unknown) => {
      if (!(error instanceof Unsupported)) throw error;
      lacking[feature] = error.message;
    });
  }
  if (has(api, "put") || has(api, "guardedWrite")) return api;
  throw new ClusterError(
    `the server accepts no put (${lacking.put}) and no compare and swap (${lacking.guardedWrite})`,
  );
}

function trialOf(client: EtcdClient, api: ServerApi, key: string): Trial {
  return {
    key,
    ask: (operation) => ask(client, operation),
    async write(written, value) {
      const change =
        value === undefined
          ? ({ op: "deleteRange", key: written } as const)
          : ({ op: "put", key: written, value } as const);
      if (!has(api, "guardedWrite")) return (await ask(client, change)).revision;
      const [old] = (await ask(client, { op: "range", key: written })).kvs;
      return (await ask(client, guardedWrite(change, old?.modRevision ?? 0))).revision;
    },
    events: (watch) => firstEvents(client, key, watch),
    namesLeader: async () => (await client.ask({ type: "status" }, { timeoutMs }))?.leaderId !== undefined,
  };
}

async function ask<Of extends EtcdOperation>(client: EtcdClient, operation: Of) {
  const sent: EtcdOperation = operation;
  const pending =
    sent.op === "leaseKeepAlive"
      ? client.keepAlive(leaseIdOf(BigInt(sent.lease)), { timeoutMs })
      : client.call(requestOf(sent), { timeoutMs });
  const result = await pending.result;
  if (result.type === "status" && result.code === "DEADLINE_EXCEEDED") {
    throw new ClusterError(`the server did not answer ${operation.op} within ${timeoutMs} ms, without load or faults`);
  }
  const outcome = outcomeOf(operation, { ...result, callId: 0, nowMs: 0 }, new HistoryKeyValues());
  if (outcome.kind !== "ok") throw new Unsupported(outcome.error);
  // An answer of another kind has the outcome "unknown".
  return { ...outcome.answer, revision: outcome.revision } as Answered<Of>;
}

const firstEvents = (client: EtcdClient, key: string, { from, count, noPut }: Parameters<Trial["events"]>[0]) =>
  new Promise<WatchEvent[]>((resolve, reject) => {
    const events: WatchEvent[] = [];
    const stream = client.watch(
      {
        ended: (reason) => reject(new Unsupported(reason)),
        reply(reply) {
          events.push(...reply.events);
          if (events.length < count && !reply.canceled) return stream.taken();
          stream.close();
          return reply.canceled ? reject(new Unsupported(reply.cancelReason)) : resolve(events);
        },
      },
      { timeoutMs },
    );
    const range = { key: Buffer.from(key), rangeEnd: undefined, startRevision: from };
    const plain = { progressNotify: false, noDelete: false, prevKv: false, fragment: false };
    stream.request({ type: "watchCreate", watchId: watchIdOf(0n), ...range, ...plain, noPut: noPut === true });
  });
