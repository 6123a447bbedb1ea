/*
 * What a user suffers if a rule is broken, such as "stale read". The names of rules are constants of JSON output and of
 * known failures, and most of them name a test instead of its meaning. A rule about the inside of a member fails before any
 * client suffers, so its harm says what can follow.
 */
import { storeWorkloads } from "../../scenarios/workloads/index.ts";

const rulesByHarm: { readonly [harm: string]: string } = {
  "a test command fails": "command-failed",
  "a test command does not end": "command-hangs",
  "a file is damaged": "file-damaged",
  "a command hides its failure": "false-success",
  "a service does not stay up": "service-keeps-ending service-stays-down",
  "a service stays unhealthy": "service-unhealthy",
  "stale read": "stale-read set-stale read-of-deposed-leader",
  "a read can be stale": `read-not-confirmed answer-without-quorum read-during-recovery read-not-requested read-unasked`,
  "a member went back to older data": "serializable-back",
  "a client saw an older value after a newer one": "read-goes-back",
  "a read shows a write that has not happened": "seen-too-early serializable-future read-beyond-commit never-called",
  "lost write": "lost-write set-lost acknowledged-entry-dropped lost-without-notice lost-while-held",
  "two members serve different histories": "two-histories",
  "a write was lost or misreported": "revision-claimed-twice claimed-twice version-claimed-twice",
  "a crash can lose an acknowledged write": `acknowledged-not-durable commit-not-durable stable-not-durable
    loss-not-durable registration-not-durable log-read-differs state-lost committed-entry-lost`,
  "an acknowledged write can be lost": `acknowledged-not-compared acknowledged-other-entry commit-beyond-log commit-fell
    commit-by-previous-voters commit-of-earlier-term committed-not-compared applied-beyond-commit log-commits-too-much
    log-end-misreported vote-for-outdated-log hint-below-commit impossible-message impossible-word copy-unnoticed
    commit-without-quorum committed-entry-removed electable-without-entry leader-incomplete log-term-fell`,
  "a member that lost data can spread the loss": `loss-unnoticed doubt-ignored check-ended-early counted-during-recovery
    recovered-early evidence-withheld incarnation-fell incarnation-repeated later-incarnation-ignored
    message-ignored own-entries-kept diverged-member-started`,
  "data appeared that no client wrote": "set-unexpected unwritten-value",
  "the revision rose without a client's write": "revision-without-author revision-beyond-writes",
  "a write took effect twice": "set-duplicate committed-twice",
  "a counter misses or repeats adds": "counter-low counter-high counter-sum",
  "money appeared or vanished": "bank-total",
  "an account was overdrawn": "bank-negative",
  "a later call saw an older store": "real-time",
  "a client got a wrong answer": `wrong-answer serializable-state no-order wrong-validation response-malformed
    stream-admitted-wrongly request-admitted-wrongly answer-breaks-assertion`,
  "a call has a result of a wrong type": "wrong-result-type",
  "a client got a wrong revision": "wrong-revision revision-before-start",
  "a member stores wrong data":
    "wrong-state damaged-entry-accepted snapshot-differs snapshot-mislabelled snapshot-misplaced",
  "missed event": "watch-gap watch-incomplete",
  "duplicate event": "watch-repeat",
  "events out of order": "watch-order",
  "a watcher saw half of a transaction": "watch-split",
  "a watcher got an event that it must not get": `watch-ghost watch-future watch-range watch-after-end watch-after-cancel
    watch-filter watch-before-start watch-before-created`,
  "a watcher got a wrong event": "watch-content watch-previous wrong-event",
  "a watcher that resumes can miss or repeat events": `watch-after-progress watch-progress-back watch-progress-early
    watch-header`,
  "a watch was wrongly ended or answered": `watch-compaction wrong-watch-reply stream-ended-wrongly stream-used-after-end`,
  "stalled watch": "watch-behind watch-unanswered watch-waits progress-notice-missing stream-outlives-leader",
  "a lease ended too early": "lease-early lease-ends-early",
  "a lease can end too early": "renewal-not-replicated",
  "a lease outlived its time":
    "lease-late lease-ends-late lease-renewed-after-end checkpoint-missing checkpoint-overdue",
  "a lease reported a wrong time": "lease-time-left",
  "two clients held one lock": "two-holders granted-without-lease",
  "unauthorized access": "allowed-without-right token-outlives-password",
  "a valid call was refused": "refused-with-right safe-request-refused failed-request",
  "a call was wrongly allowed or refused": "wrong-permission wrong-identity wrong-quota quota-ignored",
  "members disagree": `replica-hash replicas-differ hashes-differ revision-differs state-differs users-differ logs-differ
    committed-differs`,
  "a corruption alarm is wrong or missing": "corruption-alarm alarm-overdue corruption-missed",
  "split brain": "two-leaders",
  "a broken rule can lead to two leaders": `voted-twice vote-not-durable term-not-durable term-fell elected-without-quorum
    candidate-without-vote candidate-with-old-configuration two-changes-at-once leader-without-quorum vote-during-lease
    sole-voter-interferes snapshot-of-follower snapshot-without-leadership`,
  "a connected majority takes no write": "majority-stuck",
  "a node is not ready after a restart": "not-ready",
  "a write no longer works after the faults": "write-refused",
  "a node is in a loop": "busy-loop",
  "no progress after healing": "no-progress messages-never-end run-ended endless-loop",
  "a node does not serve after healing": `final-read-missing final-reads replica-behind learner-behind hello-unanswered
    member-not-asked loss-imagined`,
  "a call is never answered": `read-unanswered write-unanswered stream-request-unanswered response-stuck work-never-ends
    write-sent-to-lost-leader writes-not-forwarded never-answered`,
  "writes pause without need": `leader-disturbed leader-gives-up campaign-late vote-refused voter-ignored transfer-failed
    successor-is-behind quorum-not-used waits-for-one-disk`,
  "the writes stop for too long": "failover-limit",
  "a change of members can cost the quorum": "unsafe-request-accepted promotion-too-early promotion-unchecked",
  "a learner is never promoted": "promotion-overdue",
  "an upgrade or a downgrade goes wrong": "version-too-high version-overdue release-overdue",
  "a member can exhaust its memory or its links": `message-bytes window-exceeded uncommitted-bytes-exceeded
    snapshot-floods-link watch-limit-exceeded log-kept-too-long`,
  "a follower needs a snapshot without a reason": "needed-entries-dropped",
  "a member never finishes its background work": "never-rests compaction-never-ends",
  "a long step can delay heartbeats": "step-too-large",
  "a node exceeds a budget": "too-many-events too-much-output too-much-disk too-much-memory too-many-threads",
  "a node leaks resources": "goroutine-leak file-leak socket-leak gauge-leak memory-leak",
  "a node crashed": "member-stopped members-stay-up correct-member-ended exception assertion",
  "a member cannot start": "member-refused-to-start log-refused crash-taken-for-damage",
  "a node did not shut down in order": "shutdown-error shutdown-late",
  "a node hit an internal error": "survived-panic sanitizer-report",
  "members lose messages without a fault": "peer-frame-rejected connections-break",
  "history was compacted too early": "retention-broken compacted-too-early",
  "a fault did not reach its node": "faults-take-effect",
  "the drill has stopped to protect the cluster": "cluster-health",
  "the procedure failed": "procedure procedure-failed",
  "a node does not serve at the end": "node-stays-away",
  "the cluster has lost its data": "data-lost",
  "the cluster has split": "cluster-split",
  "another cluster has replaced yours": "cluster-replaced",
  "the cluster has an alarm": "alarm-raised",
  "the cluster takes no put": "put-fails",
  "the cluster tolerates fewer failures": "tolerance-fell",
  "the procedure took the quorum": "quorum-lost",
  "the application failed during the procedure": "steady-failed",
  "a step of the runbook failed": "steps",
  "a seed does not repeat its run": "runs-differ",
  "the program lost a key with its lease": "leased-key-lost",
  "the program relies on an expired lease": "expired-lease-renewed",
  "the program misses changes": "watch-lost watch-skips-changes",
  "the program retries without end": "endless-retry",
  "the program writes without its lock": "unfenced-write",
  "error of the program": "program",
  "failed assertion of the program": "AssertionError",
  "failed command": "CommandFailed",
};

const harms = new Map([
  ...Object.entries(rulesByHarm).flatMap(([harm, rules]) => rules.split(/\s+/).map((rule) => [rule, harm] as const)),
  ...storeWorkloads.flatMap((workload) => Object.entries(workload.harms)),
]);

/** A rule that a user defined is its own words: `too-slow` becomes "too slow". */
export const harmOfRule = (rule: string): string => harms.get(rule) ?? rule.replaceAll("-", " ");
