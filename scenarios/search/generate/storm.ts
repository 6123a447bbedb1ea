/*
 * The faults of a storm: a series of moves, which follow each other faster than a cluster recovers. Each move meets the
 * divergent logs and the unfinished election that the last one has left. A move needs nothing of the server, and its times
 * are multiples of the time of a failover.
 */
import type { Random } from "../../../core/index.ts";
import type { Interrupt, PlannedFault } from "../../plan/faults/faults.ts";
import { faultsOfInterrupt } from "../../plan/faults/interrupt-faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import { between, oneOf, shuffled, someOf, upTo, withProbability } from "../../random-values.ts";
import { electionPollMs } from "../../run/elections.ts";
import { linksBetween } from "../../run/faults/machines.ts";
import { isCrash, type Outage } from "./outages.ts";
import type { Episode } from "./sequence.ts";

/** What a move may use. An outage that is listed twice is twice as likely. */
export interface StormSetting {
  readonly random: Random;
  readonly members: readonly string[];
  readonly outages: readonly Outage[];
  readonly failoverMs: number;
  /** False: random nodes take the place of the roles. */
  readonly knowsLeader: boolean;
}

/** Adds the targets of one move, which are roles or names. */
interface MoveSetting extends StormSetting {
  readonly leader: string;
  readonly follower: string;
}

/** One move. It ends its own faults, but an interrupt whose moment has not come goes on waiting. */
export interface Move extends Episode {
  readonly faults: readonly PlannedFault[];
}

interface MoveRow {
  readonly weight: number;
  /** The range of its length, in failovers. */
  readonly length: readonly [number, number];
  readonly faultsOf: (episode: Episode, setting: MoveSetting) => PlannedFault[];
}

const moves = {
  leaderAway: { weight: 4, length: [0.4, 1.1], faultsOf: leaderAway },
  brokenElection: { weight: 3, length: [0.6, 1.2], faultsOf: brokenElection },
  shortTerm: { weight: 2, length: [1.6, 2.4], faultsOf: shortTerm },
  rivals: { weight: 1, length: [0.8, 1.2], faultsOf: rivals },
  lateAnswers: { weight: 2, length: [1, 1.6], faultsOf: lateAnswers },
  brokenAppend: { weight: 3, length: [0.2, 0.6], faultsOf: brokenAppend },
  catchUp: { weight: 3, length: [1.6, 2.2], faultsOf: catchUp },
  newLeader: { weight: 1, length: [0.8, 1.3], faultsOf: newLeader },
} as const satisfies { readonly [name: string]: MoveRow };

export type MoveName = keyof typeof moves;

/** Repeats each name according to its weight. The first is the simplest. */
export const moveShares: readonly MoveName[] = Object.keys(moves)
  .filter((name): name is MoveName => name in moves)
  .flatMap((name) => Array.from({ length: moves[name].weight }, () => name));

/** Returns a move of that kind, with a random length. */
export function moveOf(name: MoveName, fromMs: number, storm: StormSetting): Move {
  const { random, members, failoverMs, knowsLeader } = storm;
  const [leader = "leader", follower = "follower"] = knowsLeader ? [] : shuffled(random, members);
  // A shutdown would hold the next faults back.
  const setting = { ...storm, leader, follower, outages: storm.outages.filter((by) => by !== "terminate") };
  const { length, faultsOf } = moves[name];
  const lengthMs = between(random, { min: Math.ceil(length[0] * failoverMs), max: Math.ceil(length[1] * failoverMs) });
  const episode = { fromMs, untilMs: fromMs + lengthMs };
  const late = withProbability(random, 30) ? [lateLink(episode, setting)] : [];
  const faults = [...faultsOf(episode, setting), ...late].filter(({ atMs }) => atMs <= episode.untilMs);
  return { ...episode, faults: [...faults, at(episode.untilMs).healNetwork()] };
}

