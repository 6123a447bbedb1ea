/*
 * The rounds that aim at one family of bugs. Such a bug needs three or four faults in one order, and nearly any further fault
 * spoils that order. So a pattern has few random parts, which also makes it cheaper than another round.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf } from "../../../random-values.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { forgottenLease, lateAnswers, rivals, shortTerms, splitVote, succession } from "./election-scripts.ts";
import { emptyLogs, migration, unanswered } from "./operation-parts.ts";
import type { Choice } from "./parts.ts";
import { stopsProcess } from "./repertoire.ts";
import { type Stage, several, snapshotOperationsOf } from "./scene.ts";
import { secondCrash } from "./second-crash.ts";

interface Pattern extends Pick<Choice, "script"> {
  readonly name: string;
  /** Its share of all rounds, if it fits. */
  readonly percent: number;
  /** The range of its length, in multiples of `unitMs`. */
  readonly units: readonly [number, number];
  readonly fits: (stage: Stage) => boolean;
  readonly choose?: (stage: Stage) => Partial<Choice>;
}

const hasOperations = ({ operations }: Stage): boolean => operations.length > 0;
const hasSnapshots = (stage: Stage): boolean => snapshotOperationsOf(stage).length > 0;
const hasElections = ({ members, outages }: Stage): boolean => members.length >= 3 && outages.includes("isolate");
const showsElections = (stage: Stage): boolean =>
  hasElections(stage) && stage.allows(at(0).interrupt({ after: "leaderElected", by: "isolate" }).fault);
const hasLateAnswers = (stage: Stage): boolean =>
  showsElections(stage) && stage.allows(at(0).delayLink({ from: "n1", to: "n2", delayMs: 1 }).fault);
const hasRivals = (stage: Stage): boolean => hasLateAnswers(stage) && stage.outages.some(isCrash);
const hasFailover = ({ members, outages, knowsLeader }: Stage): boolean =>
  members.length >= 3 && knowsLeader && outages.some((by) => by !== "clogLinks");
const hasSplitVotes = (stage: Stage): boolean =>
  hasFailover(stage) && stage.outages.some(stopsProcess) && stage.allows(at(0).slowLinks("all", { delayMs: 1 }).fault);
const hasCrashes = ({ outages }: Stage): boolean => outages.includes("kill") || outages.includes("powerLoss");
const hasLeases = (stage: Stage): boolean => hasElections(stage) && hasCrashes(stage);
const hasPeers = ({ members, outages }: Stage): boolean => members.length > 1 && outages.length > 0;

/**
 * `features` of a plan has their names. Each aims at a typical bug:
 *
 * - rivals: a vote is not saved, or an old vote counts.
 * - splitVote: a candidate keeps the votes of its last attempt.
 * - shortTerms: a leader commits entries of an earlier term by counting their copies.
 * - lateAnswers: an old answer confirms a read or extends a lease.
 * - succession: a node acknowledges an entry before it has synced it.
 * - handover: a node with a high term and a short log blocks each election.
 * - catchUp: a snapshot is installed halfway, or replaced by an older one.
 * - emptyLogs: a node with an empty log loses its last index or term.
 * - migration: a removed node still votes, or a sole voter commits nothing.
 * - unanswered: a transfer of the leadership never ends.
 * - secondCrash: a recovery skips a torn record but leaves it in the log, so the next recovery drops all later ones.
 * - forgottenLease: a node that has restarted no longer honours a lease that it has granted.
 */
const patterns: readonly Pattern[] = [
  { name: "rivals", percent: 6, units: [2, 2.8], fits: hasRivals, script: rivals },
  { name: "splitVote", percent: 2, units: [1.5, 3], fits: hasSplitVotes, script: splitVote },
  { name: "shortTerms", percent: 6, units: [4, 4.5], fits: showsElections, script: shortTerms },
  { name: "lateAnswers", percent: 3, units: [0.6, 1.5], fits: hasLateAnswers, script: lateAnswers },
  { name: "succession", percent: 4, units: [0, 0], fits: hasElections, script: succession },
  { name: "handover", percent: 3, units: [0.5, 2.5], fits: hasFailover, choose: handover },
  { name: "catchUp", percent: 13, units: [1.6, 2], fits: hasPeers, choose: catchUp },
  { name: "emptyLogs", percent: 2, units: [0.3, 1.5], fits: hasSnapshots, script: emptyLogs },
  { name: "migration", percent: 6, units: [0.3, 1.5], fits: hasOperations, script: migration },
  { name: "unanswered", percent: 5, units: [0.6, 1.2], fits: hasOperations, script: unanswered },
  { name: "secondCrash", percent: 3, units: [0, 0], fits: hasCrashes, script: secondCrash },
  { name: "forgottenLease", percent: 3, units: [0.8, 1.2], fits: hasLeases, script: forgottenLease },
];

/** Returns undefined for a round without a pattern. */
export function anyPattern(stage: Stage): Choice | undefined {
  const pattern = patterns.flatMap((it) => several(it.percent, () => it))[stage.random.below(100)];
  return pattern?.fits(stage) ? choiceOf(pattern, stage) : undefined;
}

/** One round for each pattern that fits. Random rounds leave the rarer ones out of a short search. */
export const eachPattern = (stage: Stage): Choice[] =>
  patterns.filter(({ fits }) => fits(stage)).map((pattern) => choiceOf(pattern, stage));

function choiceOf({ name, units, script, choose }: Pattern, stage: Stage): Choice {
  const { random, unitMs } = stage;
  const lengthMs = between(random, { min: Math.ceil(units[0] * unitMs), max: Math.ceil(units[1] * unitMs) });
  return { pattern: name, by: undefined, script, victim: anyMember(stage), lengthMs, parts: [], ...choose?.(stage) };
}

/** A node returns just as another goes. The round has few parts, because operations and stalls can suspend `majority`. */
function handover({ random, outages }: Stage): Partial<Choice> {
  return { by: someOf(random, outages, 1)[0], parts: ["commits", "eachSide", "lastOutage"] };
}

/** A few parts disturb a node that needs a snapshot. A restart or a term as the leader then shows what it has kept. */
function catchUp({ random, outages }: Stage): Partial<Choice> {
  const twists: Choice["parts"][] = [
    ["outageAtSnapshot"],
    ["outageAtSnapshot", "slowSnapshots"],
    ["tornSnapshot"],
    ["failedSnapshot"],
    ["snapshotsAtReturn", "slowSnapshots"],
    ["snapshotsAtReturn", "slowLinks"],
    ["operations"],
    ["operations", "sleepers"],
    ["relapse"],
    ["relapse", "snapshotsAtReturn"],
    [oneOf(random, ["sleepers", "stalledReturn"])],
    [oneOf(random, ["burst", "largeValues"])],
  ];
  const twist = someOf(random, twists, oneOf(random, [1, 2])).flat();
  const end = someOf(random, ["lateRestart", "lateRestart", "succession"] as const, oneOf(random, [0, 1, 1, 2]));
  // A node that is only cut off can take snapshots and writes of its own.
  const [by] = someOf(random, [...outages, ...outages.filter((it) => it === "isolate").flatMap((it) => [it, it])], 1);
  return { by, parts: ["backlog", "eachSide", "missedDelete", ...twist, ...end] };
}
