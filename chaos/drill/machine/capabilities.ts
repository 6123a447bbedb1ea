/*
 * Determines which faults a drill can make on this machine with these members. It tests each ability before the drill
 * begins, where a test is possible. Each result is a method, or the reason why there is none; the report shows that
 * reason for each skipped fault.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { unreachable } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import { whySendersAreUnknown } from "../../cluster/link/connection-owner.ts";
import { abilityOnNodes, notOnNodes } from "../nodes/node-plan.ts";
import type { NodesFile } from "../nodes/nodes-file.ts";
import type { Target } from "../target.ts";
import type { Ability, Answer, Capabilities } from "./abilities.ts";
import { problemOf, runTool } from "./tools.ts";
import { probeWallClock } from "./wall-clock.ts";

export type NetworkKind = "proxy" | "netns";

/** The ability that a fault needs; undefined: it needs only a cluster. */
export function abilityOf(fault: Fault): Ability | undefined {
  switch (fault.fault) {
    case "kill":
    case "killAll":
    case "restart":
    case "pause":
    case "resume":
    case "addMember":
    case "healCore":
    case "healAll":
      return "processes";
    case "isolate":
    case "cutOneWay":
    case "partition":
      return "cut";
    case "linkLaw":
      return fault.law.lossPpm > 0 ? "loss" : fault.law.maxDelayMs > 0 ? "delay" : undefined;
    case "copyDisk":
    case "restoreDisk":
    case "wipeDisk":
      return "oldDisk";
    case "clockJump":
      return "clockJump";
    case "clockDrift":
      return "clockDrift";
    case "slowDisk":
      return "slowSync";
    case "fillDisk":
      return "fullDisk";
    case "failSync":
      return "failingSync";
    case "flipValue":
      return "valueFlip";
    case "damageLog":
      return "logDamage";
    case "clogLinks":
      return "clog";
    case "changeMembers":
      return "manyChanges";
    case "healNetwork":
    case "interrupt":
    case "changeRelease":
    case "enableDowngrade":
    case "defragment":
    case "disarmAlarms":
    case "mendDisk":
    case "removeMember":
    case "promoteMember":
    case "transferLeader":
      return undefined;
    default:
      return unreachable(fault);
  }
}

/**
 * Tests all abilities. For `netns` it must run inside the drill's namespaces.
 *
 * @param scratch an empty directory that the drill created
 */
export async function probeCapabilities(options: {
  readonly target: Target;
  readonly network: NetworkKind;
  readonly scratch: string;
}): Promise<Capabilities> {
  const { target, network, scratch } = options;
  if (target.kind === "endpoints") return target.nodes === undefined ? allAre(notControlled) : onNodes(target.nodes);
  const isOurs = target.kind === "faultline";
  const points = (how: string): Answer =>
    isOurs ? { how } : { whyNot: "only Faultline's own member has fault points in its disk code" };
  return {
    processes: { how: "signals" },
    ...(network === "netns" ? await probeNamespaces() : proxyAnswers()),
    clockJump: await probeWallClock(target, scratch),
    clockDrift: isOurs
      ? { how: "a fault point of the member" }
      : { whyNot: "only Faultline's own member has a fault point for its clock" },
    powerLoss: isOurs
      ? { how: "the member records what it synced; the rest is deleted after the kill" }
      : {
          whyNot:
            "only Faultline's own member records what it synced; after a kill, the page cache keeps all that others wrote",
        },
    oldDisk: { how: "the data directory is replaced while the member is down" },
    fullDisk: network === "netns" ? await probeSmallDisk(scratch) : fullWithoutMounts(isOurs),
    failingSync: points("a fault point of the member"),
    slowSync: points("a fault point of the member"),
    logDamage: isOurs
      ? { how: "a bit of its log file is flipped while the member is down" }
      : { whyNot: "the drill knows only the log format of Faultline's own member" },
    valueFlip: isOurs
      ? { how: "the drill writes to the member's backend" }
      : { whyNot: "etcd locks its backend file while it runs" },
    manyChanges: isOurs
      ? { how: "an API call that only Faultline has" }
      : { whyNot: "etcd changes one member at a time" },
  };
}

const fullWithoutMounts = (isOurs: boolean): Answer =>
  isOurs
    ? { how: "a fault point of the member" }
    : {
        whyNot: "needs --network netns, where each member has a small disk of its own",
      };

