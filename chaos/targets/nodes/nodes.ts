/*
 * The target `nodes:FILE`, an operator's running cluster. Opening it refuses a cluster that is not healthy, and locks
 * it. Closing it repairs the nodes, then deletes the drill's keys and leases.
 */

import { randomBytes } from "node:crypto";
import { refusals } from "../../../core/index.ts";
import { shellWord } from "../../../core/text.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { ClusterState } from "../../../scenarios/verdict/run-result.ts";
import { doubtOf } from "../../../scenarios/verdict/untested.ts";
import { AdminClient, CallError, type Retrying, within } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { Cluster } from "../../drill/members/cluster.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import type { Aftermath, OpenTarget, Problem, Target } from "../../drill/target.ts";
import {
  ClusterTests,
  healthyWithinMs,
  isAboutUser,
  storeMark,
  testRole,
  testStart,
} from "./cluster-state/cluster-tests.ts";
import { NodeControl } from "./control/node-control.ts";
import { lockEtcd, refuseLocked } from "./drill-lock.ts";
import { commandLinesOf } from "./dry-run.ts";
import { dropFlags, versionsOf } from "./endpoints.ts";
import { ReleaseLimits, requireReleaseFor, testedOnNodes } from "./etcd-release.ts";
import type { DrilledFile } from "./file/node-fault.ts";
import {
  abilitiesOnNodes,
  capabilitiesOnNodes,
  neededDamagesOf,
  planOnNodes,
  whyNotOnNodes,
} from "./file/node-plan.ts";
import type { Node, NodesFile } from "./file/nodes-file.ts";
import { quorumProblemOf } from "./file/quorum.ts";
import { KeyScope, keysOfDrills, prefixOf } from "./keys/key-scope.ts";
import { LoggedInClient } from "./keys/logged-in-client.ts";
import { OtherWriters, withoutOtherWriters } from "./keys/other-writers.ts";
import { ScopedClient } from "./keys/scoped-client.ts";
import { failoverLimitOf } from "./observe/health.ts";
import type { NodeService } from "./observe/node-service.ts";
import { askStatus } from "./observe/status-probe.ts";
import { openNodes } from "./open-nodes.ts";
import { checkNodes } from "./preflight.ts";
import { tryRepairs } from "./repair-trial.ts";

const answerMs = 3_000;
const cleanWithinMs = 120_000;

export const nodesTarget = (file: NodesFile): Target => ({
  name: `nodes:${file.path}`,
  startsMembers: false,
  facilities: [],
  whyNotAll: "name the scenarios for your own nodes, for example leader-killed: some stop every node",
  possibleAbilities: abilitiesOnNodes,
  abilities: async () => capabilitiesOnNodes(file),
  whyNot: (fault) => whyNotOnNodes(file, fault),
  fit: (plan) => withinQuorum(file, planOnNodes(plan, file)),
  tested: (_members, clients) => testedOnNodes(file, clients),
  commandLines: (plans) => commandLinesOf(file, plans),
  async preflight(plans, signal) {
    const admin = new AdminClient(file.credentials);
    const checked = await checkNodes(file, plans);
    await atStart(file, signal, async (retrying) => {
      await refuseLocked(admin, retrying);
      await testStart({ file, admin, mark: keysOfDrills }, retrying.signal);
      await testRole(admin, retrying);
      await requireReleaseFor(file, admin, plans);
    }).finally(() => admin.close());
    return [...checked, "each voter serves"].join(", ");
  },
  tryRepairs: (plans) => tryRepairs(withRunId(file), neededDamagesOf(plans)),
  open: (options) => open(withRunId(file), options),
});

export const withRunId = (file: NodesFile): DrilledFile => ({ ...file, runId: randomBytes(6).toString("hex") });

/** Refuses a fitted plan that `keep-quorum` forbids. It also drops the faults whose time comes after the fault phase. */
export function withinQuorum(file: NodesFile, fitted: Plan | Problem): Plan | Problem {
  if ("problem" in fitted) return fitted;
  const plan = { ...fitted, faults: fitted.faults.filter(({ atMs }) => atMs < fitted.phases.safetyMs) };
  const problem = quorumProblemOf(file, plan);
  return problem === undefined ? plan : { problem };
}

/** Gives the calls before a run their time limit, and their errors a remedy. */
async function atStart<Result>(file: NodesFile, outer: AbortSignal, work: (retrying: Retrying) => Promise<Result>) {
  const endpoints = file.nodes.map(({ endpoint }) => endpoint);
  try {
    return await within({ timeoutMs: healthyWithinMs, signal: outer }, (signal) => work({ endpoints, signal }));
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    const node = file.nodes.find(({ endpoint }) => error.message.startsWith(`${endpoint}: `));
    const remedy = isAboutUser(error.reason)
      ? "the cluster requires a user with the role root; set user and password"
      : "a drill begins only when every node serves; repair the cluster, or check endpoint, cacert, cert and key";
    throw new ClusterError(
      `${node === undefined ? "" : `${node.name} at `}${error.message}; ${remedy} in ${file.path}`,
    );
  }
}

