/*
 * Requests that no usual client sends. Some come from the descriptors of the API: each field is absent, or has a value at
 * a border. A member may refuse them, but must answer, stay up, and agree with the others. The rest must be refused.
 */
import { refusals } from "../../../../core/index.ts";
import { type DescField, type DescMessage, type DescMethod, ScalarType } from "../../../../core/wire/any-message.ts";
import {
  AlarmRequest_AlarmAction as Action,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
  Watch,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { oneOf, someOf } from "../../../random-values.ts";
import { readUntil, type Work } from "../../../run/work.ts";
import { idOf } from "./administration.ts";
import {
  hasRecentRules,
  type Operation,
  placeNames,
  places,
  type Send,
  sending,
  sendingOperation,
  textOfCall,
  txnOf,
  unknownId,
  watching,
} from "./calls.ts";
import { putOf } from "./keys.ts";
import { grantLasting } from "./leases.ts";
import { agreedKeys } from "./replicated-state.ts";
import { CallFailed } from "./story/outcomes.ts";
import { bytesOf, type Exercise, expectRefusal, revisionOf, type Story, unless } from "./story/story.ts";

/** Each occurs once for each of its fields. So AuthEnable and AuthDisable, which would lock the story out, never do. */
const methods = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election]
  .flatMap((service): readonly DescMethod[] => service.methods)
  .flatMap((method) => method.input.fields.map(() => method));
const borders = [-1n, 1n, 2n ** 31n, 2n ** 63n - 1n, -(2n ** 63n)] as const;
const unknownChoice = 99;
/** The types of requests allow only the known orders. */
const unknownOrder: object = { sortTarget: unknownChoice };
const depthMax = 5;
/** Matches every reason but a missing answer. */
const anyRefusal = /^(?!.*(?:no answer|deadline|timed out))/is;

/** The values of the fields. None names a member, a URL, or anything of another story. */
interface Values {
  readonly keys: readonly [string, ...string[]];
  readonly names: readonly [string, ...string[]];
  readonly numbers: readonly [bigint, ...bigint[]];
  /** Further values of each enumeration. */
  readonly choices: readonly number[];
}

export const oddRequests: Exercise = function* (story) {
  const { name } = story;
  // No other key follows these, so a range without an end is harmless.
  const key = `\xff${name}`;
  const lease = yield* grantLasting(story);
  const revision = revisionOf(yield* story.write(KV.method.put, { key: bytesOf(key), lease }));
  yield* story.write(Auth.method.roleAdd, { name });
  yield* story.write(Auth.method.userAdd, { name, password: name });
  yield* story.write(Auth.method.userAdd, { name: `${name}-none`, options: { noPassword: true } });
  if (yield* hasRecentRules(story)) yield* invalidRequests(story, key, lease);
  const values: Values = {
    keys: [key, key, `${key}\0`, `${key}/`],
    names: [name, name, `${name}-none`, `${name}-new`],
    numbers: [...borders, lease, lease, revision, revision + 1n],
    choices: story.chance(25) ? [unknownChoice] : [],
  };
  for (let count = 0; count < 100; count++) {
    for (const method of someOf(story.random, methods, 1)) yield* sendAny(story, method, values);
  }
  yield* agreedKeys(story);
};

function* sendAny(story: Story, method: DescMethod, values: Values): Work {
  const count = method.methodKind === "bidi_streaming" ? story.upTo(8) : 1;
  const requests = Array.from({ length: count }, () => anyMessage(story, method.input, values, 0));
  const mayWait = method.methodKind !== "unary" || method === Lock.method.lock || method === Election.method.campaign;
  const options = { isGrpc: true, ...(mayWait && { timeoutMs: story.upTo(64) }) };
  const running = story.stage.members().length;
  const responses = story.anyMember().stream(method, requests, options);
  yield* unless(
    mayWait ? /^/ : anyRefusal,
    readUntil(responses, () => method.methodKind === "unary"),
  );
  if (story.stage.members().length < running) throw new CallFailed(method.name, "a member has ended");
  if (method !== Maintenance.method.alarm) return;
  const { alarms } = yield* story.write(Maintenance.method.alarm, { action: Action.GET });
  for (const { memberID, alarm } of alarms) {
    if (memberID === 0n || values.numbers.includes(BigInt.asIntN(64, memberID)))
      yield* story.write(Maintenance.method.alarm, { action: Action.DEACTIVATE, memberID, alarm });
  }
}

function anyMessage(story: Story, { members }: DescMessage, values: Values, depth: number): Record<string, unknown> {
  // Most requests name their subject first, and are refused early without it.
  const present = members.filter(
    (_, at) => depth < depthMax && story.chance(at === 0 ? 90 : 250 / (2 + members.length)),
  );
  return Object.fromEntries(
    present.map((member) => {
      const any = (field: DescField) => anyValue(story, field, values, depth);
      if (member.kind === "oneof") {
        const [chosen] = someOf(story.random, member.fields, 1);
        return [member.localName, chosen && { case: chosen.localName, value: any(chosen) }];
      }
      const isList = member.fieldKind === "list";
      return [member.localName, isList ? Array.from({ length: story.upTo(2) }, () => any(member)) : any(member)];
    }),
  );
}

