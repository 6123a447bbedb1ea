/*
 * Users have recorded signatures, so a change of their words needs an upgrade step. planted/ has failed runs of release 0.6.0,
 * of the core's planted bugs and of small faulty servers. The table has the signatures that this release has given them.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";

const signatures = {
  "applied-index-left-behind": [
    "linearizable: revision-without-author after a power loss of all members",
    "durable: lost-write after a power loss of all members",
    "replicas: replica-hash after a power loss of all members",
  ],
  "every-write-done-at-once": [
    "crashes: member-stopped: this member's history is not its cluster's: entry N is committed here in term N, but the leader N (N) lacks it; the other members have elected a leader that lacks committed entries; this happens when",
  ],
  "followers-skip-permissions": [
    "linearizable: revision-claimed-twice after a power loss of all members and after a write that a member denied",
    "durable: lost-write after a power loss of all members and after a write that a member denied",
    "final-reads: final-read-missing",
    "watch: watch-behind",
    "rights: allowed-without-right",
  ],
  "range-end-is-included": [
    "linearizable: wrong-answer to a deleteRange after a power loss of one of several members",
    "durable: lost-write after a power loss of one of several members",
  ],
  "read-index-is-capped-at-own-log": ["linearizable: real-time after a power loss of one of several members"],
  "recovering-member-votes": [
    "crashes: member-stopped: this member's history is not its cluster's: entry N is committed here in term N, but the leader N (N) lacks it; the other members have elected a leader that lacks committed entries; this happens when",
  ],
  "watch-misses-events-of-snapshot": ["watch: watch-gap of a delete at the compaction revision", "watch: watch-gap"],
  services: ["commands: command-failed: eventually_once: the shop has N orders, after SIGTERM"],
  folder: ["commands: command-failed: eventually_paid: a confirmed payment is lost, after a power loss"],
  "in-process": ["linearizable: stale-read during a cut"],
  native: [
    "durable: lost-write after a power loss of the only member",
    "linearizable: stale-read after a power loss of the only member",
  ],
};

test.each(Object.entries(signatures))("the failure of %s keeps its signatures", (name, expected) => {
  const text = brotliDecompressSync(readFileSync(join(import.meta.dirname, "planted", `${name}.json.br`))).toString();
  expect(findingsOf(JSON.parse(text)).map(({ cause }) => cause)).toEqual(expected);
});