/** The time at which the other nodes of a `catchUp` have a leader, and the time at which its victim returns. */
export const absenceOf = ({ fromMs, untilMs }: Episode): Episode => ({
  fromMs: fromMs + Math.floor(0.45 * (untilMs - fromMs)),
  untilMs: fromMs + Math.floor(0.8 * (untilMs - fromMs)),
});

/** A leader that is only cut off goes on appending, so most outages are partitions. */
function anyOutage({ random, outages }: MoveSetting): Outage[] {
  return outages.includes("isolate") && withProbability(random, 60) ? ["isolate"] : someOf(random, outages, 1);
}

const anyCrash = ({ random, outages }: MoveSetting): Outage[] => someOf(random, outages.filter(isCrash), 1);

/** A role may belong to another node by the time of the repair, so the repair is for all. */
function away(ways: readonly Outage[], target: string, { fromMs, untilMs }: Episode): PlannedFault[] {
  return ways.flatMap((by) => {
    const { repair } = faultsOfInterrupt({ by, forMs: 0 }, "all");
    const { fault } = faultsOfInterrupt({ by, forMs: 0 }, target);
    return [{ atMs: fromMs, fault }, ...(repair === undefined ? [] : [{ atMs: untilMs, fault: repair }])];
  });
}

const bounce = (target: string, ms: number, setting: MoveSetting): PlannedFault[] =>
  away(anyCrash(setting), target, { fromMs: ms, untilMs: ms + 1 });

/** A delay widens the moments in which only one node has a vote or an entry. */
const delayed = (ms: number, target: string, { random, failoverMs }: MoveSetting): PlannedFault =>
  at(ms).slowLinks(target, { delayMs: upTo(random, failoverMs >> 3, 1 + (failoverMs >> 7)) });

/** Hits the node that takes one of the next steps. A crashed node either returns at once, or misses an election. */
function atStep(ms: number, steps: number, setting: MoveSetting): PlannedFault[] {
  const { random, failoverMs } = setting;
  const ways = withProbability(random, 65) ? anyCrash(setting) : anyOutage(setting);
  const after: Interrupt["after"] = oneOf(random, ["synced", "synced", "hostCalled"]);
  const count = 1 + random.below(after === "synced" ? steps : 3 * steps);
  return ways.map((by) => {
    const forMs = isCrash(by) && withProbability(random, 60) ? 1 : failoverMs;
    return at(ms).interrupt({ after, by, count, delayMs: oneOf(random, [0, upTo(random, 16)]), forMs });
  });
}

function leaderAway(episode: Episode, setting: MoveSetting): PlannedFault[] {
  const slow = withProbability(setting.random, 40) ? [delayed(episode.fromMs, "all", setting)] : [];
  return [...away(anyOutage(setting), setting.leader, episode), ...slow];
}

/** The first steps after a timeout are those of a candidate, a voter and a new leader. */
function brokenElection(episode: Episode, setting: MoveSetting): PlannedFault[] {
  return [...leaderAway(episode, setting), ...atStep(episode.fromMs + (setting.failoverMs >> 3), 8, setting)];
}

/**
 * The next leader is cut off before its first entry arrives anywhere. The first leader then returns, and spreads entries that
 * the second can still overwrite, as in figure 8 of the Raft paper.
 */
function shortTerm({ fromMs, untilMs }: Episode, setting: MoveSetting): PlannedFault[] {
  const { failoverMs } = setting;
  const swapMs = (fromMs + untilMs) >> 1;
  return [
    at(fromMs).isolate(setting.leader),
    at(fromMs).slowLinks("all", { delayMs: electionPollMs(failoverMs) }),
    at(fromMs + (failoverMs >> 2)).interrupt({ after: "leaderElected", by: "isolate", forMs: untilMs - fromMs }),
    at(swapMs).healNetwork(),
    at(swapMs).isolate(setting.leader),
  ];
}

/**
 * Two sides that cannot hear each other compete for the vote of one node. That node restarts again and again, so it never
 * becomes a candidate itself, and a restart probably falls between two requests of one term.
 */
