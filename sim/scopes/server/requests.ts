/*
 * Converts an operation to the request that a client sends, and to the log entry that a member must make of it.
 */
import { assert, type MemberConfig, noLease, type Request, type TxnOperation } from "../../../core/index.ts";
import type { CommandRequest } from "../../../core/store-only.ts";
import type { LoginOperation } from "../../../scenarios/history/history.ts";
import { requestOf } from "../../../scenarios/run/session/convert.ts";
import type { Command, KeyRead, Query } from "../store/operations.ts";
import { commandRequestOf, idOfMember, readRequestOf, releaseOfMinor, userRequestOf } from "../store/requests.ts";
import type { MemberOperation, unsentOperations } from "./plan.ts";

/** An operation without placeholders. */
export type Sent =
  | Exclude<Command | KeyRead | Query, { op: "login" | "checkpoint" | (typeof unsentOperations)[number] }>
  | LoginOperation
  | MemberOperation;

export function clientRequestOf(sent: Sent): Request {
  switch (sent.op) {
    case "moveLeader":
      return { type: "moveLeader", targetId: idOfMember(sent.id) };
    case "validateDowngrade":
    case "downgrade": {
      const action = sent.op === "downgrade" ? "enable" : "validate";
      return { type: "downgrade", action, version: releaseOfMinor(sent.minor) };
    }
    case "endDowngrade":
      return { type: "downgrade", action: "cancel", version: "" };
    case "listAlarms":
      return { type: "alarm", action: "get", memberId: idOfMember(0), alarm: sent.alarm };
    case "grantAnyLease":
      return { type: "leaseGrant", leaseId: noLease, ttlSeconds: sent.ttlSeconds };
    case "loggedRange": {
      const range = readRequestOf({ ...sent, op: "filteredRange" });
      assert(range.type === "range", "a filtered range is a range");
      const around = (inner: TxnOperation) => ({ type: "txn", compares: [], success: [inner], failure: [] }) as const;
      return around(around(range));
    }
    case "auth":
      return userRequestOf(sent);
    case "alarm":
    case "changeMembers":
    case "moveMember": {
      const request = commandRequestOf(sent);
      assert(isOfOperator(request), "an operator's command is its request");
      return request;
    }
    case "filteredRange":
    case "userGet":
    case "roleGet":
      return readRequestOf(sent);
    default:
      // A history records all other operations.
      return requestOf(sent);
  }
}

const operatorTypes = [
  "alarm",
  "memberAdd",
  "memberRemove",
  "memberUpdate",
  "memberPromote",
  "memberReconfigure",
] as const;
const isOfOperator = (
  request: CommandRequest,
): request is Extract<CommandRequest, { type: (typeof operatorTypes)[number] }> =>
  operatorTypes.some((type) => type === request.type);

/** What the model executes for a write, and what its entry contains. A lease id of 0 stands for any id. */
export interface Write {
  readonly command: Command;
  readonly logged: CommandRequest;
}

/** Returns undefined for an operation that changes nothing, and for a login. */
export function writeOf(sent: Sent, config: MemberConfig): Write | undefined {
  const plain = (command: Command): Write => ({ command, logged: commandRequestOf(command) });
  switch (sent.op) {
    case "leaseGrant":
    case "grantAnyLease": {
      // A lease lasts at least one and a half election timeouts.
      const ttlSeconds = Math.max(sent.ttlSeconds, Math.ceil((1.5 * config.electionTicks * config.tickMs) / 1_000));
      return plain({ op: "leaseGrant", lease: "lease" in sent ? sent.lease : "0", ttlSeconds });
    }
    case "loggedRange": {
      const logged = clientRequestOf(sent);
      assert(logged.type === "txn", "a logged range is a transaction");
      return { command: { op: "txn", compares: [], success: [sent.range], failure: [] }, logged };
    }
    case "txn":
      return [...sent.success, ...sent.failure].every(({ op }) => op === "range") ? undefined : plain(sent);
    case "changeMembers":
      return plain({ ...sent, learnersMax: config.learnersMax });
    case "put":
    case "deleteRange":
    case "compact":
    case "leaseRevoke":
    case "auth":
    case "alarm":
    case "moveMember":
    case "downgrade":
    case "endDowngrade":
      return plain(sent);
    default:
      // All other operations only read.
      return undefined;
  }
}