function proxyAnswers(): { readonly [Name in "cut" | "loss" | "delay" | "clog"]: Answer } {
  const unknown = whySendersAreUnknown();
  const known = (how: string): Answer => (unknown === undefined ? { how } : { whyNot: unknown });
  return {
    cut: known("a proxy in front of each member drops bytes"),
    loss: { how: "a proxy in front of each member resets connections" },
    delay: { how: "a proxy in front of each member" },
    clog: known("a proxy in front of each member holds bytes back"),
  };
}

async function probeNamespaces(): Promise<{ readonly [Name in "cut" | "loss" | "delay" | "clog"]: Answer }> {
  const nft = async (lines: readonly string[]): Promise<string | undefined> =>
    problemOf(() => runTool(["nft", "-f", "-"], `${lines.join("\n")}\n`));
  const inChain = (hook: string, rule: string): string[] => [
    "table ip probe {",
    "  chain tried {",
    `    ${hook}`,
    `    ${rule}`,
    "  }",
    "}",
    "delete table ip probe",
  ];
  const answer = (how: string, problem: string | undefined): Answer =>
    problem === undefined ? { how } : { whyNot: problem };
  const input = "type filter hook input priority 0";
  const cut = await nft(inChain(input, "tcp flags & psh == psh drop"));
  const loss = cut ?? (await nft(inChain(input, "numgen random mod 1000000 < 10 drop")));
  const reject = inChain("type filter hook output priority 0", "ip daddr 10.99.3.1 tcp dport 1 reject with tcp reset");
  const dnat = inChain("type nat hook output priority -100", "ip daddr 10.99.3.1 tcp dport 1 dnat to 10.99.3.2:1");
  const delay = cut ?? (await nft(reject)) ?? (await nft(dnat));
  const bucket = ["root", "tbf", "rate", "8bit", "burst", "1600", "limit", "8mb"];
  const clog =
    (await problemOf(() => runTool(["tc", "qdisc", "add", "dev", "lo", ...bucket]))) ??
    (await problemOf(() => runTool(["tc", "qdisc", "del", "dev", "lo", "root"])));
  return {
    cut: answer("nft drops packets", cut),
    loss: answer("nft drops packets at random", loss),
    delay: answer("nft redirects connections to a proxy", delay),
    clog: answer("tc holds packets back (tbf)", clog),
  };
}

async function probeSmallDisk(scratch: string): Promise<Answer> {
  const place = join(scratch, "probe");
  const problem = await problemOf(async () => {
    await runTool(["mkdir", "-p", place]);
    await runTool(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", place]);
    await runTool(["umount", place]);
  });
  rmSync(place, { recursive: true, force: true });
  return problem === undefined ? { how: "a small tmpfs for each member" } : { whyNot: problem };
}

const notControlled: Answer = {
  whyNot: "the cluster was running before the drill, which does not control its processes, disks and links",
};
const allAre = (answer: Answer): Capabilities => ({
  processes: answer,
  cut: answer,
  loss: answer,
  delay: answer,
  clog: answer,
  clockJump: answer,
  clockDrift: answer,
  powerLoss: answer,
  oldDisk: answer,
  fullDisk: answer,
  failingSync: answer,
  slowSync: answer,
  logDamage: answer,
  valueFlip: answer,
  manyChanges: answer,
});

function onNodes(file: NodesFile): Capabilities {
  const both = [abilityOnNodes(file, "kill"), abilityOnNodes(file, "pause")];
  const text = both.map((answer) => ("how" in answer ? answer.how : answer.whyNot)).join("; ");
  const processes = both.some((answer) => "how" in answer) ? { how: text } : { whyNot: text };
  return { ...allAre({ whyNot: notOnNodes }), processes, cut: abilityOnNodes(file, "cut") };
}

/** The reason why it is not possible; undefined if it is. */
export const whyNot = (answer: Answer): string | undefined => ("whyNot" in answer ? answer.whyNot : undefined);

const names: { readonly [Name in Ability]: string } = {
  processes: "kill, pause",
  cut: "cut links",
  loss: "lose packets",
  delay: "delay",
  clog: "clog",
  clockJump: "clock jump",
  clockDrift: "clock drift",
  powerLoss: "power loss",
  oldDisk: "old disk",
  fullDisk: "full disk",
  failingSync: "failing sync",
  slowSync: "slow sync",
  logDamage: "log damage",
  valueFlip: "value flip",
  manyChanges: "joint change",
};

/** One line of text for each ability. */
export function capabilityLines(capabilities: Capabilities): string[] {
  return (Object.keys(names) as Ability[]).map((ability) => {
    const answer = capabilities[ability];
    const said = "how" in answer ? `yes  ${answer.how}` : `no   ${answer.whyNot}`;
    return `  ${names[ability].padEnd(12)}  ${said}`;
  });
}
