/*
 * Determines which faults a drill can make on this machine with these members. It tests each ability before the drill
 * begins, where a test is possible. Each result is a method, or the reason why there is none; a drill that needs the
 * fault is refused with that reason.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { type Ability, abilities, abilityNames, type DrilledAbility } from "../../scenarios/plan/faults/abilities.ts";
import { type MemberProgram, whyNoLinkFaults } from "../cluster/member-program.ts";
import { createTemporaryDirectory } from "../cluster/process/temporary-directory.ts";
import { probeServedDisks } from "../drill/disk/served-disks.ts";
import { type Answer, type Capabilities, type NetworkKind, whyNot } from "../drill/machine/abilities.ts";
import { problemOf, runTool } from "../drill/machine/tools.ts";
import { probeWallClock } from "../drill/machine/wall-clock.ts";

/**
 * Tests all abilities for members that the drill starts. For `netns` it must run inside the drill's namespaces.
 *
 * @param program undefined: the server of a command template
 */
export async function localAbilities(program: MemberProgram | undefined, network: NetworkKind): Promise<Capabilities> {
  const scratch = createTemporaryDirectory("faultline-probe-");
  return probe(program, network, scratch).finally(() => rmSync(scratch, { recursive: true, force: true }));
}

async function probe(target: MemberProgram | undefined, network: NetworkKind, scratch: string): Promise<Capabilities> {
  const servedDisks = await probeServedDisks();
  const isOurs = target?.isOwn === true;
  const faultPoint = { how: "a fault point of the member" };
  const lacksFuse = whyNot(servedDisks);
  const trusting = { how: `only by the member's own record of its syncs, and without renames; the rest ${lacksFuse}` };
  const links = network === "netns" ? await probeNamespaces() : proxyAnswers(whyNoLinkFaults(target));
  const tests: { readonly [Name in DrilledAbility]: () => Answer | Promise<Answer> } = {
    processes: () => ({ how: "signals" }),
    cut: () => links.cut,
    loss: () => links.loss,
    delay: () => links.delay,
    clog: () => links.clog,
    slowLinks: () => (network === "proxy" && whyNot(links.clog) !== undefined ? links.clog : links.delay),
    silence: () =>
      network === "proxy"
        ? { how: "a proxy in front of each node drops the bytes of open connections" }
        : { whyNot: "needs --network proxy" },
    clockJump: () =>
      target === undefined
        ? { whyNot: "the drill cannot test libfaketime on this server" }
        : probeWallClock(target, scratch),
    clockDrift: () => faultPoint,
    powerLoss: () => (isOurs && lacksFuse !== undefined ? trusting : servedDisks),
    oldDisk: () => ({ how: "the data directory is replaced while the node is down" }),
    fullDisk: () => {
      if (!isOurs && lacksFuse === undefined) return servedDisks;
      return network === "netns" ? probeSmallDisk(scratch) : isOurs ? faultPoint : servedDisks;
    },
    failingSync: () => (isOurs ? faultPoint : servedDisks),
    slowSync: () => (isOurs ? faultPoint : servedDisks),
    fileCalls: () => servedDisks,
    logDamage: () => ({ how: "a bit of its log file is flipped while the node is down" }),
    valueFlip: () => ({ how: "the drill writes to the member's backend" }),
    manyChanges: () => ({ how: "an API call that only Faultline has" }),
    otherRelease: () =>
      target === undefined ? { whyNot: "the command starts only one release" } : probeReleases(target),
    failpoints: async () =>
      (await target?.hasFailpoints())
        ? { how: "gofail's HTTP interface" }
        : { whyNot: "this binary was not built with gofail (make gofail-enable build)" },
  };
  const answers = new Map<Ability, Answer>();
  const anyTests: { readonly [Name in Ability]?: () => Answer | Promise<Answer> } = tests;
  for (const ability of abilityNames) {
    const row = abilities[ability];
    const isExcluded = row.on !== "any" && row.on !== (isOurs ? "own" : "etcd");
    const answer = isExcluded ? { whyNot: row.because } : await anyTests[ability]?.();
    if (answer !== undefined) answers.set(ability, answer);
  }
  return Object.fromEntries(answers) as Capabilities;
}

async function probeReleases(target: MemberProgram): Promise<Answer> {
  if (target.otherReleases.length === 0) return { whyNot: "needs a second binary; add one with --release BINARY" };
  return { how: `members restart with ${(await target.releases()).map(({ version }) => version).join(" or ")}` };
}

type LinkAnswers = Pick<Capabilities, "cut" | "loss" | "delay" | "clog">;

function proxyAnswers(unknown: string | undefined): LinkAnswers {
  const known = (how: string): Answer => (unknown === undefined ? { how } : { whyNot: unknown });
  return {
    cut: known("a proxy in front of each node drops bytes"),
    loss: { how: "a proxy in front of each node resets connections" },
    delay: { how: "a proxy in front of each node" },
    clog: known("a proxy in front of each node holds bytes back"),
  };
}

async function probeNamespaces(): Promise<LinkAnswers> {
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
  return problem === undefined ? { how: "a small tmpfs for each node" } : { whyNot: problem };
}
