/*
 * Checks that a healed cluster comes to rest: it finishes all work that no client waits for, and its log and its history
 * shrink to their settings. No reply shows such work, so no other rule notices when it never happens.
 */
import { type Member, parseSegmentName, Raft } from "../../../core/index.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import type { ModelState } from "../store/model/state.ts";
import { checkCorruptionIsFound } from "./corruption-check.ts";
import {
  accomplish,
  attemptsMax,
  type EndedRun,
  isShortInterval,
  lastPut,
  recoveryMs,
  runningOf,
} from "./ended-run.ts";
import { checkQuotaIsEnforced } from "./quota-check.ts";
import { fail } from "./rules/failure.ts";
import { checkCallsTimeOut } from "./timeout-check.ts";

/** The check does not wait for longer leases, because that would take most of a run. */
const awaitedTtlSecondsMax = 2;
/** Simulated time between two steps of postponed work, with a reserve. */
const stepMsMax = 10;

export function runRestCheck(run: EndedRun): void {
  const { clients, log, setup } = run;
  clients.abandon();
  if (setup.finalCheck === "heal") checkCallsTimeOut(run);
  clients.closeStreams();
  // An alarm blocks compactions and revokes.
  for (const alarm of log.lastState.alarms) accomplish(run, () => ({ op: "alarm", action: "deactivate", ...alarm }));
  awaitRest(run);
  checkLogsShrink(run);
  if (clients.calls.some(({ sent, isDecided }) => sent.op === "compact" && !isDecided)) repeatCompaction(run);
  const { quotaBytes, requestBytesMax = Number.POSITIVE_INFINITY } = setup.settings;
  // Small requests would need too many puts to reach the quota.
  if (quotaBytes !== undefined && quotaBytes < requestBytesMax) checkQuotaIsEnforced(run, quotaBytes);
  else checkCorruptionIsFound(run);
}

function awaitRest({ cluster, log }: EndedRun): void {
  const { changes } = log.lastState.kv;
  // A compaction may read only one entry in each step, and a second one may wait for it.
  const limitMs = 2 * recoveryMs + 2 * changes.length * stepMsMax;
  const endMs = cluster.nowMs + limitMs;
  for (const host of cluster.hosts) {
    const openWork = () => openWorkOf(host, cluster.memberOf(host), log.lastState);
    for (let work = openWork(); work !== undefined; work = openWork()) {
      if (cluster.nowMs > endMs) fail(host.name, "never-rests", `${work} after ${limitMs} ms without faults and calls`);
      cluster.wait(host.config.tickMs);
    }
  }
}

function openWorkOf({ config, disk }: MemberHost, member: Member | undefined, state: ModelState): string | undefined {
  if (member === undefined) return undefined;
  const { counts, raft, currentRevision, compactRevision } = member;
  const kept = config.autoCompactionRevisions;
  const lease = [...state.leases].find(([, { grant }]) => grant.ttlSeconds <= awaitedTtlSecondsMax);
  const hasOnlyStartedMembers = member.members.every(({ name }) => name !== "");
  const work: readonly (readonly [isOpen: boolean, text: string])[] = [
    [member.hasPostponed, "it still postpones work"],
    [counts.writes.waiting > 0, "a write still waits for its result"],
    [counts.watches.streams + counts.watches.watches > 0, "it still keeps a watch stream that its client has closed"],
    [[...counts.snapshotsSent.values()].some(({ sending }) => sending > 0), "it still sends a snapshot"],
    [counts.snapshotFrom !== undefined || counts.isInstalling, "it still receives a snapshot"],
    [disk.backend.openHandles > 0, "a view or an installation of its backend is still open"],
    [raft instanceof Raft && raft.transferee !== undefined, "it still transfers its leadership"],
    [raft.configuration.outgoing.length > 0, "its configuration is still joint"],
    [lease !== undefined, `lease ${lease?.[0]} has not expired`],
    [
      counts.isCompacting || (compactRevision > 0 && member.compactedPhysically < compactRevision),
      `it has not removed the history before revision ${compactRevision}`,
    ],
    [
      kept > 0 && compactRevision < currentRevision - kept,
      `it keeps ${currentRevision - compactRevision} revisions instead of ${kept}`,
    ],
    [
      config.autoCompactionPeriodMs > 0 && compactRevision < currentRevision,
      `it keeps revisions that are older than ${config.autoCompactionPeriodMs} ms`,
    ],
    [
      isShortInterval(config.versionCheckMs) && hasOnlyStartedMembers && member.clusterVersion === undefined,
      "its cluster has no version",
    ],
    [
      config.promoteLearners && hasOnlyStartedMembers && raft.configuration.learners.length > 0,
      "a learner is not promoted",
    ],
  ];
  return work.find(([isOpen]) => isOpen)?.[1];
}

/** A member compacts its log when it applies an entry, and removes segments with a later write. So clients go on writing. */
function checkLogsShrink(run: EndedRun): void {
  let hosts = runningOf(run);
  for (let writes = 0; ; writes++) {
    hosts = hosts.filter((host) => surplusOfLog(host) !== undefined);
    const [host] = hosts;
    if (host === undefined) return;
    if (writes === 2 * attemptsMax) fail(host.name, "never-rests", `${surplusOfLog(host)} after ${writes} more writes`);
    // A new leader keeps its log for two election timeouts, until it knows that an unstarted member does not respond.
    if (writes === attemptsMax && host.member?.members.some(({ name }) => name === "") === true)
      run.cluster.wait(2 * host.config.electionTicks * host.config.tickMs);
    accomplish(run, () => lastPut);
    run.cluster.wait(host.config.tickMs / 5);
  }
}

function surplusOfLog({ member, config, disk }: MemberHost): string | undefined {
  if (member === undefined) return undefined;
  const { firstIndex } = member.raft;
  const entries = member.appliedIndex - firstIndex + 1;
  const entriesMax = config.snapshotEntries + config.snapshotCatchUpEntries;
  if (entries > entriesMax) return `its log has ${entries} applied entries instead of at most ${entriesMax}`;
  // After a snapshot, old segments may stay until the next compaction of the log.
  if (config.snapshotEntries > attemptsMax) return undefined;
  const early = disk.segmentNames.filter((name) => (parseSegmentName(name)?.firstIndex ?? 0) < firstIndex);
  return early.length > 2 ? `its disk has ${early.length} segments that begin before entry ${firstIndex}` : undefined;
}

/** The repetition of a compaction is refused if the first call took effect. Only a new revision shows that replies come. */
function repeatCompaction(run: EndedRun): void {
  accomplish(run, () => {
    accomplish(run, () => lastPut);
    return { op: "compact", revision: run.log.lastState.kv.revision, physical: true };
  });
}
