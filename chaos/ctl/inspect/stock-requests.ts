/*
 * Decodes the entries of a stock etcd's log for display.
 */
import { unaryCalls } from "../../../core/wire/calls.ts";
import { ProtoFields } from "../proto-fields.ts";
import { headerField, type StockEntry } from "../stock/log.ts";
import { changeFields } from "../stock/state.ts";

export interface ShownRequest {
  readonly user?: string | undefined;
  readonly request: { readonly type: string };
}

const callFields = [
  ...changeFields,
  [3, "range"],
  [1012, "authenticate"],
  [1013, "authStatus"],
  [1102, "userGet"],
  [1106, "userList"],
  [1107, "roleList"],
  [1202, "roleGet"],
] as const;
const memberChanges = ["memberAdd", "memberRemove", "memberUpdate", "learnerAdd"];

export function stockRequestOf({ isRequest, data }: StockEntry): ShownRequest {
  if (data.length === 0) return { request: { type: "empty" } };
  const entry = new ProtoFields(data);
  if (!isRequest) return { request: memberChangeOf(entry) };
  // etcd up to 3.5 also stores the attributes of members and the version of the cluster through API v2.
  if (!entry.byNumber.has(headerField)) return { request: v2RequestOf(entry) };
  const user = entry.message(headerField).text(2) || undefined;
  const call = callFields.find(([field]) => entry.byNumber.has(field));
  const request =
    call === undefined ? internalRequestOf(entry) : unaryCalls[call[1]].decodeRequest(entry.bytes(call[0]));
  return { user, request };
}

function memberChangeOf(change: ProtoFields) {
  const type = change.text(4).includes('"isPromote":true') ? "memberPromote" : memberChanges[change.count(2)];
  return { type: type ?? "unknown", memberId: change.integer(3), member: change.text(4) };
}

function v2RequestOf(request: ProtoFields) {
  return {
    ...{ type: "v2", method: request.text(2), key: request.bytes(3), value: request.bytes(4) },
    ...{ dir: request.count(5) > 0, prevValue: request.text(6), prevIndex: request.count(7) },
    recursive: request.count(12) > 0,
  };
}

function internalRequestOf(entry: ProtoFields) {
  const field = [...entry.byNumber.keys()].find((number) => number !== headerField && number !== 1) ?? 0;
  const body = entry.message(field);
  if (field === 2) return v2RequestOf(body);
  if (field === 1300) return { type: "clusterVersion", version: body.text(1) };
  if (field === 1302) return { type: "downgradeInfo", enabled: body.count(1) > 0, targetVersion: body.text(2) };
  if (field === 1301) {
    const attributes = body.message(2);
    return {
      type: "publishMember",
      memberId: body.integer(1),
      name: attributes.text(1),
      clientUrls: attributes.all(2),
    };
  }
  if (field !== 11) return { type: "unknown", field };
  const checkpoints = body.all(1).map((each) => new ProtoFields(each));
  return {
    type: "leaseCheckpoint",
    checkpoints: checkpoints.map((each) => ({ leaseId: each.integer(1), remainingTtlSeconds: each.count(2) })),
  };
}
