/*
 * The member commands and move-leader. Ids are hexadecimal.
 */

import type { DescMessage } from "@bufbuild/protobuf";
import { Cluster, Maintenance, type Member, type ResponseHeader } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { findMember, isMemberId } from "../../client/member-names.ts";
import { listOf } from "../../member/flags/urls.ts";
import { badArguments, failureOf } from "../failure.ts";
import type { CtlCommand } from "./command.ts";
import { memberIdFrom } from "./operands.ts";
import { fieldLine, goJson, headerFields, idText, paddedId, print, tableText } from "./print.ts";
import type { Answered, Session } from "./session.ts";

export function addMemberVerbs(program: CtlCommand): void {
  const member = program.command("member").description("manage the members of the cluster");
  member
    .command("list")
    .description("list all members")
    .option("--consistency <mode>", "l (linearizable) or s (serializable)", "l")
    .withSession(async (session, { consistency }: { readonly consistency: string }) => {
      const answer = await session.call(Cluster.method.memberList, { linearizable: consistency !== "s" });
      const { header, members } = answer.message;
      const rows = members.map(rowOf);
      print(session, answer, {
        simple: () => rows.map((row) => `${row.join(", ")}\n`).join(""),
        fields: () => headerFields(header) + members.map(fieldsOf).join(""),
        json: () => membersJson(session, answer),
        table: () => tableText(["ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"], rows),
      });
    });
  member
    .command("add")
    .description("add a member; start it afterwards with --initial-cluster-state existing")
    .argument("<name>")
    .option("--peer-urls <list>", "comma-separated peer URLs of the member", "")
    .option("--learner", "add it as a learner, which has no vote until it is promoted")
    .withSession(
      async (
        session,
        name: string,
        { peerUrls, learner }: { readonly peerUrls: string; readonly learner?: boolean },
      ) => {
        const peerURLs = urlsOf(peerUrls);
        const answer = await session.call(Cluster.method.memberAdd, { peerURLs, isLearner: learner === true });
        const { header, member: added, members } = answer.message;
        const addedId = added?.ID ?? 0n;
        print(session, answer, {
          simple: () => {
            const cluster = members.flatMap((each) =>
              each.peerURLs.map((url) => `${each.ID === addedId ? name : each.name}=${url}`),
            );
            return [
              `Member ${paddedId(addedId)} added ${learner === true ? "as learner " : ""}to cluster ${paddedId(header?.clusterId ?? 0n)}`,
              "",
              `ETCD_NAME="${name}"`,
              `ETCD_INITIAL_CLUSTER="${cluster.join(",")}"`,
              `ETCD_INITIAL_ADVERTISE_PEER_URLS="${peerURLs.join(",")}"`,
              `ETCD_INITIAL_CLUSTER_STATE="existing"`,
              "",
            ].join("\n");
          },
          json: () => membersJson(session, answer),
          fields: () => headerFields(header) + (added === undefined ? "" : fieldsOf(added)),
        });
      },
    );
  member
    .command("remove")
    .description("remove a member permanently")
    .argument("<member>", "its ID or unique name")
    .withSession(async (session, id: string) => {
      const ID = await idOfMember(session, id);
      const answer = await session.call(Cluster.method.memberRemove, { ID });
      printChange(session, answer, `Member ${paddedId(ID)} removed from`);
    });
  member
    .command("update")
    .description("change the peer URLs of a member")
    .argument("<member>", "its ID or unique name")
    .option("--peer-urls <list>", "comma-separated new peer URLs", "")
    .withSession(async (session, id: string, { peerUrls }: { readonly peerUrls: string }) => {
      const ID = await idOfMember(session, id);
      const answer = await session.call(Cluster.method.memberUpdate, { ID, peerURLs: urlsOf(peerUrls) });
      printChange(session, answer, `Member ${paddedId(ID)} updated in`);
    });
  member
    .command("promote")
    .description("promote a learner to a voting member")
    .argument("<member>", "its ID or unique name")
    .withSession(async (session, id: string) => {
      const ID = await idOfMember(session, id);
      const answer = await session.call(Cluster.method.memberPromote, { ID });
      printChange(session, answer, `Member ${paddedId(ID)} promoted in`);
    });
}

