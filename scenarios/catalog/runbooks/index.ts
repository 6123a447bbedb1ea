/*
 * All runbooks, in the order in which `faultline runbook` lists them.
 */
import { backupDataDirectory, migrate, restoreSnapshot } from "./backup.ts";
import { lostQuorum, oldMachineImage } from "./disaster.ts";
import { isolateLeader, stopLeader } from "./leader-loss.ts";
import { addLearner, growCluster, replaceMember } from "./membership.ts";
import { newClusterConfigFile, newClusterContainer, newClusterFlags, newClusterSystemd } from "./new-cluster.ts";
import { changeSettings, rollingRestart } from "./rolling.ts";
import type { Runbook } from "./runbook.ts";
import { enableAuthentication, enablePeerTls, renewCertificates } from "./security.ts";
import { compactAndDefragment, recoverNoSpace } from "./space.ts";

export const runbooks: readonly Runbook[] = [
  newClusterFlags,
  newClusterConfigFile,
  newClusterSystemd,
  newClusterContainer,
  stopLeader,
  isolateLeader,
  backupDataDirectory,
  restoreSnapshot,
  rollingRestart,
  changeSettings,
  replaceMember,
  addLearner,
  growCluster,
  lostQuorum,
  oldMachineImage,
  renewCertificates,
  enablePeerTls,
  enableAuthentication,
  recoverNoSpace,
  compactAndDefragment,
  migrate,
];

export const runbookNamed = (name: string): Runbook | undefined => runbooks.find((runbook) => runbook.name === name);
