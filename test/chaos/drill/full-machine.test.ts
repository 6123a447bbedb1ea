import { join } from "node:path";
import { expect, test } from "vitest";
import { excuseFullDisk } from "../../../chaos/drill/observe/full-machine.ts";
import { MemberLogs } from "../../../chaos/drill/observe/member-logs.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { Ability } from "../../../scenarios/plan/faults/abilities.ts";
import { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const violated = (name: string) => resultOf(name, [{ rule: name, text: "wrong", calls: [], watches: [] }], 1, "");
const noSpace = '{"level":"fatal","msg":"failed to save Raft hard state","error":"no space left on device"}\n';

test.each<[string, string, Ability[], string]>([
  ["the machine", noSpace, [], "unknown"],
  ["the plan", noSpace, ["fullDisk"], "violated"],
  ["nothing", '{"level":"fatal","msg":"bad entry"}\n', [], "violated"],
])("a crash after %s has filled the disk", (_who, log, needs, verdict) => {
  const logs = new MemberLogs(new Map([["n1", join(temporaryFolder({ "n1.log": log }), "n1.log")]]));
  const checks = [violated("members-stay-up"), violated("durable")];
  const excused = excuseFullDisk(checks, {
    members: logs.readInto(new NodeLogs(() => undefined), {
      isEtcd: true,
      mayHaveLostState: () => [],
      hasDiskFailed: () => false,
    }).withoutSpace,
    needs: new Set(needs),
  });
  expect(excused).toMatchObject([{ verdict }, { verdict: "violated" }]);
});
