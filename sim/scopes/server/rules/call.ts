/*
 * Checks the reply to a call. A write must have the outcome of its own log entry. A read must show a state that its
 * member had meanwhile; a linearizable one also contains every entry that any member had applied before the request.
 * Source: etcd v3 API, guarantees; Auth, permission check.
 */

import { type Answer, type RefusalName, type Reply, refusals } from "../../../../core/index.ts";
import { firstDifference } from "../../../../scenarios/first-difference.ts";
import { isKv } from "../../../../scenarios/history/history.ts";
import { LeaseGrant } from "../../store/model/lease-grant.ts";
import { applyCommand, refusalOfAlarms } from "../../store/model/state.ts";
import { invalidityOf } from "../../store/model/validity.ts";
import type { Command } from "../../store/operations.ts";
import { fieldsOfAnswer } from "../../store/rules/answers.ts";
import { show } from "../../store/rules/expect.ts";
import type { MemberStep } from "../cluster.ts";
import {
  bytesOfRequest,
  checkProposals,
  type Followed,
  type FollowedLog,
  isCheckedOnArrival,
  type Proposals,
} from "../followed-log.ts";
import { type Sent, writeOf } from "../requests.ts";
import { serverOperationText } from "../story.ts";
import type { Exchange } from "./exchange.ts";
import { fail } from "./failure.ts";
import { type Expected, expectedOfKeys, expectedOfRead, fieldsOf } from "./read-answers.ts";
import { mayRefuse } from "./refusals.ts";

/** A reply that the model allows, and the entry that has it as its outcome. */
type Allowed = readonly [Expected, Followed?];

/** An entry also has the caller, and the hash of a password. */
const entryBytesSlack = 100;

export class Call {
  readonly exchange: Exchange;
  readonly sent: Sent;
  readonly #log: FollowedLog;
  /** undefined: the call is no write. */
  readonly #command: Command | undefined;
  readonly #proposals: Proposals | undefined;
  /** About the size of its entry. */
  readonly #entryBytes: number;
  /** Later entries may belong to this call. */
  readonly #committedBefore: number;

  constructor(exchange: Exchange, sent: Sent, log: FollowedLog) {
    const write = writeOf(sent, exchange.host.config);
    this.exchange = exchange;
    this.sent = sent;
    this.#log = log;
    this.#command = write?.command;
    this.#proposals = write && log.expect(exchange.host.memberId, write);
    this.#entryBytes = write === undefined ? 0 : bytesOfRequest(write.logged).length;
    this.#committedBefore = log.lastIndex;
  }

  /** Whether a reply must come. A membership change has no timeout, and the reply to a committed write may be lost. */
  get isOwed(): boolean {
    if (!this.exchange.isConnected || this.sent.op === "changeMembers" || this.sent.op === "moveMember") return false;
    return this.#proposals?.entries.some(({ index }) => index > this.#committedBefore) !== true;
  }