function anyValue(story: Story, field: DescField, values: Values, depth: number): unknown {
  const { random } = story;
  if (field.message !== undefined) return anyMessage(story, field.message, values, depth + 1);
  if (field.enum !== undefined)
    return someOf(random, [...values.choices, ...field.enum.values.map(({ number }) => number)], 1)[0];
  if (field.scalar === ScalarType.BOOL) return true;
  if (field.scalar === ScalarType.STRING) return oneOf(random, values.names);
  if (field.scalar === ScalarType.BYTES)
    return bytesOf(field.name === "range_end" && story.chance(30) ? "\0" : oneOf(random, values.keys));
  const number = oneOf(random, values.numbers);
  return field.scalar === ScalarType.UINT64 ? BigInt.asUintN(64, number) : number;
}

type Invalid<Request> = readonly [what: string, refusal: keyof typeof refusals, request: Request];

function* invalidRequests(story: Story, text: string, lease: bigint): Work {
  const { name, stage } = story;
  const key = bytesOf(text);
  const ID = yield* idOf(story.anyMember());
  const backwards = { key, rangeEnd: bytesOf("a") };
  const [put, remove] = [putOf(text, ""), { request: { case: "requestDeleteRange", value: { key } } } as const];
  const many = Array.from({ length: stage.config.txnOperationsMax + 1 }, () => remove);
  const operations: readonly Invalid<Operation>[] = [
    ["a put without a key", "emptyKey", putOf("", "")],
    ["a range without a key", "emptyKey", { request: { case: "requestRange", value: {} } }],
    ["a delete without a key", "emptyKey", { request: { case: "requestDeleteRange", value: {} } }],
    ["a compare without a key", "emptyKey", txnOf({ compare: [{}] })],
    ["a second put of a key", "duplicateKey", txnOf({ success: [put, places.transactional(put)] })],
    ["a put of a deleted key", "duplicateKey", txnOf({ success: [places.unreached(remove), put] })],
    ["a list of too many operations", "tooManyOperations", txnOf({ failure: many })],
    [
      "a range in an unknown order",
      "invalidSortOption",
      { request: { case: "requestRange", value: { key, ...unknownOrder } } },
    ],
    [
      "a put that sets and keeps its value",
      "valueProvided",
      { request: { case: "requestPut", value: { key, value: key, ignoreValue: true } } },
    ],
    [
      "a put that sets and keeps its lease",
      "leaseProvided",
      { request: { case: "requestPut", value: { key, lease, ignoreLease: true } } },
    ],
  ];
  const calls: [...Invalid<Send>, kind?: string][] = [
    ...operations.map(([what, refusal, operation]): [...Invalid<Send>, string] => {
      const place = oneOf(story.random, placeNames);
      return [textOfCall({ name: what, place }), refusal, sendingOperation(places[place](operation)), what];
    }),
    ["a compaction in the future", "futureRevision", sending(KV.method.compact, { revision: 2n ** 40n })],
    ["a hash in the future", "futureRevision", sending(Maintenance.method.hashKV, { revision: 2n ** 40n })],
    ["a watch of an empty range", "watchEmptyRange", watching(backwards)],
    ["a watch from a negative revision", "compacted", watching({ key, startRevision: -1n })],
    ["a second grant of a lease", "leaseExists", sending(Lease.method.leaseGrant, { ID: lease, TTL: 60n })],
    ["a grant for centuries", "leaseTtlTooLarge", sending(Lease.method.leaseGrant, { TTL: 2n ** 34n })],
    ["a revoke of an unknown lease", "leaseNotFound", sending(Lease.method.leaseRevoke, { ID: unknownId })],
    ["a new member without a URL", "memberBadUrls", sending(Cluster.method.memberAdd, { peerURLs: [name] })],
    ["a promotion of a voter", "memberNotLearner", sending(Cluster.method.memberPromote, { ID })],
    ["a user without a name", "userEmpty", sending(Auth.method.userAdd, { password: name })],
    ["a second user of a name", "userAlreadyExist", sending(Auth.method.userAdd, { name, password: name })],
    ["a role without a name", "roleEmpty", sending(Auth.method.roleAdd, {})],
    ["a second role of a name", "roleAlreadyExist", sending(Auth.method.roleAdd, { name })],
    ["a grant of an unknown role", "roleNotFound", sending(Auth.method.userGrantRole, { user: name, role: "none" })],
    ["a grant of no permission", "permissionNotGiven", sending(Auth.method.roleGrantPermission, { name })],
    ["a right for no key", "invalidAuthMgmt", sending(Auth.method.roleGrantPermission, { name, perm: backwards })],
  ];
  // The other members of etcd crash on this one (etcd#9173), which hides all that follows.
  if (story.chance(5))
    calls.push([
      "an update without a URL",
      "memberBadUrls",
      sending(Cluster.method.memberUpdate, { ID, peerURLs: [name] }),
    ]);
  for (const [what, refusal, send, kind] of calls) {
    const call = send(story.anyMember(), { isGrpc: true });
    yield* expectRefusal("invalid-request-accepted", what, call, new RegExp(refusals[refusal].text), kind);
  }
}