async function open(file: DrilledFile, options: ClusterOptions): Promise<OpenTarget> {
  dropFlags(options, "the running cluster");
  const [admin, { user }] = [new AdminClient(file.credentials), file.credentials];
  const connections = file.nodes.map(({ endpoint }) => admin.clientOptionsOf(endpoint));
  const unscoped = connections.map((it) => new LoggedInClient(it, user));
  const releases: (() => unknown)[] = [admin, ...unscoped].map((client) => () => client.close());
  const release = async (): Promise<void> => {
    for (const step of releases.toReversed()) await step();
  };
  let mark: string | undefined;
  try {
    const id = randomBytes(8).readBigUInt64BE() >> 2n;
    const versionOf = async (node: number) => unscoped[node]?.version({ timeoutMs: answerMs });
    const tested = { file, admin, mark: prefixOf(id), versionOf };
    const start = await atStart(file, options.signal, async (retrying) => {
      await testStart(tested, retrying.signal);
      await testRole(admin, retrying);
      releases.push(await lockEtcd(admin, retrying, unscoped));
      await storeMark(tested, retrying);
      mark = tested.mark;
      return testStart(tested, retrying.signal);
    });
    const limits = new ReleaseLimits(await versionsOf(unscoped));
    const scope = new KeyScope(id, Math.min(...start.map(({ answer }) => answer.revision)));
    const control = new NodeControl(file, options.directory);
    const clients = connections.map((it) => new ScopedClient(it, scope, user, limits.whyNotCall));
    const cluster = new Cluster({ names: file.nodes.map(({ name }) => name) }, { clients }, options);
    releases.push(() => cluster.close());
    const service = { ...serviceOf(file, cluster, clients, admin), tests: new ClusterTests(tested, start) };
    const nodes = await openNodes({ file, control, service }, options);
    cluster.stateOf = nodes.stateOf;
    const writers = new OtherWriters(unscoped, scope);
    const close = async (): Promise<Aftermath> => {
      const { cluster: state, untested, revise } = await nodes.close();
      const others = await writers.close();
      const leftover = await clean(state, admin, scope);
      const doubts =
        leftover !== undefined && state.problem === undefined
          ? [
              doubtOf(
                "the drill cannot delete its keys",
                `${leftover}; read the logs of the nodes, and run the command that is left to you`,
              ),
            ]
          : [];
      return {
        untested: [...untested, ...limits.untested, ...doubts],
        cluster:
          leftover === undefined
            ? state
            : {
                ...state,
                notes: [...state.notes, `the drill's keys remain: ${leftover}`],
                commands: [...state.commands, deletionOf(file, scope)],
              },
        otherRevisions: others.revisions,
        revise: (checks) => revise(withoutOtherWriters(checks, others)),
      };
    };
    return {
      cluster,
      foreign: nodes.foreign,
      failoverLimit: failoverLimitOf(file, service),
      close: () => close().finally(release),
    };
  } catch (error) {
    if (mark !== undefined) {
      const deletion = { type: "deleteRange", key: Buffer.from(mark), rangeEnd: undefined, prevKv: false } as const;
      if (!(await unscoped[0]?.ask(deletion, { timeoutMs: answerMs })))
        process.stderr.write(`faultline: the drill's key ${mark} remains\n`);
    }
    await release();
    throw error;
  }
}

function serviceOf(
  { nodes, electionTimeoutMs }: NodesFile,
  cluster: Cluster,
  clients: readonly LoggedInClient[],
  admin: AdminClient,
): NodeService {
  const moveLeadership = async (among: readonly Node[], signal: AbortSignal): Promise<string> => {
    const statusOf = async ({ name, endpoint }: Node) => {
      const { header, leaderId } = await admin.call({ type: "status" }, { endpoints: [endpoint], signal });
      return { name, endpoint, memberId: header.memberId, leads: header.memberId === leaderId };
    };
    const others = await Promise.all(among.map(statusOf));
    const [leader, next] = [others.find(({ leads }) => leads), others.find(({ leads }) => !leads)];
    if (leader === undefined || next === undefined) throw new ClusterError("the other nodes have no leader");
    await admin.call({ type: "moveLeader", targetId: next.memberId }, { endpoints: [leader.endpoint], signal });
    return next.name;
  };
  return {
    ...{ cluster, readsNeedMajority: true, needsOnlyMajority: true, failoverMs: electionTimeoutMs },
    answersAlone: true,
    async isAlive(node, timeoutMs) {
      const client = cluster.clients[nodes.indexOf(node)];
      return client !== undefined && askStatus(client, { timeoutMs }).result;
    },
    denialAt: (node) => clients[nodes.indexOf(node)]?.denial,
    serves: (node, timeoutMs) => cluster.serves(nodes.indexOf(node), timeoutMs),
    moveLeadership: (among) => within({ timeoutMs: healthyWithinMs }, (signal) => moveLeadership(among, signal)),
  };
}

/** Deletes the drill's keys and leases at the nodes that serve. Returns why some remain. */
async function clean(state: ClusterState, admin: AdminClient, scope: KeyScope): Promise<string | undefined> {
  const endpoints = state.nodes.flatMap(({ serves, endpoint }) => (serves ? endpoint : []));
  if (endpoints.length === 0) return "no node serves";
  try {
    await within({ timeoutMs: cleanWithinMs }, async (signal) => {
      await admin.call({ type: "deleteRange", ...scope.keys, prevKv: false }, { endpoints, signal });
      for (const leaseId of scope.leases) {
        await admin.call({ type: "leaseRevoke", leaseId }, { endpoints, signal }).catch((error: unknown) => {
          if (!(error instanceof CallError && error.reason === refusals.leaseNotFound.text)) throw error;
        });
      }
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    return error.message;
  }
}

function deletionOf({ nodes, credentials }: NodesFile, { prefix }: KeyScope): string {
  const { caFile: cacert, certFile: cert, keyFile: key, user } = credentials;
  const options = { endpoints: nodes.map(({ endpoint }) => endpoint).join(), cacert, cert, key, user: user?.name };
  const flags = Object.entries(options).flatMap(([name, value]) => (value ? `--${name}=${shellWord(value)}` : []));
  return `etcdctl del --prefix ${prefix} ${flags.join(" ")}`;
}
