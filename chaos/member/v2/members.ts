/*
 * Serves /v2/members with the calls of the Cluster service.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { hexOf, type Member, type MemberRecord, memberIdOf } from "../../../core/index.ts";
import { sendJsonLine } from "../http/responses.ts";
import type { OwnClient } from "../services/client.ts";
import { isRefusal } from "../services/http-callers.ts";
import { RouteError } from "./errors.ts";
import { peerUrlsOf } from "./form.ts";

export interface MembersCall {
  readonly member: Pick<Member, "members" | "raft" | "isRemoved">;
  readonly client: OwnClient;
  readonly request: IncomingMessage;
  readonly body: Buffer;
  readonly response: ServerResponse;
}

/**
 * @param operand the part of the path after /v2/members/
 * @throws RouteError, CallFailure, ClientGone
 */
export async function serveMembers(call: MembersCall, operand: string): Promise<void> {
  try {
    if (call.request.method === "GET") sendJsonLine(call.response, 200, read(call, operand));
    else if (call.request.method === "POST") await add(call);
    else await change(call, operand);
  } catch (error) {
    if (isRefusal(error, "memberNotFound")) throw new RouteError(404, `No such member: ${operand}`);
    if (isRefusal(error, "peerUrlExists", "memberExists")) throw new RouteError(409, "membership: peerURL exists");
    if (isRefusal(error, "memberBadUrls")) throw new RouteError(400, `invalid peerURLs in ${call.body}; ${bodyRemedy}`);
    throw error;
  }
}

function read({ member: { members, raft } }: MembersCall, operand: string): object {
  if (operand === "") return { members: members.map(memberJson) };
  if (operand !== "leader") throw new RouteError(404, "Not found");
  const leader = members.find(({ memberId }) => memberId === raft.leaderId);
  if (leader === undefined) throw new RouteError(503, "During election");
  return memberJson(leader);
}

async function add(call: MembersCall): Promise<void> {
  // The call bridge chooses the id.
  const added = { memberId: memberIdOf(0n), peerUrls: requestedUrls(call), isLearner: false };
  const { answer } = await call.client.call<"memberAdd">({ type: "memberAdd", ...added });
  sendJsonLine(call.response, 201, memberJson(answer.member));
}

async function change(call: MembersCall, operand: string): Promise<void> {
  const { member, client, request, response } = call;
  if (!/^[0-9a-f]{1,16}$/i.test(operand)) throw new RouteError(404, `No such member: ${operand}`);
  const memberId = memberIdOf(BigInt(`0x${operand}`));
  if (member.isRemoved(memberId)) throw new RouteError(410, `Member permanently removed: ${operand}`);
  if (request.method === "DELETE") await client.call<"memberRemove">({ type: "memberRemove", memberId });
  else await client.call<"memberUpdate">({ type: "memberUpdate", memberId, peerUrls: requestedUrls(call) });
  response.writeHead(204).end();
}

const bodyRemedy = 'send {"peerURLs":["http://host:2380"]}';

function requestedUrls({ request, body }: MembersCall): readonly string[] {
  const type = request.headers["content-type"] ?? "";
  if (!/^application\/json\b/i.test(type))
    throw new RouteError(415, `Bad Content-Type ${type}, accept application/json`);
  const urls = peerUrlsOf(body);
  if (urls === undefined) throw new RouteError(400, `the body has no list of URLs; ${bodyRemedy}`);
  return urls;
}

function memberJson({ memberId, name, peerUrls, clientUrls }: MemberRecord): object {
  return { id: hexOf(memberId), name, peerURLs: peerUrls, clientURLs: clientUrls };
}
