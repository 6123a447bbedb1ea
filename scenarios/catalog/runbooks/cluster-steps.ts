/*
 * Steps that several runbooks share: they ask or change a running cluster. The commands and their answers are the same
 * with Faultline's etcdctl and with that of etcd 3.4.
 */
import { certifyCluster } from "./certificate-steps.ts";
import { rehearsal, type Step } from "./runbook.ts";
import { install, type Settings, settingsOf } from "./service-steps.ts";
import { clientUrl, etcdctl, type Machine, peerUrl, type Site } from "./site.ts";

export const namesOf = (members: readonly Machine[]): string => members.map(({ name }) => name).join(", ");

export const startApplications: Step = { title: "Start your applications", local: { type: "startLoad" } };
export const stopApplications: Step = { title: "Stop your applications", local: { type: "stopLoad" } };

/** The situation at the start of most runbooks: a healthy cluster under load. */
export const runningCluster = (site: Site, members: readonly Machine[], more: Settings = {}): Step[] =>
  rehearsal(
    ...certifyCluster(site, members),
    ...members.flatMap((on) => install(site, on, { ...settingsOf(site, on, members), ...more })),
    healthy(site, members),
    startApplications,
  );

export const healthy = (site: Site, members: readonly Machine[]): Step => ({
  title: `Check the health of ${namesOf(members)}`,
  command: `${etcdctl(site, members)} endpoint health`,
  answer: members.map((member) => `${clientUrl(site, member)} is healthy: …`),
  repeats: true,
});

export function curl(site: Site, member: Machine, path: string): string {
  const tls = site.clientTls ? ' --cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY"' : "";
  return `curl -sS --max-time 10${tls} ${clientUrl(site, member)}${path}`;
}

/** The only key that a page writes. */
export const probeKey = "/runbook/probe";

export const write = (site: Site, members: readonly Machine[], value: string): Step => ({
  title: `Write a key through ${namesOf(members)}`,
  command: `${etcdctl(site, members)} put ${probeKey} ${value}`,
  answer: ["OK"],
  repeats: true,
  writes: () => ({ op: "put", key: probeKey, value }),
});

export const read = (site: Site, member: Machine, value: string): Step => ({
  title: `Read the key through ${member.name}`,
  command: `${etcdctl(site, [member])} get ${probeKey}`,
  answer: [probeKey, value],
});

export const saveRevision = (site: Site, members: readonly Machine[]): Step => ({
  title: "Note the current revision",
  command: `${etcdctl(site, members)} get ${probeKey} -w fields | awk '/^"Revision"/ { print $3 }'`,
  saves: "REVISION",
  repeats: true,
});

/** Verifies that the members agree on leader, term and data. */
export const compare = (site: Site, members: readonly Machine[]): Step[] => [
  {
    title: "Check that all members report the same leader and term",
    command: `${etcdctl(site, members)} endpoint status -w fields |\n  grep -E '^"(Leader|RaftTerm)"' | sort -u | cut -d'"' -f2 | uniq -c`,
    answer: ["1 Leader", "1 RaftTerm"],
    repeats: true,
  },
  saveRevision(site, members),
  {
    title: `Check that all ${members.length} members have the same hash at that revision`,
    command: `${etcdctl(site, members)} endpoint hashkv --rev=$REVISION |\n  cut -d, -f2 | uniq -c`,
    answer: [`${members.length} …`],
    repeats: true,
  },
];

/** Finds the member by its peer address, because it has no name before its first start. */
export const saveId = (site: Site, through: readonly Machine[], member: Machine): Step => ({
  title: `Note the id of ${member.name}`,
  command: `${etcdctl(site, through)} member list | grep -F '//${member.peer},' | cut -d, -f1`,
  saves: "ID",
  repeats: true,
});

export const listVoters = (site: Site, members: readonly Machine[]): Step => ({
  title: "List the members",
  command: `${etcdctl(site, members)} member list`,
  answer: members.map((each) => `…, started, ${each.name}, ${peerUrl(site, each)}, ${clientUrl(site, each)}, false`),
  repeats: true,
});

export const makeLeader = (site: Site, members: readonly Machine[], leader: Machine): Step[] => [
  saveId(site, members, leader),
  {
    title: `Make ${leader.name} the leader`,
    command: `${etcdctl(site, members)} move-leader $ID`,
    answer: ["Leadership transferred from … to …"],
    repeats: true,
  },
];
