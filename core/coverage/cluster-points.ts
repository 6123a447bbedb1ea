/*
 * Coverage points of membership changes, recovery, versions and maintenance.
 */

export const clusterPoints = {
  "membership/campaign-in-joint-configuration": "A member campaigned in a joint configuration.",
  "membership/vote-granted-by-non-voter":
    "A member voted although its applied configuration does not list it as a voter.",
  "membership/leader-elected-in-joint-configuration": "A member won an election in a joint configuration.",
  "membership/change-waited": "A membership change waited at the leader before it was appended.",
  "membership/leader-removed": "A leader applied its own removal or demotion.",
  "membership/removed-leader-asked-again": "A removed leader had to repeat its request for a successor.",
  "membership/transferee-removed": "The target of a leadership transfer was removed during the transfer.",
  "membership/applied-during-campaign": "A member applied a membership change during its campaign.",
  "membership/vote-request-from-unknown-member":
    "A vote request came from a member outside of the receiver's configuration.",
  "membership/change-overwritten": "A follower dropped an uncommitted membership change.",
  "membership/removal-learned-from-peer": "A peer told a member that it was removed.",
  "membership/started-in-joint-configuration": "A member started from a backend that holds a joint configuration.",
  "membership/forwarded-promotion-refused": "A leader refused a promotion that another member had forwarded.",
  "membership/learner-promoted-by-leader": "A leader proposed to promote a learner that had caught up.",
  "membership/learner-refused-request": "A learner refused a client request.",
  "membership/unsafe-change-refused": "A member refused a membership change that would endanger the quorum.",
  "membership/committed-change-refused": "A committed membership change was refused when it was applied.",
  "membership/member-added": "A member applied the addition of a voter or a learner.",
  "membership/learner-promoted": "A member applied the promotion of a learner.",
  "membership/joint-configuration-left": "A member completed a change of several members.",
  "membership/member-removed": "A member applied a removal.",

  "recovery/snapshot-requested": "A member that lost state as the sole voter asked a leader for a snapshot.",
  "recovery/heartbeat-for-previous-incarnation":
    "A heartbeat for a previous incarnation named a commit index beyond the follower's log.",
  "recovery/vote-withheld": "A recovering member ignored a vote request, because it was not registered yet.",
  "recovery/vote-granted": "A member voted after its registration and before the end of its recovery.",
  "recovery/reply-of-previous-incarnation":
    "A leader received a reply from an incarnation that a later one has replaced.",
  "recovery/vote-discarded": "A candidate discarded an answer, because the voter has lost state since.",
  "recovery/sole-voter-challenged": "A sole voter received a message of another leader or candidate.",
  "recovery/sole-voter-found-unapplied-change":
    "A sole voter started with a membership change that it had not applied.",
  "recovery/sole-voter-lost-state": "A member lost state, and its disk names it as the sole voter.",
  "recovery/continued-after-restart": "A member restarted before its recovery was complete.",
  "recovery/empty-disk-detected": "A member with an empty disk learned that it had run before.",
  "recovery/lost-term-detected": "A member learned that it had been in a higher term than its disk holds.",
  "recovery/lost-entries-detected": "A member learned that it had acknowledged entries that its disk lacks.",
  "recovery/disk-in-doubt": "A member began to recover without a known loss, because its disk may be an old copy.",
  "recovery/most-complete-log": "A member in doubt heard from all voters, and none had a more up-to-date log.",
  "recovery/sole-voter-started-at-once": "A member that was always alone started without waiting for others.",
  "recovery/two-members-at-once": "A recovering member knew of another one.",
  "recovery/reply-of-earlier-round": "A reply to a registration arrived after its round had ended.",
  "recovery/reply-of-non-voter": "A member that does not vote answered a registration.",
  "recovery/higher-term-adopted": "A recovering member adopted the highest term of the voters that registered it.",
  "recovery/leader-changed": "The leader changed while a recovering member was catching up.",
  "recovery/check-ended-without-all-voters":
    "A starting member stopped waiting for answers without having heard a leader.",
  "recovery/holder-prevented-election": "A starting member did not support a log that lacks entries of another member.",
  "recovery/other-history-met": "A member received a message from a member with another history.",
  "recovery/completed": "A member that had lost state counted towards quorums again.",
  "recovery/registered-member-removed": "A member that once lost state was removed from the cluster.",
  "recovery/incarnation-too-low": "A member learned that one of its earlier starts had a higher incarnation.",

  "version/started-ahead-of-cluster": "A member started with a release above the cluster version.",
  "version/started-during-downgrade": "A member started while a downgrade was enabled.",
  "version/downgrade-completed": "The leader ended a downgrade, because all members run the target release.",
  "version/raised": "The cluster version rose after an upgrade.",
  "version/lowered": "The cluster version fell for a downgrade.",
  "version/mixed-releases": "A leader checked the cluster version while members ran different releases.",

  "maintenance/hash-query-waited": "A member answered a hash query after it had applied the requested entry.",
  "maintenance/hashes-compared": "A member compared its hash with those of other members.",
  "maintenance/automatic-compaction": "A leader proposed an automatic compaction.",
  "maintenance/physical-compaction-waited":
    "The answer to a physical compaction waited for the removal of old revisions.",
  "maintenance/alarm-loaded": "A member found an active alarm after a start or in a snapshot.",
  "maintenance/no-space-alarm-raised": "A member applied a NOSPACE alarm.",
  "maintenance/alarm-disarmed": "A member disarmed an active alarm.",
  "maintenance/committed-write-met-alarm": "A NOSPACE alarm refused a write that was already committed.",
  "maintenance/hash-during-compaction": "A hash began while a compaction was removing old revisions.",
};
