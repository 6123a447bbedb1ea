/*
 * Recovers from lost machines and from disks that went back in time.
 */
import {
  compare,
  curl,
  healthy,
  makeLeader,
  namesOf,
  read,
  runningCluster,
  startApplications,
  stopApplications,
  write,
} from "./cluster-steps.ts";
import { joinAll } from "./membership.ts";
import { type Runbook, rehearsal } from "./runbook.ts";
import { configure, crash, moveDataAside, start, stop } from "./service-steps.ts";
import { membersOf, sparesOf, withRole } from "./site.ts";

export const lostQuorum: Runbook = {
  name: "lost-quorum",
  purpose: "Rebuild a cluster from one survivor after the permanent loss of its quorum",
  roles: (size) => ["survivor", ...withRole(size - 1, "lost member"), ...withRole(size - 1, "new member")],
  sizeMin: 2,
  steps: (site) => {
    const [on] = site.machines;
    const [lost, added] = [membersOf(site).slice(1), sparesOf(site).slice(0, -1)];
    return [
      ...runningCluster(site, membersOf(site)),
      // The checks allow no lost write, so the survivor must have all of them.
      ...rehearsal(stopApplications, write(site, [on], "survives"), ...lost.map(crash)),
      {
        title: `Check that ${on.name} has no leader`,
        note: `Continue only if ${namesOf(lost)} can never run again. Writes that ${on.name} did not receive are lost. Of several survivors, keep the one whose last entry in \`faultline-etcdutl inspect log\` has the highest term, then the highest index, and stop the others for good.`,
        command: `${curl(site, on, "/metrics")} | grep ^etcd_server_has_leader`,
        answer: ["etcd_server_has_leader 0"],
        repeats: true,
      },
      stop(site, on),
      {
        title: "Keep a copy of its data",
        on,
        command: `cp -a ${on.dataDir} ${on.backupDir}/${on.name}.$(date +%Y%m%d-%H%M%S)`,
      },
      configure(on, { "force-new-cluster": "true" }),
      start(site, on),
      healthy(site, [on]),
      {
        ...configure(on, { "force-new-cluster": "false" }),
        note: "Do not skip this step: the next start would remove all other members again.",
      },
      ...rehearsal(read(site, on, "survives"), startApplications),
      ...joinAll(site, [on], added),
    ];
  },
};

export const oldMachineImage: Runbook = {
  name: "old-machine-image",
  purpose: "Bring back a member whose machine was reset to an old image",
  roles: (size) => ["member with the old image", ...withRole(size - 1)],
  sizeMin: 3,
  ownMembersWhy: "etcd does not recover a member that lost acknowledged entries; follow replace-member instead",
  steps: (site) => {
    const members = membersOf(site);
    const [on, second, third] = site.machines;
    const image = `${on.backupDir}/image`;
    return [
      ...runningCluster(site, members),
      ...rehearsal(
        ...makeLeader(site, members, third),
        { title: `Pause ${on.name}`, local: { type: "pause", member: on.name } },
        { title: "Take an image of its disk", on, command: `cp -a ${on.dataDir} ${image}` },
        { title: `Resume ${on.name}`, local: { type: "resume", member: on.name } },
        // The image lacks a vote and some entries.
        ...makeLeader(site, members, second),
        write(site, [on], "after-image"),
        crash(on),
        moveDataAside(on),
        { title: "Reset its disk to the image", on, command: `mv ${image} ${on.dataDir}` },
      ),
      { ...healthy(site, members.slice(1)), note: `${on.name} needs the other members for its recovery.` },
      {
        title: `Restore only the disks of ${on.name}, or keep its network disconnected until its old process is killed`,
        note: "After the restore of a snapshot with memory, the old process continues and skips the recovery, even with --distrust-data-dir, so the cluster can lose acknowledged writes. Kill it with SIGKILL from the machine's console, before any client reaches it. If it was the leader and has been reachable, follow replace-member instead.",
        on,
      },
      write(site, members.slice(1), "while-away"),
      start(site, on),
      {
        title: `Check that ${on.name} has detected the old disk and recovered`,
        note: "The log has no such lines if the image lacks nothing that the other members remember of this one.",
        on,
        command: `${on.logCommand} | grep 'lost state'`,
        answer: [
          "…its disk is probably an old copy…",
          "…has recovered its lost state and counts towards a quorum again…",
        ],
        repeats: true,
      },
      healthy(site, members),
      read(site, on, "while-away"),
      ...compare(site, members),
      // With the leader down, an election needs the vote of the recovered member.
      ...rehearsal(crash(second), write(site, [on, third], "votes-again")),
    ];
  },
};