  /** Returns the entry whose outcome the reply is, if there is one. */
  check(reply: Reply, step: MemberStep): Followed | undefined {
    const { sent, exchange } = this;
    if (reply.ok) this.#learnGrantedTime(reply.answer);
    const actual = reply.ok ? fieldsOf(sent, reply.header.revision, reply.answer) : reply.refusal;
    const allowed = this.#allowed();
    const match = allowed.find(([expected]) => fits(expected, actual));
    const type = this.#command !== undefined || sent.op === "login" ? "write" : "read";
    if (match === undefined && (reply.ok || !mayRefuse(reply.refusal, { type, sent }, exchange, this.#log))) {
      const expected = [...new Set(allowed.map(([each]) => show(each)))].join("\n  or       ") || "no reply yet";
      const text = `${serverOperationText(sent)}: wrong reply\n  expected ${expected}\n  got      ${show(actual)}`;
      fail(exchange.host.name, "wrong-reply", text);
    }
    if (reply.ok) checkMember(this, reply, step);
    else if (this.#proposals !== undefined && match?.[1] === undefined && isFinal(reply.refusal)) {
      this.#proposals.calls -= 1;
      checkProposals(exchange.host.name, this.#proposals);
    }
    return match?.[1];
  }

  #learnGrantedTime(answer: Answer): void {
    if (answer.type !== "leaseGrant" && answer.type !== "leaseTimeToLive") return;
    const isGrant = answer.type === "leaseGrant";
    const indexes = isGrant
      ? this.#applied(this.#proposals?.entries ?? []).map(({ index }) => index)
      : this.exchange.indexes(true).filter((index) => index >= this.exchange.newestIndex);
    const grants = this.#log.grantsAt(indexes, String(answer.leaseId));
    LeaseGrant.learn(grants, isGrant ? answer.ttlSeconds : answer.grantedTtlSeconds);
  }

  #allowed(): Allowed[] {
    const { sent, exchange } = this;
    const { wasLearner, wasVoter } = exchange.roles;
    const range = sent.op === "filteredRange" ? sent.range : sent;
    const isForLearners =
      range.op === "range" ? range.serializable === true : sent.op === "look" && sent.at === "status";
    const allowed: Allowed[] = wasLearner && !isForLearners ? [["notSupportedForLearner"]] : [];
    if (!wasVoter && !isForLearners) return allowed;
    const invalidity = invalidityOfCall(sent, exchange.host.config.txnOperationsMax);
    if (invalidity !== undefined) return [...allowed, [invalidity]];
    if (sent.op === "login") return [...allowed, ...this.#ofLogin(sent)];
    const command = this.#command;
    return [
      ...(command === undefined ? this.#ofRead() : this.#ofWrite(command)),
      ...allowed,
      ...(exchange.mayLackToken ? [["invalidAuthToken"] as const] : []),
    ];
  }

  #ofRead(): Allowed[] {
    const { sent, exchange } = this;
    const isOfLeader = sent.op === "leaseTimeToLive";
    const indexes = exchange.indexes(isOfLeader);
    const isOfLeases = isOfLeader || (sent.op === "look" && sent.at === "leases");
    // These calls are checked in one state and answered in another.
    const isUnknown = (isOfLeases && exchange.hasMetSlices) || (isOfLeader && indexes.length > 1);
    const accesses = indexes.map((index) => exchange.accessAt(index, accessOf(sent)));
    const firstIndex = isLinearizable(sent) ? exchange.newestIndex : 0;
    const allowed = indexes.flatMap((index, position): Allowed[] => {
      const access = accesses[position];
      const refused: Allowed[] = access === undefined || access === "allowed" ? [] : [[access]];
      const isServed = access === "allowed" || isUnknown || (sent.op === "moveLeader" && accesses.includes("allowed"));
      return isServed && index >= firstIndex ? [[expectedOfRead(sent, this.#log.stateAt(index))], ...refused] : refused;
    });
    return isUnknown ? [...allowed, ["permissionDenied"], ["authOldRevision"], ["userEmpty"]] : allowed;
  }

  #ofWrite(command: Command): Allowed[] {
    const { exchange } = this;
    const indexes = exchange.indexes();
    const early = indexes.flatMap((index) => this.#withoutEntry(command, index).map((each): Allowed => [each]));
    const isTooLong = command.op === "leaseGrant" && command.ttlSeconds > exchange.host.config.leaseTtlMaxSeconds;
    if (isTooLong) return [...early, ["leaseTtlTooLarge"]];
    const surplusBytes = this.#entryBytes - exchange.host.config.requestBytesMax;
    if (surplusBytes > -entryBytesSlack) early.push(["requestTooLarge"]);
    if (surplusBytes > entryBytesSlack) return early;
    const mayPropose = ({ identity }: Followed, index: number): boolean =>
      firstDifference(exchange.identityAt(index), identity) === undefined &&
      (!isCheckedOnArrival(command) || exchange.accessAt(index, command) === "allowed");
    const own = this.#applied(this.#proposals?.entries ?? []).filter((entry) =>
      indexes.some((index) => index < entry.index && mayPropose(entry, index)),
    );
    return [...own.map((entry): Allowed => [this.#outcomeOf(entry), entry]), ...early];
  }

  /** The replies that a member may give from its own state, which may be outdated. */
  #withoutEntry(command: Command, index: number): Expected[] {
    const state = this.#log.stateAt(index);
    const access = this.exchange.accessAt(index, command);
    if (access === undefined) return [];
    const byAlarm = refusalOfAlarms(state, command);
    if (access !== "allowed") return byAlarm === undefined ? [access] : [access, byAlarm];
    if (command.op === "endDowngrade") return state.cluster.downgradeTo === undefined ? [{}] : [];
    const refusal = isCheckedOnArrival(command) ? applyCommand(state, { type: "member" }, command).refusal : byAlarm;
    return refusal === undefined ? [] : [refusal];
  }

  #outcomeOf({ index, command, outcome }: Followed): Expected {
    const { sent } = this;
    const { state, refusal, answer } = outcome;
    if (refusal !== undefined) return refusal;
    if (sent.op === "loggedRange") return expectedOfRead(sent, state);
    if ((sent.op === "put" || sent.op === "deleteRange" || sent.op === "txn") && answer !== undefined)
      return expectedOfKeys(sent, { ok: true, state: state.kv, answer });
    const { revision } = state.kv;
    if (command.op === "leaseGrant") {
      const grantedSeconds = state.leases.get(command.lease)?.grant.ttlSeconds ?? 0;
      const askedSeconds = this.#command?.op === "leaseGrant" ? this.#command.ttlSeconds : 0;
      // A grant of less than was asked for is wrong, even if the answer admits it.
      return { revision, leaseId: BigInt(command.lease), ttlSeconds: Math.max(grantedSeconds, askedSeconds) };
    }
    if (command.op === "leaseRevoke" || command.op === "compact") return { revision };
    return { ...fieldsOfAnswer(command, this.#log.stateAt(index - 1), state) };
  }

  #ofLogin({ user, password }: Extract<Sent, { op: "login" }>): Allowed[] {
    const refusalAt = (index: number): RefusalName | undefined => {
      const { enabled, users } = this.#log.stateAt(index).auth;
      const known = users.get(user)?.password;
      if (!enabled) return "authNotEnabled";
      return known === "" ? "authNoPassword" : known === password ? undefined : "authFailed";
    };
    const logins = this.#applied(this.#log.entries).filter(
      ({ index, command, outcome }) =>
        command.op === "login" && command.user === user && !outcome.refusal && !refusalAt(index),
    );
    const current = this.exchange.indexes().filter((index) => index >= this.exchange.newestIndex);
    return [
      ...logins.map((entry): Allowed => [this.#outcomeOf(entry), entry]),
      ...current.flatMap((index) => refusalAt(index) ?? []).map((refusal): Allowed => [refusal]),
    ];
  }

  /** The entries that were committed after the request, and that the member has applied. */
  #applied(entries: readonly Followed[]): Followed[] {
    const appliedIndex = this.exchange.host.member?.appliedIndex ?? 0;
    return entries.filter(({ index }) => index > this.#committedBefore && index <= appliedIndex);
  }
}

const isFinal = (refusal: RefusalName): boolean => refusals[refusal].definite;

function fits(expected: Expected, actual: Expected): boolean {
  if (typeof expected === "string" || typeof actual === "string") return expected === actual;
  return Object.entries(expected).every(([field, value]) => firstDifference(value, actual[field]) === undefined);
}

function invalidityOfCall(sent: Sent, operationsMax: number): RefusalName | undefined {
  if (sent.op === "filteredRange" || sent.op === "loggedRange") return invalidityOf(sent.range, operationsMax);
  return isKv(sent) ? invalidityOf(sent, operationsMax) : undefined;
}

/** An operation of the model that needs the same permission. */
function accessOf(read: Sent): Parameters<Exchange["accessAt"]>[1] {
  switch (read.op) {
    case "listAlarms":
      return { op: "look", at: "alarms" };
    case "range":
    case "txn":
    case "filteredRange":
    case "look":
    case "userGet":
    case "roleGet":
    case "leaseTimeToLive":
      return read;
    default:
      // All other reads need the root role.
      return { op: "hashKv", revision: 0 };
  }
}

function isLinearizable(read: Sent): boolean {
  if (read.op === "range") return read.serializable !== true;
  if (read.op === "filteredRange") return isLinearizable(read.range);
  if (read.op === "txn") return [...read.success, ...read.failure].some(isLinearizable);
  if (read.op === "look") return ["membersNow", "auth", "users", "roles"].includes(read.at);
  return read.op === "userGet" || read.op === "roleGet" || read.op === "leaseTimeToLive";
}

/** Checks what an answer says about the member itself. */
function checkMember({ sent, exchange }: Call, { header, answer }: Reply & { ok: true }, step: MemberStep): void {
  const { host, member, sole } = step;
  const { raft, identity } = member;
  const early = (text: string): never => fail(host.name, "answered-too-early", `${serverOperationText(sent)}: ${text}`);
  if (sent.op === "compact" && sent.physical === true && member.compactedPhysically < sent.revision)
    early(`it has removed the history only up to revision ${member.compactedPhysically}`);
  // If the step did more than handle one input, the state at the reply is unknown.
  if (sole === undefined) return;
  if (sent.op === "moveLeader" && raft.leaderId !== BigInt(sent.id)) early("it does not know the target as its leader");
  if (sole.type !== "clientRequest") return;
  // A member may apply entries after its reply, and a change of the voters may then begin a term.
  const isSettled = !exchange.hasJustApplied;
  const own = { clusterId: identity.clusterId, memberId: identity.memberId, ...(isSettled && { raftTerm: raft.term }) };
  const status = {
    leaderId: raft.leaderId,
    raftTerm: raft.term,
    appliedIndex: member.appliedIndex,
    committedIndex: raft.commitIndex,
    isLearner: raft.configuration.learners.includes(raft.id),
  };
  if (fits(own, { ...header }) && (!isSettled || answer.type !== "status" || fits(status, answer))) return;
  fail(host.name, "wrong-reply", `it describes itself as ${show([header, answer])}, but has ${show([own, status])}`);
}
