/*
 * Texts for operators about members with lost state. They depend on what the operator must do.
 */
import { expect, test } from "vitest";
import { memberIdOf, termOf } from "../../../core/ids.ts";
import type { RaftView, RecoveryView } from "../../../core/raft/ready.ts";
import { divergenceText, recoveryStatusText } from "../../../core/server/recovery-status.ts";

const id = memberIdOf(0xan);
const record = (value: bigint, name: string) => ({
  memberId: memberIdOf(value),
  name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
});
const members = [record(0xan, "m1"), record(0xbn, "m2"), record(0xcn, "")];
function told(known: Partial<RecoveryView>, recoveryStatus = "recovering"): string | undefined {
  const recovery = { silent: [], alsoRecovering: [], inDoubt: [], ...known };
  return recoveryStatusText({ id, recovery, recoveryStatus } as unknown as RaftView, members);
}

test("a member that lacks answers names the members it waits for; one that has them waits only for entries", () => {
  const [silent, alsoRecovering] = [[memberIdOf(0xbn), memberIdOf(0xcn)], []];
  expect(told({ stateLoss: undefined, missing: 2, silent }, "checking")).toBeUndefined();
  expect(told({ stateLoss: "term", missing: 2, silent, alsoRecovering })).toMatch(
    /later term, so its disk is probably an old copy; it does not count towards a quorum until 2 more of m2 \(b\), c have answered: start them, or remove this member with "etcdctl member remove a"/,
  );
  expect(told({ stateLoss: "entries", missing: 0, silent: [], alsoRecovering })).toMatch(
    /until it has received the missing entries/,
  );
});

test("if too few members can ever answer, the text names the remedy and the other members with lost state", () => {
  const silent = [memberIdOf(0xbn), memberIdOf(0xcn)];
  expect(told({ stateLoss: "everything", missing: 2, silent, alsoRecovering: [memberIdOf(0xbn)] })).toMatch(
    /but its log is empty; the same happened to m2 \(b\)\. Too few members with complete state are left\. .* --force-new-cluster/,
  );
  expect(told({ stateLoss: "entries", missing: 1, silent: [], alsoRecovering: [] })).toMatch(
    /are missing from its log, so its disk is probably an old copy\. Too few members with complete state are left\. .* --force-new-cluster/,
  );
});

test("a member in doubt names its reason, the members it waits for, and the flag that ends the wait", () => {
  const waiting = { missing: 1, silent: [memberIdOf(0xbn)] };
  expect(told({ doubt: "copied", ...waiting })).toMatch(
    /^the data directory is a copy or was rolled back, .* until it has heard from m2 \(b\): start them\. .* --trust-data-dir once/,
  );
  expect(told({ doubt: "distrusted", ...waiting })).toMatch(/^--distrust-data-dir is set, /);
});

test("a known loss next to a member in doubt does not advise a new cluster", () => {
  const silent = [memberIdOf(0xbn)];
  const text = told({ stateLoss: "term", missing: 1, silent, inDoubt: silent });
  expect(text).toMatch(/it waits for m2 \(b\), whose data may be an old copy too/);
  expect(text).not.toContain("--force-new-cluster");
});

test("a member whose committed entries the others have lost does not blame its own disk", () => {
  const from = memberIdOf(0xbn);
  expect(divergenceText({ type: "entries", from, index: 7 }, id, members)).toMatch(
    /one of them has lost what it had acknowledged .* its disk was rolled back .* may be the only one with some acknowledged writes/,
  );
  expect(divergenceText({ type: "loss", from }, id, members)).toMatch(
    /its disk is restored from a time before the others.* --skip-hash-check .* as --source-wal-dir.* no majority .* lost-quorum/,
  );
});

test("a member without a leader names the member whose log is the reason", () => {
  const from = memberIdOf(0xbn);
  const textOf = (obstacle: RaftView["obstacle"]) =>
    recoveryStatusText({ id, recoveryStatus: "normal", obstacle } as RaftView, members);
  expect(textOf(undefined)).toBeUndefined();
  expect(textOf({ type: "holder", from })).toMatch(/^m2 \(b\) has reported log entries .* gone for good, restart/);
  expect(textOf({ type: "twoLeaders", from, term: termOf(3) })).toMatch(
    /^this member and m2 \(b\) have different histories: .* of term 3 .* delete nothing/,
  );
});
