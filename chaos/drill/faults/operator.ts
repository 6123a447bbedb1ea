/*
 * The processes of a drill, as etcd's operator changes them. A removed member's process ends by itself, or keeps running
 * and is never started again.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Cancel } from "../../../scenarios/run/clients/member-client.ts";
import { terminateWithinMs } from "../../../scenarios/run/faults/fault-effect.ts";
import { joiningOf, type MemberChange } from "../../../scenarios/run/session/operator.ts";
import { EtcdOperator, type OperatedMember, type Release } from "../../../scenarios/targets/etcd/operator.ts";
import type { EtcdClient, Pending } from "../../client/client.ts";
import { Transport } from "../../client/transport.ts";
import { workOf } from "../load/work-promises.ts";
import type { FaultContext } from "./fault-context.ts";

const listedWithinMs = 20_000;
const leftWithinMs = 3_000;
const answerMs = 3_000;
const quickAnswerMs = 1_000;

/** Returns undefined if the members lack etcd's API. */
export function operatorOf(context: FaultContext): EtcdOperator | undefined {
  const { cluster, processes, background, notice } = context;
  if (cluster.clients.length === 0) return undefined;
  return new EtcdOperator({
    ...{ nowMs: () => performance.now(), later: cluster.later, launch: background.launch },
    ...{ delaysFaults: true, mayRaiseAlarms: true, releaseFlag: "--release" },
    members: cluster.clients.map((client, position) => memberOf(cluster.names[position] ?? "", client, context)),
    notice: (name, moment) => notice(moment, name),
    expectEnds(names, areExpected) {
      for (const name of names) processes.expectEnd(name, areExpected);
    },
    apply: (change) => workOf(() => apply(change, context)),
    releases: () => workOf(() => releasesOf(context)),
  });
}

function memberOf(name: string, client: EtcdClient, { processes, makeFault }: FaultContext): OperatedMember {
  const follow = <Result>({ result, cancel }: Pending<Result>, done: (result: Result) => void): Cancel => {
    void result.then(done);
    return cancel;
  };
  return {
    name,
    peerUrl: processes.peerUrlOf(name),
    client: {
      call: (request, metadata, done) => follow(client.call(request, metadata), done),
      callBytes: (path, request, metadata, done) => follow(client.callBytes(path, request, metadata), done),
    },
    membership: () => processes.membershipOf(name),
    isRunning: () => processes.stateOf(name) === "running",
    askVersions(answer) {
      const { caFile: cacert, certFile: cert, keyFile: key } = processes.certificates ?? {};
      const transport = new Transport({ cacert, cert, key, insecureTransport: true, insecureSkipTlsVerify: false });
      const body = transport.get(processes.addressOf(name).clientUrl, "/version", quickAnswerMs).then(JSON.parse);
      body.then(answer, () => answer(undefined));
      return () => undefined;
    },
    *rejoin() {
      processes.renewJoin(name);
      yield* workOf(() => makeFault({ fault: "restart", target: name }));
    },
  };
}

async function releasesOf({ processes }: FaultContext): Promise<readonly Release[]> {
  return ((await processes.setup.releases?.()) ?? []).map(({ version, launcher }) => ({
    version,
    isRunBy: (name) => processes.launcherOf(name) === launcher,
    restart: (name) =>
      workOf(() => processes.stop(name, terminateWithinMs).then(() => processes.startMember(name, launcher))),
  }));
}

async function apply(change: MemberChange, context: FaultContext): Promise<void> {
  const { processes } = context;
  for (const name of change.remove) processes.leave(name);
  for (const name of change.promote) processes.promote(name);
  for (const name of change.demote) processes.demote(name);
  const joining = joiningOf(change);
  if (joining.length === 0) return;
  const among = await listedMembers(change, context);
  for (const name of joining) await processes.join(name, { among, asLearner: change.addLearners.includes(name) });
}

/**
 * The members that a joining process is started with: exactly those that the cluster lists, or the process refuses to
 * start. Removed members stay listed until the joint configuration is left. That is soon, unless the change needs a new
 * member for its majority, so the wait for it is short.
 */
async function listedMembers(change: MemberChange, { cluster, processes }: FaultContext): Promise<readonly string[]> {
  const urlsOf = (names: readonly string[]): string[] => names.map((name) => processes.peerUrlOf(name));
  const [joining, leaving] = [urlsOf(joiningOf(change)), urlsOf(change.remove)];
  const beganMs = performance.now();
  while (performance.now() - beganMs < listedWithinMs && !cluster.closing.aborted) {
    for (const [position, name] of cluster.names.entries()) {
      if (!canAnswer(name, processes)) continue;
      // Not linearizable, because there may be no majority until the new member runs.
      const list = await cluster.clients[position]?.ask(
        { type: "memberList", linearizable: false },
        { timeoutMs: answerMs },
      );
      const urls = list?.members.flatMap((record) => record.peerUrls) ?? [];
      // A member that lags behind does not list the new members yet.
      if (!joining.every((url) => urls.includes(url))) continue;
      if (leaving.some((url) => urls.includes(url)) && performance.now() - beganMs < leftWithinMs) continue;
      return processes.names.filter((other) => urls.includes(processes.peerUrlOf(other)));
    }
    await pause(50);
  }
  throw new Error(`no member lists ${joiningOf(change).join(", ")}, although the cluster accepted the change`);
}

const canAnswer = (name: string, processes: FaultContext["processes"]): boolean =>
  processes.membershipOf(name) === "now" && processes.stateOf(name) === "running";
