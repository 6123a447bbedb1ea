/*
 * The target `nodes:FILE`, an operator's running cluster. Opening it changes nothing, and refuses a cluster that is not
 * healthy. Closing it repairs the nodes, then deletes the drill's keys and leases.
 */

import { randomBytes } from "node:crypto";
import { refusals } from "../../../../core/index.ts";
import { memberListText } from "../../../client/member-names.ts";
import { AdminClient, CallError, needsToken, within } from "../../../cluster/admin-client.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { Cluster, emptyRead } from "../../members/cluster.ts";
import type { ClusterOptions } from "../../members/cluster-options.ts";
import { dropFlags, testedByStatus } from "../running.ts";
import type { Aftermath, OpenTarget, Target } from "../target.ts";
import { effectChecks } from "./fault-effect.ts";
import { KeyScope } from "./key-scope.ts";
import { LoggedInClient } from "./logged-in-client.ts";
import { checkLogins } from "./node-commands.ts";
import { NodeControl } from "./node-control.ts";
import { makeNodeFault, type Nodes } from "./node-faults.ts";
import { capabilitiesOnNodes, planOnNodes } from "./node-plan.ts";
import type { NodesFile } from "./nodes-file.ts";
import { findOtherWrites, type OtherWrites, withoutOtherWriters } from "./other-writers.ts";
import { ScopedClient } from "./scoped-client.ts";

const healthyWithinMs = 20_000;
const cleanWithinMs = 120_000;

export const nodesTarget = (file: NodesFile): Target => ({
  name: `nodes:${file.path}`,
  startsMembers: false,
  facilities: [],
  whyNotAll: "name the scenarios for your own nodes, for example leader-killed: some stop every node",
  abilities: async () => capabilitiesOnNodes(file),
  fit: (plan) => planOnNodes(plan, file),
  tested: (_members, clients) => testedByStatus(`nodes:${file.path}`, clients),
  open: (options) => open(file, options),
});

async function open(file: NodesFile, options: ClusterOptions): Promise<OpenTarget> {
  dropFlags(options, "the running cluster");
  const admin = new AdminClient(file.credentials);
  try {
    await checkLogins(file);
    const limit = { timeoutMs: healthyWithinMs, signal: options.signal };
    const revision = await within(limit, (signal) => checkCluster(file, admin, signal));
    const scope = new KeyScope(randomBytes(8).readBigUInt64BE() >> 2n, revision);
    const control = new NodeControl(file, options.directory);
    const clients = file.nodes.map(
      (it) => new ScopedClient(admin.clientOptionsOf(it.endpoint), scope, file.credentials.user),
    );
    const known = { names: file.nodes.map(({ name }) => name), stateOf: (name: string) => control.stateOf(name) };
    const cluster = new Cluster(known, { clients }, options);
    const signs: Nodes["signs"] = {
      isAlive: async (node, timeoutMs) => (await cluster.status(node, timeoutMs)) !== undefined,
      hasMajority: (node, timeoutMs) => cluster.serves(node, timeoutMs),
    };
    const nodes: Nodes = { file, control, cluster, signs, onEnd: options.onEnd, faultsWithoutEffect: [] };
    return {
      cluster,
      make: (fault) => makeNodeFault(fault, nodes),
      close: () => close(nodes, admin, scope),
    };
  } catch (error) {
    admin.close();
    if (!(error instanceof CallError)) throw error;
    const isAboutUser = needsToken.test(error.reason) || error.reason === refusals.authFailed.text;
    const remedy = isAboutUser
      ? "the cluster requires a user with the role root; set user and password"
      : "a drill begins only when every node serves; check endpoint, cacert, cert and key";
    throw new ClusterError(`${error.message}; ${remedy} in ${file.path}`);
  }
}

/** @throws ClusterError that says what is left to do */
async function close(nodes: Nodes, admin: AdminClient, scope: KeyScope): Promise<Aftermath> {
  const { file, control, cluster, faultsWithoutEffect } = nodes;
  try {
    await cluster.close();
    await control.close();
    const others = await within({ timeoutMs: cleanWithinMs }, (signal) => clean(file, admin, scope, signal));
    return {
      otherRevisions: others.revisions,
      revise: (checks) => [...withoutOtherWriters(checks, others.problem), ...effectChecks(faultsWithoutEffect)],
    };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const repairs = [...control.lastRepairs.values()].map(({ node, text }) => `; ${node.name} got ${text}`).join("");
    const problem =
      error instanceof CallError ? `a node does not serve after its repair: ${error.message}${repairs}` : error.message;
    throw new ClusterError(`${problem}\nthen delete the drill's keys: etcdctl del --prefix ${scope.prefix}`);
  } finally {
    admin.close();
  }
}

async function clean(file: NodesFile, admin: AdminClient, scope: KeyScope, signal: AbortSignal): Promise<OtherWrites> {
  await readEverywhere(file, admin, signal);
  const retrying = { endpoints: file.nodes.map(({ endpoint }) => endpoint), signal };
  for (const leaseId of scope.leases) {
    await admin.call({ type: "leaseRevoke", leaseId }, retrying).catch((error: unknown) => {
      if (!(error instanceof CallError && error.reason === refusals.leaseNotFound.text)) throw error;
    });
  }
  const { header } = await admin.call({ type: "deleteRange", ...scope.keys, prevKv: false }, retrying);
  const client = new LoggedInClient(admin.clientOptionsOf(retrying.endpoints[0] ?? ""), file.credentials.user);
  return findOtherWrites(client, scope, header.revision).finally(() => client.close());
}

const readEverywhere = ({ nodes }: NodesFile, admin: AdminClient, signal: AbortSignal) =>
  Promise.all(
    nodes.map(async ({ endpoint }) => (await admin.call(emptyRead, { endpoints: [endpoint], signal })).header),
  );

/** Checks that the nodes are exactly the voters of one cluster. @returns a revision that all of them have applied */
async function checkCluster(file: NodesFile, admin: AdminClient, signal: AbortSignal): Promise<number> {
  const headers = await readEverywhere(file, admin, signal);
  const endpoints = file.nodes.map(({ endpoint }) => endpoint);
  const { members, header } = await admin.call({ type: "memberList", linearizable: true }, { endpoints, signal });
  const voters = members.filter(({ isLearner }) => !isLearner);
  const ids = headers.filter(({ clusterId }) => clusterId === header.clusterId).map(({ memberId }) => memberId);
  if (voters.length !== headers.length || !voters.every(({ memberId }) => ids.includes(memberId))) {
    throw new ClusterError(
      `${file.path} must list each voter of one cluster once; the voters are ${memberListText(voters)}`,
    );
  }
  return Math.min(...headers.map(({ revision }) => revision));
}
