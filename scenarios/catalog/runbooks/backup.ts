/*
 * Moves the data of a cluster through files: archives of data directories, snapshots, and between etcd and Faultline.
 * The applications stop before the data is saved, so a run can check that every acknowledged write survives.
 */
import { certifyMember } from "./certificate-steps.ts";
import {
  compare,
  curl,
  healthy,
  listVoters,
  read,
  runningCluster,
  startApplications,
  stopApplications,
  write,
} from "./cluster-steps.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import {
  copyTo,
  identityOf,
  install,
  moveDataAside,
  settingsOf,
  start,
  startChangedUnit,
  stop,
  withFlags,
  writeFile,
} from "./service-steps.ts";
import { etcdctl, type Machine, membersOf, type Site, sparesOf, toolOf, withRole } from "./site.ts";

export const backupDataDirectory: Runbook = {
  name: "backup-data-directory",
  purpose: "Back up the data directories of a stopped cluster, and restore them",
  roles: withRole,
  steps: (site) => {
    const members = membersOf(site);
    const archiveOf = ({ backupDir, name }: Machine): string => `${backupDir}/${name}.tar.gz`;
    return [
      ...runningCluster(site, members),
      {
        ...write(site, members, "in-backup"),
        note: "The archives belong together: restore all of them or none. A snapshot needs no stop; see restore-snapshot.",
      },
      ...members.map((on) => stop(site, on)),
      ...members.map((on) => ({
        title: `Archive the data directory of ${on.name}`,
        on,
        command: `(umask 077; tar -czSf ${archiveOf(on)} -C ${on.dataDir} .)`,
      })),
      { title: "The backup is complete. Start the members again, or continue to restore it while they are stopped" },
      ...members.flatMap((on) => [
        moveDataAside(on),
        {
          title: `Unpack the archive of ${on.name}`,
          on,
          command: `mkdir -m 700 ${on.dataDir}\ntar -xzpf ${archiveOf(on)} -C ${on.dataDir}`,
        },
      ]),
      ...members.map((on) => start(site, on)),
      ...verify(site, members, "in-backup"),
    ];
  },
};

export const restoreSnapshot: Runbook = {
  name: "restore-snapshot",
  purpose: "Save a snapshot and restore it into new members",
  roles: (size) => [...withRole(size, "old member"), ...withRole(size, "new member")],
  steps: (site) => {
    const [old, fresh] = [membersOf(site), sparesOf(site)];
    return [
      ...runningCluster(site, old),
      ...saveSnapshot(site, "in-snapshot"),
      ...old.map((on) => ({ ...stop(site, on), command: `systemctl disable --now ${site.service}` })),
      ...fresh.flatMap((on) => [...certifyMember(site, on), ...restore(site, on, fresh)]),
      ...fresh.flatMap((on) => install(site, on, settingsOf(site, on, fresh))),
      ...verify(site, fresh, "in-snapshot"),
      listVoters(site, fresh),
      { ...startApplications, note: "Give them the new endpoints." },
    ];
  },
};

export const migrate: Runbook = {
  name: "migrate",
  purpose: "Move a cluster from stock etcd to Faultline, and back",
  roles: withRole,
  program: "etcd",
  steps: (site) => {
    const members = membersOf(site);
    const dropInOf = ({ unitFile }: Machine): string => `${unitFile}.d/faultline.conf`;
    return [
      ...runningCluster(site, members),
      ...rehearsal(...members.map((on) => awaitClusterVersion(site, on))),
      {
        ...stopApplications,
        note: "etcd and Faultline cannot be members of one cluster, so all members change at once.",
      },
      write(site, members, "from-etcd"),
      ...compare(site, members),
      ...members.map((on) => stop(site, on)),
      ...members.map((on) => ({
        title: `Try the conversion on ${on.name}`,
        note: "All members must print the same revision and hash. If they differ, start etcd again and repeat the steps from the comparison on. Never choose a member by its revision: a leader that was cut off can have the highest one and lack acknowledged writes.",
        on,
        command: `faultline-etcdutl convert --dry-run --data-dir=${on.dataDir}`,
        answer: [`Would convert member ${on.name}: revision … with hash …`, "Last log entry: term …, index …"],
      })),
      ...members.flatMap((on) => [
        {
          title: `Convert the data directory of ${on.name}`,
          on,
          command: `faultline-etcdutl convert --data-dir=${on.dataDir}`,
          answer: [`Converted member ${on.name}: revision … with hash …`],
        },
        {
          title: `Let the service of ${on.name} run Faultline`,
          on,
          command: `mkdir -p ${on.unitFile}.d\n${writeFile(dropInOf(on), ["[Service]", "ExecStart=", "ExecStart=faultline-etcd"])}`,
        },
      ]),
      ...members.map((on) => startChangedUnit(site, on)),
      ...verify(site, members, "from-etcd"),
      { ...startApplications, note: "The migration is complete. The remaining steps lead back to etcd." },
      ...saveSnapshot(site, "from-faultline"),
      ...members.map((on) => stop(site, on)),
      ...members.flatMap((on) => [
        moveDataAside(on),
        ...restore(site, on, members),
        { title: `Let the service of ${on.name} run etcd`, on, command: `rm ${dropInOf(on)}` },
      ]),
      ...members.map((on) => startChangedUnit(site, on)),
      ...verify(site, members, "from-faultline"),
      startApplications,
    ];
  },
};

/**
 * A new etcd has the cluster version 3.0 if it elects its leader before all members run. The next leader raises it. If
 * that happens while the members are stopped, the first one lacks the change, and its conversion has another hash.
 */
const awaitClusterVersion = (site: Site, on: Machine): Step => ({
  title: `Wait until ${on.name} has the cluster version of its release`,
  command: `${curl(site, on, "/version")} | grep -E '"etcdcluster":"3\\.[1-9]'`,
  repeats: true,
});

function saveSnapshot(site: Site, value: string): Step[] {
  const [source] = site.machines;
  return [
    {
      ...stopApplications,
      note: "The new cluster lacks all writes after the snapshot. If clients have seen such writes, restore with `--bump-revision=1000000000 --mark-compacted`, so that they read their data again.",
    },
    write(site, [source], value),
    {
      title: "Save a snapshot",
      command: `${etcdctl(site, [source])} snapshot save snapshot.db`,
      answer: ["Snapshot saved at snapshot.db"],
    },
    {
      title: "Check the snapshot",
      note: "Begin here if the cluster is lost and you have a snapshot.",
      command: `${toolOf(site.program, "etcdutl")} snapshot status snapshot.db -w json`,
      answer: ['{"hash":…,"revision":…}'],
    },
  ];
}

function restore(site: Site, on: Machine, members: readonly Machine[]): Step[] {
  const file = `${on.backupDir}/snapshot.db`;
  const command = withFlags(
    `${toolOf(site.program, "etcdutl")} snapshot restore ${file}`,
    identityOf(site, on, members),
  );
  return [
    copyTo(on, { from: "snapshot.db", to: file }),
    {
      title: `Restore ${on.name}`,
      on,
      command: `${command}\nchown -R ${site.user} ${on.dataDir}`,
      answer: ["…restored snapshot…"],
    },
  ];
}

const verify = (site: Site, members: readonly Machine[], value: string): Step[] => [
  healthy(site, members),
  ...members.slice(-1).map((member) => read(site, member, value)),
  ...compare(site, members),
];
