/*
 * The simulated members, as etcd's operator changes them.
 */

import { buildsIn, type PlannedBuild } from "../../../scenarios/plan/plan.ts";
import type { GrpcClient } from "../../../scenarios/run/clients/grpc-client.ts";
import { terminateWithinMs } from "../../../scenarios/run/faults/fault-effect.ts";
import { joiningOf, needsOperator } from "../../../scenarios/run/session/operator.ts";
import { atOnce, launch, ready } from "../../../scenarios/run/work.ts";
import { EtcdOperator, type OperatedMember, type Release } from "../../../scenarios/targets/etcd/operator.ts";
import type { Stage } from "../../world/stage.ts";
import { dialOf } from "./dial.ts";
import { programOf } from "./etcd-program.ts";
import type { EtcdMember } from "./member.ts";

/** @param clients one for each member */
export function operatorOf(stage: Stage, nodes: readonly EtcdMember[], clients: readonly GrpcClient[]): EtcdOperator {
  const { nowMs, notice, plan, timeline } = stage;
  const named = (...names: readonly string[]) => nodes.filter(({ name }) => names.includes(name));
  const join = (node: EtcdMember): void => {
    node.initialCluster = nodes.filter(({ membership }) => membership === "now");
    if (node.process === undefined && node.membership === "now") node.start();
  };
  const memberOf = (node: EtcdMember, client: GrpcClient): OperatedMember => ({
    ...{ name: node.name, peerUrl: node.peerUrl, client },
    membership: () => node.membership,
    isRunning: () => node.isRunning,
    logged: () => ({ memberId: node.loggedId, isLeader: node.belief?.role === "leader" }),
    rejoin: () => atOnce(() => join(node)),
    askVersions(answer) {
      const parts: Uint8Array[] = [];
      const closed = (): void => {
        const body = /\r\n\r\n(\{.*\})\s*$/.exec(Buffer.concat(parts).toString())?.[1];
        answer(body && JSON.parse(body));
      };
      const socket = dialOf(stage, node.machine.ip)({ data: (piece) => parts.push(piece), closed });
      socket.write(Buffer.from("GET /version HTTP/1.1\r\nHost: member\r\nConnection: close\r\n\r\n"));
      return socket.close;
    },
  });
  const releaseOf = (build: PlannedBuild): Release => ({
    version: build.version,
    isRunBy: (name) => named(name).some(({ program }) => program === programOf(build)),
    *restart(name) {
      for (const node of named(name)) {
        yield* node.shutDown(terminateWithinMs);
        node.program = programOf(build);
        if (node.process === undefined) node.start();
      }
    },
  });
  return new EtcdOperator({
    ...{ nowMs, later: timeline.later, launch, notice, delaysFaults: false, releaseFlag: "--target" },
    members: nodes.flatMap((node, position) => (clients[position] ? memberOf(node, clients[position]) : [])),
    mayRaiseAlarms: needsOperator(plan),
    releases: () => ready(buildsIn(plan).map(releaseOf)),
    apply: (change) =>
      atOnce(() => {
        for (const node of named(...change.remove)) {
          node.membership = "nevermore";
          node.isRemoved = true;
        }
        for (const node of named(...change.promote)) node.isLearner = false;
        for (const node of named(...joiningOf(change))) {
          // A member that belongs to the cluster already is being replaced.
          if (node.membership === "now") node.isRemoved = false;
          node.joins = true;
          node.membership = "now";
          node.isLearner = change.addLearners.includes(node.name);
          join(node);
        }
      }),
  });
}
