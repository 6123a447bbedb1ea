import { counted } from "../../../core/text.ts";
import {
  hasEmptyRange,
  intervalOf,
  type KeyInterval,
  type RequiredRight,
  RightsModel,
  requiredRights,
  unanswered,
  type Window,
} from "../../history/etcd-model/rights.ts";
import { isKv, type KvOperation } from "../../history/history.ts";
import { opText } from "../../history/operation-text.ts";
import type { Op } from "../../history/operations.ts";
import { quoteKey } from "../../workloads/texts.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, type Violation, violationBy } from "../verdict.ts";

const deniedText = "etcdserver: permission denied";

export function checkRights(context: CheckContext): CheckResult {
  const { history } = context;
  const model = new RightsModel();
  const logins = new Map<number, Op>();
  const passwords: Op[] = [];
  for (const op of history.ops) {
    if (op.role !== "observation") continue;
    const { source } = op.step;
    if (source.op === "login") logins.set(op.id, op);
    if (source.op !== "auth" || op.outcome === "failed") continue;
    model.change(source, windowOf(op));
    if (source.change === "changePassword" && op.outcome === "ok") passwords.push(op);
  }
  let keysOfLease: ReadonlyMap<string, readonly Attachment[]> | undefined;
  const violations: Violation[] = [];
  let judged = 0;
  for (const op of history.ops) {
    if (op.user === undefined || op.role !== "ordered" || op.outcome === "unknown") continue;
    const { source } = op.step;
    if (!isKv(source)) continue;
    const window = windowOf(op);
    const leases = leasesOf(source);
    let needs = requiredRights(source);
    if (leases.length > 0) {
      keysOfLease ??= attachmentsOf(history.ops);
      needs = needs.concat(leaseNeeds(leases, keysOfLease, window));
    }
    if (op.outcome === "ok") {
      judged += 1;
      const stale = staleLogin(op, logins, passwords);
      if (stale !== undefined) violations.push(stale);
      if (model.mayBeOff(window)) continue;
      const lacking = needs.find((need) => !model.mayHave(op.user ?? "", need, window));
      if (lacking !== undefined) violations.push(wrong("allowed-without-right", op, "was accepted", lacking));
    } else if (op.error === deniedText) {
      judged += 1;
      // The lease may have other keys that the history does not show, so a refused put on a lease proves nothing.
      if (leases.length > 0) continue;
      // etcd allows such a range only if one permission spans both of its ends.
      if (hasEmptyRange(source)) continue;
      // A transaction without keys is refused if its user does not exist.
      const isGranted = needs.length > 0 && needs.every((need) => model.certainlyHas(op.user ?? "", need, window));
      if (!model.mayBeEnabled(window) || isGranted) violations.push(wrong("refused-with-right", op, "was refused"));
    }
  }
  return resultOf(
    "rights",
    violations,
    judged,
    counted(
      judged,
      "call was answered according to the rights of its user",
      "calls were answered according to the rights of their users",
    ),
  );
}

const windowOf = (op: Op): Window => ({ from: op.call, to: op.outcome === "unknown" ? unanswered : op.ret });

function wrong(rule: string, op: Op, what: string, need?: RequiredRight): Violation {
  const why =
    need === undefined
      ? "had all required rights during the whole call"
      : `had at no time of the call ${need.bit} access to all of ${stretchText(need)}`;
  const text = `${opText(op)} of ${op.user} at ${op.member} ${what}, although ${op.user} ${why}`;
  return violationBy(rule, text, op);
}

function stretchText({ from, to }: KeyInterval): string {
  if (to === `${from}\0`) return quoteKey(from);
  return `[${quoteKey(from)}, ${to === undefined ? "…" : quoteKey(to)})`;
}

/** Finds a call that was accepted with a token from before a password change that was complete when the call began. */
function staleLogin(op: Op, logins: ReadonlyMap<number, Op>, passwords: readonly Op[]): Violation | undefined {
  const login = op.login === undefined ? undefined : logins.get(op.login);
  if (login === undefined) return undefined;
  const change = passwords.find(({ step: { source }, call, ret }) => {
    const isOwn = source.op === "auth" && source.change === "changePassword" && source.user === op.user;
    return isOwn && call > login.ret && ret < op.call;
  });
  if (change === undefined) return undefined;
  const text = `${opText(op)} at ${op.member} was accepted with the token of ${opText(login)}, although ${opText(change)} had invalidated it`;
  return violationBy("token-outlives-password", text, op, login, change);
}

// ---- keys of leases --------------------------------------------------------------------------------------------

interface Attachment {
  readonly key: string;
  readonly put: Op;
  /** Operations that may have detached the key from its lease. */
  readonly touched: readonly Op[];
}

/**
 * Returns attached keys by lease. Only plain puts count, because it may be unknown which branch of a transaction ran.
 */
function attachmentsOf(ops: readonly Op[]): ReadonlyMap<string, readonly Attachment[]> {
  const changes = ops.filter(({ outcome }) => outcome !== "failed").flatMap(changesOf);
  const found = new Map<string, Attachment[]>();
  for (const put of ops) {
    const { source } = put.step;
    if (source.op !== "put" || put.outcome !== "ok" || (source.lease ?? "0") === "0") continue;
    const { key, lease = "0" } = source;
    const touches = ({ op, revoked, written }: KeyChange): boolean =>
      op !== put &&
      (revoked === lease || written.some(({ from, to }) => key >= from && (to === undefined || key < to)));
    const touched = changes.filter(touches).map(({ op }) => op);
    found.set(lease, [...(found.get(lease) ?? []), { key, put, touched }]);
  }
  return found;
}

/** The effects that an operation may have on keys of leases. */
interface KeyChange {
  readonly op: Op;
  readonly revoked: string | undefined;
  readonly written: readonly KeyInterval[];
}

function changesOf(op: Op): readonly KeyChange[] {
  const { source } = op.step;
  switch (source.op) {
    case "leaseRevoke":
      return [{ op, revoked: source.lease, written: [] }];
    case "put":
    case "deleteRange":
    case "txn":
      return [{ op, revoked: undefined, written: requiredRights(source).filter(({ bit }) => bit === "write") }];
    default:
      // The other calls change no key.
      return [];
  }
}

function leaseNeeds(
  leases: readonly string[],
  keysOfLease: ReadonlyMap<string, readonly Attachment[]>,
  { from, to }: Window,
): readonly RequiredRight[] {
  return leases.flatMap((lease) =>
    (keysOfLease.get(lease) ?? [])
      .filter(
        ({ put, touched }) => put.ret < from && !touched.some((op) => op.call <= to && windowOf(op).to > put.call),
      )
      .map(({ key }): RequiredRight => ({ bit: "write", ...intervalOf({ key }) })),
  );
}

function leasesOf(operation: KvOperation): readonly string[] {
  if (operation.op === "put") return (operation.lease ?? "0") === "0" ? [] : [operation.lease ?? "0"];
  return operation.op === "txn" ? [...operation.success, ...operation.failure].flatMap(leasesOf) : [];
}
