/*
 * Frees the space of old revisions: as routine maintenance, and after the backend has reached its quota.
 */
import { compare, healthy, runningCluster, saveRevision, write } from "./cluster-steps.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import { clientUrl, etcdctl, membersOf, type Site, withRole } from "./site.ts";

function freeSpace(site: Site): Step[] {
  const members = membersOf(site);
  return [
    saveRevision(site, members),
    {
      title: "Compact the history",
      note: "Clients can no longer read or watch earlier revisions afterwards.",
      command: `${etcdctl(site, members)} --command-timeout=60s compaction --physical $REVISION`,
      answer: ["compacted revision …"],
      writes: (variables) => ({ op: "compact", revision: Number(variables["REVISION"]) }),
    },
    ...members.map((member) => ({
      title: `Defragment ${member.name}`,
      command: `${etcdctl(site, [member])} --command-timeout=60s defrag`,
      answer: [`Finished defragmenting etcd member[${clientUrl(site, member)}]…`],
    })),
  ];
}

export const compactAndDefragment: Runbook = {
  name: "compact-and-defragment",
  purpose: "Compact the history and defragment each member under load",
  roles: withRole,
  failsNoRequest: true,
  steps: (site) => [...runningCluster(site, membersOf(site)), ...freeSpace(site), ...compare(site, membersOf(site))],
};

const quotaBytes = 1_500_000;
const fillerBytes = 100_000;

export const recoverNoSpace: Runbook = {
  name: "recover-nospace",
  purpose: "Make a cluster writable again after the alarm NOSPACE",
  roles: withRole,
  steps: (site) => {
    const members = membersOf(site);
    const ctl = etcdctl(site, members);
    const alarm = ["memberID:… alarm:NOSPACE"];
    return [
      ...runningCluster(site, members, { "quota-backend-bytes": String(quotaBytes) }),
      ...rehearsal({
        title: "Overwrite a large value until its history fills the quota",
        command: `printf %0${fillerBytes}d 0 | ${ctl} put /runbook/filler`,
        fails: true,
        answer: ["Error: etcdserver: mvcc: database space exceeded"],
        repeats: true,
        writes: () => ({ op: "put", key: "/runbook/filler", value: "0".repeat(fillerBytes) }),
      }),
      {
        title: "List the alarms",
        note: "If the current keys alone fill the quota, delete some first, or raise the quota; see change-settings.",
        command: `${ctl} alarm list`,
        answer: alarm,
        repeats: true,
      },
      ...freeSpace(site),
      { title: "Disarm the alarm", command: `${ctl} alarm disarm`, answer: alarm },
      write(site, members, "writable"),
      healthy(site, members),
    ];
  },
};
