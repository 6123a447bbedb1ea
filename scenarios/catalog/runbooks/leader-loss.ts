/*
 * Exercises in which a cluster loses its leader: the other members continue, and the old leader catches up.
 */
import { compare, healthy, makeLeader, probeKey, read, runningCluster, write } from "./cluster-steps.ts";
import type { Runbook, Step } from "./runbook.ts";
import { start, stop } from "./service-steps.ts";
import { etcdctl, type Machine, membersOf, withRole } from "./site.ts";

const roles = (size: number) => ["member that leads and fails", ...withRole(size - 1)];

export const stopLeader: Runbook = {
  name: "stop-leader",
  purpose: "Stop the leader's service, write elsewhere, and start it again",
  roles,
  sizeMin: 3,
  steps: (site) => {
    const members = membersOf(site);
    const [leader] = site.machines;
    return [
      ...runningCluster(site, members),
      ...makeLeader(site, members, leader),
      stop(site, leader),
      write(site, members.slice(1), "while-stopped"),
      start(site, leader),
      healthy(site, members),
      read(site, leader, "while-stopped"),
      ...compare(site, members),
    ];
  },
};

export const isolateLeader: Runbook = {
  name: "isolate-leader",
  purpose: "Cut the leader's network, write elsewhere, reconnect, and compare",
  roles,
  sizeMin: 3,
  steps: (site) => {
    const members = membersOf(site);
    const [leader] = site.machines;
    const others = members.slice(1);
    const get = `${etcdctl(site, [leader])} get ${probeKey}`;
    return [
      ...runningCluster(site, members),
      ...makeLeader(site, members, leader),
      write(site, [leader], "before"),
      firewall("isolate", leader, others),
      {
        title: `Check that ${leader.name} answers no linearizable read`,
        command: `${get} --command-timeout=3s`,
        fails: true,
        answer: ["Error: …"],
      },
      write(site, others, "while-isolated"),
      {
        title: `Check that ${leader.name} still has the old value`,
        note: "A serializable read asks no other member.",
        command: `${get} --consistency=s`,
        answer: [probeKey, "before"],
      },
      firewall("heal", leader, others),
      healthy(site, members),
      read(site, leader, "while-isolated"),
      ...compare(site, members),
    ];
  },
};

function firewall(type: "isolate" | "heal", on: Machine, others: readonly Machine[]): Step {
  const rules = others.flatMap(({ host }) => {
    const change = `${host.includes(":") ? "ip6tables" : "iptables"} ${type === "isolate" ? "-I" : "-D"}`;
    const address = host.replace(/[[\]]/g, "");
    return [`${change} INPUT -s ${address} -j DROP`, `${change} OUTPUT -d ${address} -j DROP`];
  });
  const title =
    type === "isolate" ? `Drop all packets between ${on.name} and the other members` : `Reconnect ${on.name}`;
  return { title, on, command: rules.join("\n"), local: { type, member: on.name } };
}
