/*
 * Adds and replaces members. Each new member joins as a learner: a voter with a wrong address would count towards the
 * quorum without ever answering.
 */
import { certifyMember } from "./certificate-steps.ts";
import { compare, healthy, listVoters, runningCluster, saveId } from "./cluster-steps.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import { crash, install, settingsOf } from "./service-steps.ts";
import { etcdctl, firstThree, type Machine, peerUrl, type Site, threeMembers } from "./site.ts";

/** Adds a member on a machine without data, and promotes it. */
export function join(site: Site, members: readonly Machine[], added: Machine): Step[] {
  const all = [...members, added];
  return [
    ...certifyMember(site, added),
    {
      title: `Add ${added.name} as a learner`,
      note: `${added.host} must have no data in ${added.dataDir}. The cluster refuses this step until its members have been connected for five seconds.`,
      command: `${etcdctl(site, members)} member add ${added.name} --learner --peer-urls=${peerUrl(site, added)}`,
      answer: ["Member … added …to cluster …", 'ETCD_INITIAL_CLUSTER_STATE="existing"'],
      repeats: true,
    },
    ...install(site, added, { ...settingsOf(site, added, all), "initial-cluster-state": "existing" }),
    saveId(site, members, added),
    {
      title: `Promote ${added.name}`,
      note: "The cluster refuses this until the learner has caught up.",
      command: `${etcdctl(site, members)} member promote $ID`,
      answer: ["Member … promoted in cluster …"],
      repeats: true,
    },
    healthy(site, all),
    listVoters(site, all),
  ];
}

export const replaceMember: Runbook = {
  name: "replace-member",
  purpose: "Replace a dead member by a new one",
  roles: ["member", "member", "dead member", "new member"],
  steps: (site) => {
    const [first, second, dead, added] = site.machines;
    const alive = [first, second];
    return [
      ...runningCluster(site, firstThree(site)),
      ...rehearsal(crash(dead)),
      healthy(site, alive),
      saveId(site, alive, dead),
      {
        title: `Remove ${dead.name}`,
        note: "Remove before you add: a cluster with a dead member refuses a new one.",
        command: `${etcdctl(site, alive)} member remove $ID`,
        answer: ["Member … removed from cluster …"],
        repeats: true,
      },
      ...join(site, alive, added),
      ...compare(site, [...alive, added]),
    ];
  },
};

export const addLearner: Runbook = {
  name: "add-learner",
  purpose: "Add a learner, and promote it when it has caught up",
  roles: [...threeMembers, "new member"],
  steps: (site) => {
    const [members, added] = [firstThree(site), site.machines[3]];
    return [...runningCluster(site, members), ...join(site, members, added), ...compare(site, [...members, added])];
  },
};

export const growCluster: Runbook = {
  name: "grow-cluster",
  purpose: "Grow a cluster from one member to two, then to three",
  roles: ["sole member", "new member", "new member"],
  steps: (site) => {
    const [first, second, third] = site.machines;
    return [
      ...runningCluster(site, [first]),
      ...join(site, [first], second),
      ...join(site, [first, second], third),
      ...compare(site, firstThree(site)),
    ];
  },
};
