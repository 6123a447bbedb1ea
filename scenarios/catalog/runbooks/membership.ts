/*
 * Adds and replaces members. Each new member joins as a learner: a voter with a wrong address would count towards the
 * quorum without ever answering.
 */
import { certifyMember } from "./certificate-steps.ts";
import { compare, healthy, listVoters, runningCluster, saveId } from "./cluster-steps.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import { crash, install, settingsOf } from "./service-steps.ts";
import { etcdctl, type Machine, membersOf, peerUrl, type Site, sparesOf, withRole } from "./site.ts";

/** Adds a member on a machine without data, and promotes it. */
function join(site: Site, members: readonly Machine[], added: Machine): Step[] {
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

/** Adds the members one after the other, then compares all. */
export const joinAll = (site: Site, members: readonly Machine[], added: readonly Machine[]): Step[] => [
  ...added.flatMap((each, position) => join(site, [...members, ...added.slice(0, position)], each)),
  ...compare(site, [...members, ...added]),
];

export const replaceMember: Runbook = {
  name: "replace-member",
  purpose: "Replace a dead member by a new one",
  roles: (size) => [...withRole(size - 1), "dead member", "new member"],
  sizeMin: 3,
  steps: (site) => {
    const alive = membersOf(site).slice(0, -1);
    const [dead = site.machines[0]] = membersOf(site).slice(-1);
    return [
      ...runningCluster(site, membersOf(site)),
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
      ...joinAll(site, alive, sparesOf(site).slice(0, 1)),
    ];
  },
};

export const addLearner: Runbook = {
  name: "add-learner",
  purpose: "Add a learner, and promote it when it has caught up",
  roles: (size) => [...withRole(size), "new member"],
  steps: (site) => {
    const members = membersOf(site);
    return [...runningCluster(site, members), ...joinAll(site, members, sparesOf(site).slice(0, 1))];
  },
};

export const growCluster: Runbook = {
  name: "grow-cluster",
  purpose: "Grow a cluster from one member, one new member at a time",
  roles: (size) => ["sole member", ...withRole(size - 1, "new member")],
  sizeMin: 2,
  steps: (site) => {
    const [first] = site.machines;
    return [...runningCluster(site, [first]), ...joinAll(site, [first], membersOf(site).slice(1))];
  },
};