/** A text with so many hexadecimal digits is an id and needs no member list. Names of containers have 12. */
const idDigitsMin = 13;

async function idOfMember(session: Session, text: string): Promise<bigint> {
  if (text === "" || (isMemberId(text) && text.length >= idDigitsMin)) return memberIdFrom(text);
  const { message } = await session.call(Cluster.method.memberList, { linearizable: true });
  const members = message.members.map(({ ID, name, peerURLs }) => ({ memberId: ID, name, peerUrls: peerURLs }));
  const found = findMember(text, members);
  if (found.type === "found") return found.member.memberId;
  // The server refuses an unknown id in etcd's words, which scripts match.
  if (found.type === "unknown" && isMemberId(text)) return memberIdFrom(text);
  throw badArguments(found.problem);
}

function printChange<Output extends DescMessage>(
  session: Session,
  answer: Answered<Output> & { readonly message: { readonly header?: ResponseHeader | undefined } },
  what: string,
): void {
  print(session, answer, {
    simple: () => `${what} cluster ${paddedId(answer.message.header?.clusterId ?? 0n)}\n`,
    json: () => membersJson(session, answer),
  });
}

/** With --hex, ids are hexadecimal strings. Names and URLs cannot match, because their quotes are escaped. */
function membersJson<Output extends DescMessage>(session: Session, { schema, message }: Answered<Output>): string {
  const json = goJson(schema, message);
  if (session.flags.hex !== true) return json;
  return json.replace(/(?<="(?:cluster_id|member_id|ID)":)\d+/g, (id) => `"${idText(BigInt(id))}"`);
}

export function addMoveLeaderVerb(program: CtlCommand): void {
  program
    .command("move-leader")
    .description("transfer leadership to another member; --endpoints must include the leader")
    .argument("<member>", "its ID or unique name")
    .withSession(async (session, id: string) => {
      const targetID = await idOfMember(session, id);
      const { endpoint, leader } = await leaderOf(session);
      const answer = await session.callAt(endpoint, Maintenance.method.moveLeader, { targetID });
      print(session, answer, {
        simple: () => `Leadership transferred from ${idText(leader)} to ${idText(targetID)}\n`,
      });
    });
}

async function leaderOf(session: Session): Promise<{ readonly endpoint: string; readonly leader: bigint }> {
  for (const endpoint of session.endpoints) {
    const status = await session.callAt(endpoint, Maintenance.method.status, {}).catch(failureOf);
    // A member that does not answer is not used as the leader.
    if (typeof status === "string") continue;
    const { leader, header } = status.message;
    if (leader !== 0n && leader === header?.memberId) return { endpoint, leader };
  }
  throw badArguments(`no leader endpoint given at [${session.endpoints.join(" ")}]`);
}

function urlsOf(list: string): string[] {
  if (list === "") throw badArguments("member peer urls not provided");
  return listOf(list);
}

const rowOf = ({ ID, name, peerURLs, clientURLs, isLearner }: Member): string[] => [
  idText(ID),
  name === "" ? "unstarted" : "started",
  name,
  peerURLs.join(","),
  clientURLs.join(","),
  String(isLearner),
];

const fieldsOf = ({ ID, name, peerURLs, clientURLs, isLearner }: Member): string =>
  `${fieldLine("ID", ID)}${fieldLine("Name", `"${name}"`)}${peerURLs.map((url) => fieldLine("PeerURL", `"${url}"`)).join("")}${clientURLs
    .map((url) => fieldLine("ClientURL", `"${url}"`))
    .join("")}${fieldLine("IsLearner", isLearner)}\n`;