function rivals({ fromMs, untilMs }: Episode, setting: MoveSetting): PlannedFault[] {
  const { random, members, failoverMs } = setting;
  const [voter = "", ...others] = shuffled(random, members);
  const side = others.slice(0, others.length >> 1);
  const crossing = linksBetween(others, (from, to) => side.includes(from) !== side.includes(to));
  // The nodes first get the same term.
  const splitMs = fromMs + (failoverMs >> 2);
  const everyMs = (untilMs - splitMs) / 6;
  return [
    ...bounce(setting.leader, splitMs, setting),
    ...crossing.map((link) => at(splitMs + 1).cutOneWay(link)),
    // An entry of the winner would make the log of its rival too old for a vote.
    ...others.map((to) => at(splitMs + 1).delayLink({ from: voter, to, delayMs: failoverMs >> 2 })),
    ...[2, 3, 4, 5].flatMap((turn) => bounce(voter, splitMs + Math.floor(turn * everyMs), setting)),
  ];
}

/** The answers to the leader's last messages arrive after its successor has taken writes. They must not confirm a read. */
function lateAnswers({ fromMs, untilMs }: Episode, setting: MoveSetting): PlannedFault[] {
  const stepMs = setting.failoverMs >> 3;
  return [
    at(fromMs).slowLinks(setting.leader, { delayMs: stepMs }),
    at(fromMs + stepMs).slowLinks(setting.leader, { delayMs: untilMs - fromMs - stepMs }),
  ];
}

/** The votes, acknowledgements and snapshots on one link arrive a term late. A later move does not hurry them. */
function lateLink({ fromMs, untilMs }: Episode, { random, members, failoverMs }: MoveSetting): PlannedFault {
  const [from = "", to = ""] = shuffled(random, members);
  const delayMs = upTo(random, 2 * failoverMs, 1 + (failoverMs >> 2));
  return at(between(random, { min: fromMs, max: untilMs - 1 })).delayLink({ from, to, delayMs });
}

/** The next steps are those of the writes that the leader gets now. */
function brokenAppend({ fromMs }: Episode, setting: MoveSetting): PlannedFault[] {
  return [delayed(fromMs, setting.leader, setting), ...atStep(fromMs, 6, setting)];
}

/** A node misses many writes, and may fail while it gets them or a snapshot. */
function catchUp(episode: Episode, setting: MoveSetting): PlannedFault[] {
  const { random, failoverMs } = setting;
  const { fromMs: electedMs, untilMs: returnMs } = absenceOf(episode);
  const target = oneOf(random, [setting.leader, setting.leader, setting.follower]);
  return [
    ...away(anyOutage(setting), target, { ...episode, untilMs: returnMs }),
    at(electedMs).slowLinks(setting.leader, { delayMs: 1 }),
    ...(withProbability(random, 40) ? [delayed(returnMs, "all", setting)] : []),
    ...(withProbability(random, 60) ? atStep(returnMs, 6, setting) : []),
    ...(withProbability(random, 30) ? bounce(setting.follower, returnMs + (failoverMs >> 2), setting) : []),
  ];
}

/** The next leader does not know what is committed, and a slow network keeps it from learning that soon. It then fails too. */
function newLeader(episode: Episode, setting: MoveSetting): PlannedFault[] {
  const { random, members, failoverMs } = setting;
  const { fromMs, untilMs } = episode;
  const pollMs = electionPollMs(failoverMs);
  const crashes = anyCrash(setting).flatMap((by) => members.flatMap((name) => away([by], name, episode).slice(0, 1)));
  const next = { after: "leaderElected", delayMs: upTo(random, 8 * pollMs, pollMs), forMs: untilMs - fromMs } as const;
  return [
    ...(withProbability(random, 50) && crashes.length > 0
      ? [...crashes, at(fromMs + 1).restart("all")]
      : away(anyOutage(setting), setting.leader, episode)),
    at(fromMs + 1).slowLinks("all", { delayMs: pollMs }),
    ...anyOutage(setting).map((by) => at(fromMs + (failoverMs >> 2)).interrupt({ ...next, by })),
  ];
}
