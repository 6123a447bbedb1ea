/*
 * Texts for operators about members with lost state. They depend on what the operator must do.
 */
import { expect, test } from "vitest";
import { memberIdOf } from "../../core/ids.ts";
import type { RaftView, RecoveryView } from "../../core/raft/ready.ts";
import { recoveryStatusText } from "../../core/server/recovery-status.ts";

const id = memberIdOf(0xan);
const record = (value: bigint, name: string) => ({
  memberId: memberIdOf(value),
  name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
});
const members = [record(0xan, "m1"), record(0xbn, "m2"), record(0xcn, "")];
const told = (recovery: RecoveryView): string | undefined => recoveryStatusText({ id, recovery } as RaftView, members);

test("a member that lacks answers names the members it waits for; one that has them waits only for entries", () => {
  const [silent, alsoRecovering] = [[memberIdOf(0xbn), memberIdOf(0xcn)], []];
  expect(told({ stateLoss: undefined, missing: 2, silent, alsoRecovering })).toBeUndefined();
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
