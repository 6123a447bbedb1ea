/*
 * Coverage points of the log on disk and of snapshots.
 */

export const storagePoints = {
  "disk/message-waited-for-earlier-write": "A message without a write of its own waited for a write in progress.",
  "disk/log-compacted": "A member dropped log entries that its durable backend replaces.",
  "disk/obsolete-segments-found": "A member started with segments that it had not yet removed.",
  "disk/durable-record-damaged": "Later records proved that a damaged record had been durable.",
  "disk/torn-write-cut": "A member cut off a record that a crash had left incomplete.",
  "disk/torn-segment-removed": "A member removed a segment that began at or after an incomplete write.",
  "disk/first-start-interrupted": "A member found the remains of a first start that a crash had interrupted.",
  "disk/write-spanned-segments": "The entries of one write were divided between segments.",
  "disk/entries-of-earlier-segment-replaced": "A write replaced entries of an earlier segment.",
  "disk/segments-removed": "A member removed segments that it no longer needs.",
  "disk/log-salvaged": "A member replaced a damaged log and began to recover.",
  "disk/salvage-kept-entries": "A member kept unapplied entries from before the damage in its log.",
  "disk/replaced-entries-replayed": "A member read a log in which later records replace earlier entries.",
  "disk/commit-index-beyond-log": "A stored commit index was durable before its entries.",

  "snapshot/outdated-on-arrival": "The leader compacted its log beyond a snapshot during the transfer.",
  "snapshot/log-kept-for-follower": "A compaction of the log kept entries that a responding follower lacked.",
  "snapshot/follower-beyond-log-limit": "A responding follower lacked more entries than its leader keeps.",
  "snapshot/withheld-from-silent-member":
    "A follower needed a snapshot, but the leader had not heard from it recently.",
  "snapshot/receiver-restarted": "A follower restarted while the leader was sending it a snapshot.",
  "snapshot/message-of-earlier-term": "A snapshot chunk or its reply arrived after its term had ended.",
  "snapshot/chunk-during-campaign": "A snapshot chunk ended the campaign of its receiver.",
  "snapshot/already-committed": "A follower received a snapshot whose entries it had already committed.",
  "snapshot/installed-during-campaign": "A member began to campaign while it was installing a snapshot.",
  "snapshot/load-took-several-steps": "A member loaded the keys of a received snapshot in more than one step.",
  "snapshot/input-waited-for-load": "A request waited until the keys of a received snapshot were loaded.",
  "snapshot/installed-while-recovering": "A recovering member installed a snapshot.",
  "snapshot/with-joint-configuration": "A member installed a snapshot that holds a joint configuration.",
  "snapshot/transfer-given-up": "A leader gave up a snapshot transfer and probed the follower again.",
  "snapshot/matched-log": "A follower kept its log, because the log held the snapshot's last entry.",
  "snapshot/replaced-conflicting-tail": "A snapshot replaced a log that had another entry at the snapshot's index.",
  "snapshot/installed-during-write": "A snapshot replaced a log while a write of entries was in progress.",
  "snapshot/append-during-install": "An append arrived while a snapshot was being installed.",
  "snapshot/chunk-during-log-compaction":
    "A snapshot chunk arrived while the backend was being synced for a log compaction.",
  "snapshot/installed": "A member replaced its backend by a snapshot.",
  "snapshot/crash-during-install":
    "A member crashed after a snapshot had replaced its backend and before its log was reset.",
  "snapshot/receiver-lost-chunks": "A receiver asked for the first chunk after it had acknowledged later ones.",
  "snapshot/chunks-repeated": "A leader repeated chunks that were not acknowledged.",
  "snapshot/install-unconfirmed": "A leader repeated the last chunk, because the installation was not confirmed.",
  "snapshot/sender-deposed": "A leader stepped down during a snapshot transfer.",
  "snapshot/two-transfers-at-once": "A leader sent snapshots to several members at the same time.",
  "snapshot/chunk-of-older-transfer": "A chunk arrived after a later transfer had begun.",
  "snapshot/incomplete-transfer-replaced": "A new transfer replaced a partly received snapshot.",
  "snapshot/chunk-out-of-order": "A chunk arrived before an earlier one.",
};
