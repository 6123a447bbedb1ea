/*
 * The target `command:TEMPLATE`. It starts the server once and finds out which calls it supports; plans are then fitted to
 * those calls.
 */

import { assert } from "../../../../core/index.ts";
import { tableLines } from "../../../../core/text.ts";
import { etcdChecks } from "../../../../scenarios/plan/checks.ts";
import type { Launcher, MemberSetup } from "../../../drill/members/member-processes.ts";
import type { Target } from "../../../drill/target.ts";
import { seededRandom } from "../../../member/random.ts";
import { openLocal } from "../../local.ts";
import { localAbilities } from "../../local-abilities.ts";
import { dropFlags, testedByStatus } from "../../nodes/endpoints.ts";
import { type Feature, features, type ServerApi } from "./features.ts";
import { probeApi } from "./probe-api.ts";
import { serverClientsOf } from "./server-client.ts";
import { canCheck, planOnServer } from "./server-plan.ts";
import { serverCommand, serverEnvironment } from "./template.ts";

interface Server extends Pick<MemberSetup, "fileSystem"> {
  readonly template: string;
  /** Absent until the server was examined. */
  readonly api?: ServerApi;
}

export function serverTarget(server: Server): Target {
  const { template, api, fileSystem } = server;
  const launcher: Launcher = async (member, cluster) => ({
    ...serverCommand(template, member, cluster),
    env: serverEnvironment(cluster),
    notes: [],
  });
  const target: Target = {
    name: `command:${template}`,
    shortName: "command",
    selection: { options: fileSystem ? ["--file-system", fileSystem] : [], environment: {} },
    startsMembers: true,
    facilities: [],
    async examine(options) {
      const planned = [{ name: "n1", config: {}, clockOffsetMs: 0, clockDriftPpm: 0 }];
      const { cluster, close } = await target.open({ ...options, planned, random: seededRandom("probe") });
      assert(cluster.clients[0] !== undefined, "a cluster has a client for each member");
      const found = await probeApi(cluster.clients[0], options.signal).finally(close);
      return { target: serverTarget({ ...server, api: found }), api: found, lines: apiLines(found) };
    },
    abilities: (network) => localAbilities(undefined, network),
    fit: (plan) => (api === undefined ? plan : planOnServer(plan, template, api)),
    tested: (_members, clients) => testedByStatus(target.name, clients),
    async open(options) {
      dropFlags(options, "the server of the command");
      const open = await openLocal(
        {
          launcher,
          fileSystem,
          mayLeaveGroup: true,
          mayLackLeader: true,
          connect: ({ addresses }) => serverClientsOf(api, addresses),
        },
        options,
      );
      // The command may only start a container, whose processes are not its descendants.
      return { ...open, pids: undefined, finalReads: { withoutHashes: api?.lacking.hashes !== undefined } };
    },
  };
  return target;
}

/** One line for each feature, and two for the checks. */
function apiLines(api: ServerApi): string[] {
  const rows = (Object.entries(features) as [Feature, string][]).map(([feature, title]) => {
    const why = api.lacking[feature];
    return [title, why === undefined ? "yes" : `no   ${why}`];
  });
  const [left, lost] = [true, false].map((can) => etcdChecks.filter((check) => canCheck(api, check) === can));
  return [
    "calls that the server answers as etcd does; drills leave out the others, and the settings of scenarios:",
    ...tableLines(rows).map((line) => `  ${line}`),
    `checks that this leaves: ${left?.join(", ")}`,
    `checks that are not possible: ${lost?.join(", ")}`,
  ];
}
