/*
 * Reads one revision in every form: with filters, orders and limits, as a stream, inside a transaction, and as a hash.
 * Each answer must follow from the plain range at that revision.
 */
import {
  KV,
  Maintenance,
  RangeRequest_SortOrder as Order,
  type RangeResponse,
  RangeRequest_SortTarget as Target,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf, someOf } from "../../../random-values.ts";
import { all, atOnce, readAll, type Work } from "../../../run/work.ts";
import { fill } from "./keys.ts";
import {
  allKeys,
  catchUp,
  type Exercise,
  expectEqual,
  type PlainKeyValue,
  plainOf,
  prefixRange,
  revisionOf,
  type Story,
  unknownMethod,
  unless,
} from "./story/story.ts";

interface Base {
  readonly request: { key: Uint8Array; rangeEnd: Uint8Array; revision: bigint; keysOnly: boolean };
  readonly kvs: readonly PlainKeyValue[];
}

export const reads: Exercise = function* (story) {
  const range = story.stage.mayWrite ? prefixRange(yield* fill(story)) : allKeys;
  // The values of the load can be large.
  const keysOnly = story.chance(story.stage.mayWrite ? 20 : 80);
  const first = yield* story.read((member) => member.call(KV.method.range, { ...range, keysOnly }));
  const base = { request: { ...range, keysOnly, revision: revisionOf(first) }, kvs: first.kvs.map(plainOf) };
  for (let forms = story.stage.isCalm && base.kvs.length < 1_000 ? 8 : 2; forms > 0; forms--)
    yield* withOptions(story, base);
  yield* asStream(story, { ...base.request, countOnly: true, keysOnly: true, serializable: true, limit: 1n });
  const limit = story.chance(50) ? 0n : BigInt(story.upTo(256));
  yield* asStream(story, { ...base.request, limit, revision: story.chance(60) ? 0n : base.request.revision });
  yield* hashes(story, base.request.revision);
};

const sortFields = [
  [Target.KEY, "key"],
  [Target.VERSION, "version"],
  [Target.CREATE, "createRevision"],
  [Target.MOD, "modRevision"],
  [Target.VALUE, "value"],
] as const;

function* withOptions(story: Story, { request, kvs }: Base): Work {
  const bound = (field: "modRevision" | "createRevision"): bigint =>
    story.chance(25) ? (someOf(story.random, kvs, 1)[0]?.[field] ?? 0n) : 0n;
  const [sortTarget, field] =
    someOf(story.random, sortFields.slice(0, request.keysOnly ? -1 : undefined), 1)[0] ?? sortFields[0];
  const options = {
    minModRevision: bound("modRevision"),
    maxModRevision: bound("modRevision"),
    minCreateRevision: bound("createRevision"),
    maxCreateRevision: bound("createRevision"),
    sortTarget,
    sortOrder: oneOf(story.random, [Order.ASCEND, Order.DESCEND]),
    limit: story.chance(50) ? 0n : BigInt(story.upTo(kvs.length + 1)),
  };
  const isWithin = (value: bigint, min: bigint, max: bigint): boolean => value >= min && (max === 0n || value <= max);
  const sign = options.sortOrder === Order.ASCEND ? 1 : -1;
  const matching = kvs
    .filter(({ modRevision }) => isWithin(modRevision, options.minModRevision, options.maxModRevision))
    .filter(({ createRevision }) => isWithin(createRevision, options.minCreateRevision, options.maxCreateRevision))
    .sort((a, b) => sign * (Number(a[field] > b[field]) - Number(a[field] < b[field])));
  const expected = options.limit === 0n ? matching : matching.slice(0, Number(options.limit));
  const member = story.anyMember();
  const asked = { ...request, ...options };
  const inTxn = function* (): Work<RangeResponse | undefined> {
    const { responses } = yield* member.call(KV.method.txn, {
      success: [{ request: { case: "requestRange", value: asked } }],
    });
    return responses[0]?.response.case === "responseRange" ? responses[0].response.value : undefined;
  };
  const response = yield* story.chance(30) ? inTxn() : member.call(KV.method.range, asked);
  const what = `the range at ${member.name}, revision ${request.revision}, with ${Object.entries(options)
    .map((each) => each.join("="))
    .join(" ")}`;
  const found = response?.kvs.map(plainOf) ?? [];
  // Keys with equal values of the sort field may come in any order.
  expectEqual(
    "range-differs",
    `the order of ${what}`,
    found.map((kv) => kv[field]),
    expected.map((kv) => kv[field]),
  );
  const byKey = new Map(matching.map((kv) => [kv.key, kv]));
  expectEqual(
    "range-differs",
    what,
    found,
    [...new Set(found.map(({ key }) => key))].map((key) => byKey.get(key)),
  );
  expectEqual("range-differs", `"more" of ${what}`, response?.more, expected.length < matching.length);
}

/** Without a revision, all messages must show the revision of the last one, although writes go on. */
function* asStream(
  story: Story,
  asked: Base["request"] & { limit: bigint; countOnly?: true; serializable?: true },
): Work {
  const member = story.anyMember();
  yield* catchUp(member);
  const collect = function* (): Work<RangeResponse[]> {
    const responses = yield* readAll(member.stream(KV.method.rangeStream, [asked]));
    return responses.flatMap(({ rangeResponse }) => rangeResponse ?? []);
  };
  // The load of other runs does this.
  const overwrite =
    story.stage.mayWrite && asked.countOnly !== true
      ? story.write(KV.method.deleteRange, { key: asked.key, rangeEnd: asked.rangeEnd })
      : atOnce();
  const [pages] = yield* all([unless(unknownMethod, collect()), overwrite]);
  if (pages === undefined) return;
  const last = pages.at(-1);
  const revision = asked.revision === 0n ? revisionOf(last ?? {}) : asked.revision;
  const whole = yield* member.call(KV.method.range, { ...asked, revision });
  const what = `RangeStream at ${member.name}, revision ${revision}, limit ${asked.limit}`;
  expectEqual(
    "range-stream-differs",
    what,
    pages.flatMap(({ kvs }) => kvs.map(plainOf)),
    whole.kvs.map(plainOf),
  );
  expectEqual(
    "range-stream-differs",
    `count and "more" of ${what}`,
    [last?.count, last?.more],
    [whole.count, whole.more],
  );
}

function* hashes(story: Story, revision: bigint): Work {
  const [first, second] = yield* all(
    [story.anyMember(), story.anyMember()].map(function* (member) {
      yield* catchUp(member);
      return { name: member.name, ...(yield* member.call(Maintenance.method.hashKV, { revision })) };
    }),
  );
  if (first?.compactRevision === second?.compactRevision) {
    expectEqual(
      "hash-differs",
      `the hashes of ${first?.name} and ${second?.name} at revision ${revision}`,
      first?.hash,
      second?.hash,
    );
  }
  // The hash of a whole backend includes what is not replicated.
  if (story.chance(30)) yield* story.anyMember().call(Maintenance.method.hash, {}, { isGrpc: !story.stage.isOwn });
}
