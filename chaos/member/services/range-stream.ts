/*
 * KV.RangeStream: the answer of Range in several messages. The first page fixes the revision. Each further page is read
 * when the client has received the previous one, so a stream holds one page of memory and delays no compaction. It ends
 * with "compacted" if one overtakes it. Source: etcd 3.7, KV.RangeStream.
 */
import {
  assert,
  type Header,
  type Member,
  type RangeAnswer,
  type RangeRequest,
  rpcCodeNumbers,
} from "../../../core/index.ts";
import { RangeRequestSchema, RangeStreamResponseSchema } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { rangeFromWire } from "../../../core/wire/kv.ts";
import { encodeRangePage } from "../../../core/wire/large-answers.ts";
import { finishInSlices } from "../backend/turn-budget.ts";
import { type CallBridge, type CallStatus, statusOf } from "../calls/call-bridge.ts";
import type { LocalService } from "../calls/call-router.ts";
import { CallFailure, ClientGone } from "./client.ts";
import { streamService } from "./local-service.ts";

/** As in etcd, whose tests expect two messages for 25 keys. */
const firstPageKeys = 10;
const pageKeysMax = 5_000;
/** With one more value of the largest default size, a message stays below the 4 MiB that most clients accept. */
const pageBytesMax = 1024 * 1024;

type Read = (request: RangeRequest) => Promise<{ readonly header: Header; readonly answer: RangeAnswer }>;

/** The call by its path. */
export function rangeStreamService(
  bridge: CallBridge,
  member: Pick<Member, "raft" | "counts">,
): [string, LocalService] {
  const service = streamService(
    bridge,
    RangeRequestSchema,
    RangeStreamResponseSchema,
    async (client, wire, send, options) => {
      const request = rangeFromWire(wire);
      const isLearner = member.raft.configuration.learners.includes(member.raft.id);
      const refusal = isLearner ? statusOf("notSupportedForLearner") : refusalOf(request);
      if (refusal !== undefined) throw new CallFailure(refusal);
      let authRevision: number | undefined;
      const read: Read = async (page) => {
        const reply = await bridge.ask(page, options);
        if (!reply.ok) throw new CallFailure(statusOf(reply.refusal));
        assert(reply.answer.type === "range", "an answer belongs to its request", reply.answer.type);
        authRevision ??= member.counts.authRevision;
        return { header: reply.header, answer: reply.answer };
      };
      for await (const { header, answer } of pagesOf(request, read)) {
        const bytes = await finishInSlices(encodeRangePage(header, answer), () => !client.isGone);
        if (bytes === undefined) throw new ClientGone();
        await send(bytes);
      }
      if (options.credential !== undefined && authRevision !== member.counts.authRevision) {
        throw new CallFailure(statusOf("authOldRevision"));
      }
    },
  );
  return ["/etcdserverpb.KV/RangeStream", service];
}

/** Also refuses a sort target without an order. etcd accepts that, and then loses or repeats keys. */
function refusalOf(request: RangeRequest): CallStatus | undefined {
  const { key, sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const unsupported = (what: string): CallStatus => ({
    code: rpcCodeNumbers.UNIMPLEMENTED,
    text: `RangeStream does not support ${what}`,
  });
  if (key.length === 0) return statusOf("emptyKey");
  if (sortOrder === "unknown" || sortTarget === "unknown") return statusOf("invalidSortOption");
  if (sortOrder === "descend" || sortTarget !== "key") return unsupported("custom sort orders");
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  return filters.some((revision) => revision !== 0) ? unsupported("revision filters") : undefined;
}

/** Only the last page has a header, `more` and `count`. */
async function* pagesOf(
  request: RangeRequest,
  read: Read,
): AsyncGenerator<{ readonly header?: Header; readonly answer: RangeAnswer }> {
  if (request.countOnly) return yield await read(request);
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const first = await read({ ...request, limit: Math.min(firstPageKeys, limit), pageBytesMax });
  const { header } = first;
  const pinned = {
    ...request,
    serializable: true,
    revision: request.revision > 0 ? request.revision : header.revision,
  };
  let page = first.answer;
  let count = page.count;
  while (page.more && count < limit) {
    yield { answer: { ...page, more: false, count: 0 } };
    page = (await read({ ...pinned, key: keyAfter(page), limit: Math.min(pageKeysMax, limit - count), pageBytesMax }))
      .answer;
    count += page.count;
  }
  if (page.more) count += (await read({ ...pinned, key: keyAfter(page), countOnly: true })).answer.count;
  yield { header, answer: { ...page, count } };
}

function keyAfter({ keyValues }: RangeAnswer): Uint8Array {
  const last = keyValues.at(-1);
  assert(last !== undefined, "a page that is not the last one has a key");
  const key = new Uint8Array(last.key.length + 1);
  key.set(last.key);
  return key;
}
