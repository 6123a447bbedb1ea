/*
 * Restarts one member after the other, so that the cluster keeps its quorum.
 */
import { compare, curl, healthy, runningCluster, write } from "./cluster-steps.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import { configure, start, stop } from "./service-steps.ts";
import { type Machine, membersOf, type Site, withRole } from "./site.ts";

/** Restarts one member, and waits until the next one may follow. */
export function restart(site: Site, on: Machine): Step[] {
  const members = membersOf(site);
  const others = members.filter((member) => member !== on);
  return [
    stop(site, on),
    ...rehearsal(write(site, others, `without-${on.name}`)),
    start(site, on),
    healthy(site, members),
  ];
}

function rolling(site: Site, stepsOf: (on: Machine) => readonly Step[]): Step[] {
  const members = membersOf(site);
  const note =
    "Clients need the endpoints of all members. The order does not matter: a leader transfers its leadership before it stops.";
  return [
    ...runningCluster(site, members),
    { ...healthy(site, members), note },
    ...members.flatMap(stepsOf),
    ...compare(site, members),
  ];
}

export const rollingRestart: Runbook = {
  name: "rolling-restart",
  purpose: "Restart all members without a failed request",
  roles: withRole,
  sizeMin: 3,
  failsNoRequest: true,
  steps: (site) => rolling(site, (on) => restart(site, on)),
};

const quotaBytes = "4294967296";

export const changeSettings: Runbook = {
  name: "change-settings",
  purpose: "Change a setting of all members without a failed request",
  roles: withRole,
  sizeMin: 3,
  failsNoRequest: true,
  steps: (site) =>
    rolling(site, (on) => [
      {
        ...configure(on, { "quota-backend-bytes": quotaBytes }),
        note: "The quota is an example: put your own setting here.",
      },
      ...restart(site, on),
      {
        title: `Check that ${on.name} uses the new value`,
        command: `${curl(site, on, "/metrics")} |\n  awk '/^etcd_server_quota_backend_bytes/ { printf "%.0f\\n", $2 }'`,
        answer: [quotaBytes],
      },
    ]),
};
