/*
 * Converts operations to the requests and commands of core. scenarios/run/session/convert.ts converts those of a history.
 */
import {
  assert,
  type LeaseId,
  leaseIdOf,
  type MemberId,
  type MemberRecord,
  memberIdOf,
  type Request,
  unreachable,
} from "../../../core/index.ts";
import type { AuthChange, CommandRequest } from "../../../core/store-only.ts";
import { type AuthChangeRequest, authRequestOf, requestOf } from "../../../scenarios/run/session/convert.ts";
import { initialCluster, type ListedMember, learnersMax as learnersMaxOfModel } from "./model/cluster.ts";
import { type Command, isPage, type KeyRead, type Query, type UserChange } from "./operations.ts";

export const idOfMember = (id: number): MemberId => memberIdOf(BigInt(id));
export const idOfLease = (lease: string): LeaseId => leaseIdOf(BigInt(lease));
export const releaseOfMinor = (minor: number): string => `3.${minor}.0`;

const peerUrlsOf = (host: number): string[] => [`http://n${host}:2380`];
const clientUrlsOf = (name: string): string[] => (name === "" ? [] : [`http://${name}:2379`]);

export const recordOf = ({ id, host, name, isLearner, wasDemoted }: ListedMember): MemberRecord => ({
  memberId: idOfMember(id),
  name,
  peerUrls: peerUrlsOf(host),
  clientUrls: clientUrlsOf(name),
  isLearner,
  ...(wasDemoted ? { wasVoter: true } : {}),
});

export const initialRecords = initialCluster.members.map(recordOf);

export function readRequestOf(read: KeyRead | Exclude<Query, { op: "leaseKeepAlive" }>): Request {
  if (read.op === "filteredRange") {
    const request = { ...requestOf(read.range), ...read.filter };
    return request.type === "range" && isPage(read) ? { ...request, pageBytesMax: read.pageBytesMax } : request;
  }
  if (read.op === "userGet") return { type: "userGet", name: read.user };
  return read.op === "roleGet" ? { type: "roleGet", role: read.role } : requestOf(read);
}

export function commandRequestOf(command: Command): CommandRequest {
  switch (command.op) {
    case "put":
    case "deleteRange":
    case "txn":
    case "compact":
    case "leaseGrant":
    case "leaseRevoke": {
      const request = requestOf(command);
      assert(request.type === command.op, "a request has the name of its operation");
      return request;
    }
    case "checkpoint": {
      const checkpoints = command.leases.map(({ lease, seconds }) => ({
        leaseId: idOfLease(lease),
        remainingTtlSeconds: seconds,
      }));
      return { type: "leaseCheckpoint", checkpoints };
    }
    case "auth":
      return { type: "auth", change: authChangeOf(command) };
    case "login": {
      const { user: name, checkedRevision } = command;
      return { type: "auth", change: { type: "authenticate", name, tokenPrefix: "token", checkedRevision } };
    }
    case "alarm":
      return { type: "alarm", action: command.action, memberId: idOfMember(command.id), alarm: command.alarm };
    case "changeMembers":
      return memberRequestOf(command);
    case "moveMember":
      return { type: "memberUpdate", memberId: idOfMember(command.id), peerUrls: peerUrlsOf(command.host) };
    case "publishMember": {
      const { id, name } = command;
      return { type: "publishMember", memberId: idOfMember(id), name, clientUrls: clientUrlsOf(name) };
    }
    case "leaveJoint":
      return { type: "leaveJoint" };
    case "memberVersion":
      return { type: "memberVersion", memberId: idOfMember(command.id), version: `3.${command.minor}.1` };
    case "clusterVersion":
      return { type: "clusterVersion", version: releaseOfMinor(command.minor) };
    case "downgrade":
      return { type: "downgradeInfo", enabled: true, targetVersion: releaseOfMinor(command.minor) };
    case "endDowngrade":
      return { type: "downgradeInfo", enabled: false, targetVersion: "" };
    default:
      return unreachable(command);
  }
}

export function userRequestOf(change: UserChange): AuthChangeRequest {
  switch (change.change) {
    case "disable":
      return { type: "authDisable" };
    case "deleteUser":
      return { type: "userDelete", name: change.user };
    case "addUserWithoutPassword":
      return { type: "userAdd", name: change.user, password: "", noPassword: true };
    case "deleteRole":
      return { type: "roleDelete", role: change.role };
    default:
      // A history records all other changes.
      return authRequestOf(change);
  }
}

/** A password serves as its own hash. */
function authChangeOf(operation: UserChange): AuthChange {
  const request = userRequestOf(operation);
  if (!("password" in request)) return request;
  const { password: passwordHash, ...rest } = request;
  return { ...rest, passwordHash };
}

function memberRequestOf(command: Extract<Command, { op: "changeMembers" }>): CommandRequest {
  const { changes, learnersMax = learnersMaxOfModel } = command;
  const idsOf = (kind: string) => changes.filter(({ change }) => change === kind).map(({ id }) => idOfMember(id));
  const [remove, promote, demote] = [idsOf("remove"), idsOf("promote"), idsOf("demote")];
  const add = changes
    .filter(({ change }) => change === "add" || change === "addLearner")
    .map(({ change, id }) => ({ memberId: idOfMember(id), peerUrls: peerUrlsOf(id), isLearner: change !== "add" }));
  if (changes.length === 1) {
    if (add[0] !== undefined) return { type: "memberAdd", ...add[0], learnersMax };
    if (remove[0] !== undefined) return { type: "memberRemove", memberId: remove[0] };
    if (promote[0] !== undefined) return { type: "memberPromote", memberId: promote[0] };
  }
  return { type: "memberReconfigure", add, remove, promote, demote, learnersMax };
}
