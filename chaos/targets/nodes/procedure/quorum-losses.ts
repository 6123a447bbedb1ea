/*
 * Finds the times in which a procedure has taken the quorum. Neither of the two signs suffices alone: during an election no
 * node serves, and a member that shuts down closes its client port seconds before it leaves its peers. So a loss is a
 * halt of the service that has a moment without a majority, or lasts longer than any election.
 */
import { firstIndex } from "../../../../scenarios/binary-search.ts";
import { type Attempt, writeGapsOf } from "../../../../scenarios/run/impact/attempts.ts";
import type { NodeTracks } from "../observe/node-observer.ts";
import { isMoreThanSlow, overlap, type Period, secondsText } from "../observe/track.ts";

export interface Voter {
  /** That of its node, if the file has one for it. */
  readonly name: string;
  /** The nodes and other places at which it can answer. It is away if all of them are. An unstarted voter has none. */
  readonly places: readonly string[];
}

/** The voters at one time. */
export interface Voters {
  readonly atMs: number;
  readonly voters: readonly Voter[];
}

/** When one node did not answer. */
export interface Absences {
  readonly proven: readonly Period[];
  /** It may also have been away in these periods, because the drill has stalled or noticed a change late. */
  readonly possible: readonly Period[];
}

interface ObservedNode extends Pick<NodeTracks, "serves"> {
  readonly name: string;
}

/** The calls that need a majority. A store may serve reads without one. */
type Calls =
  | {
      readonly type: "reads";
      readonly reads: readonly Attempt[];
      /** When a node has refused the drill's user. Such a read shows nothing about the quorum. */
      readonly deniedMs: readonly number[];
    }
  | { readonly type: "writes"; readonly writes: readonly Attempt[] };

export interface ObservedProcedure {
  readonly nodes: readonly ObservedNode[];
  /** By place. A place without an entry has never answered the drill. */
  readonly absences: ReadonlyMap<string, Absences>;
  /** In the order of time, and never empty. */
  readonly voters: readonly Voters[];
  /** From the start of the command to the end of the observation. */
  readonly period: Period;
  readonly calls: Calls;
  /** The longest halt that elections explain. */
  readonly electionsMs: number;
}

export interface QuorumLoss extends Period {
  /** The voters that did not answer at the same time. Empty if only the length shows the loss. */
  readonly silent: readonly string[];
}

/** A shorter gap in which no write fails may be one slow answer. */
const slowWriteMsMax = 2_000;

interface QuorumFindings {
  readonly losses: readonly QuorumLoss[];
  /** The halts that no election explains, but that may have another cause: a refused user, or a store that takes no writes. */
  readonly unseen: readonly Period[];
  /** The other times in which a majority may have been away. Reads are too infrequent to rule out a loss in them. */
  readonly unproven: readonly Doubt[];
}

interface Doubt extends QuorumLoss {
  /**
   * - "silence": for a part of this time, half of the voters or more were certainly silent, but a node served a read.
   * - "delay": the drill has stalled, or noticed a change late.
   * - "address": the majority depends on a member that the drill does not reach at its advertised URL.
   */
  readonly cause: "silence" | "delay" | "address";
}

/** By place. */
type Away = ReadonlyMap<string, readonly Period[]>;

export function quorumLossesOf(observed: ObservedProcedure): QuorumFindings {
  const { absences, voters, period } = observed;
  const awayBy = (periodsIn: (of: Absences) => readonly Period[]): Away =>
    new Map([...absences].map(([place, it]) => [place, periodsIn(it)]));
  const minorities = periodsOf(
    observed,
    awayBy(({ proven }) => proven),
    lacksMajority,
  );
  const { losses, unseen } = lossesIn(observed, minorities);
  if (observed.calls.type === "writes") return { losses, unseen, unproven: [] };
  const possible = awayBy((it) => [...it.proven, ...it.possible]);
  const unreached = voters.flatMap((it) => it.voters.flatMap(({ places }) => places)).filter((it) => !absences.has(it));
  const suspects = periodsOf(
    observed,
    new Map([...possible, ...unreached.map((it) => [it, [period]] as const)]),
    lacksMajority,
  );
  const suspectsAtKnownUrls = periodsOf(observed, possible, lacksMajority);
  const causeOf = (doubt: Period): Doubt["cause"] => {
    if (mostSilentIn(doubt, minorities).length > 0) return "silence";
    return mostSilentIn(doubt, suspectsAtKnownUrls).length > 0 ? "delay" : "address";
  };
  const unproven = joined(suspects)
    .filter((it) => !losses.some((loss) => overlap(it, loss)))
    .map((it) => ({ ...it, silent: mostSilentIn(it, suspects), cause: causeOf(it) }));
  return { losses, unseen, unproven };
}

const mostSilentIn = ({ fromMs, toMs }: Period, minorities: readonly QuorumLoss[]): readonly string[] =>
  minorities
    .flatMap((it) => (it.fromMs < toMs && fromMs < it.toMs ? [it.silent] : []))
    .sort((a, b) => b.length - a.length)[0] ?? [];

function lossesIn(observed: ObservedProcedure, minorities: readonly QuorumLoss[]): Omit<QuorumFindings, "unproven"> {
  const { calls, period, electionsMs } = observed;
  const halts = calls.type === "reads" ? haltsOfReads(observed, calls.reads, minorities) : haltsOfWrites(calls.writes);
  const [losses, unseen]: [QuorumLoss[], Period[]] = [[], []];
  for (const halt of joined(halts)) {
    const [fromMs, toMs] = [Math.max(halt.fromMs, period.fromMs), Math.min(halt.toMs, period.toMs)];
    const silent = mostSilentIn({ fromMs, toMs }, minorities);
    if (silent.length > 0) losses.push({ fromMs, toMs, silent });
    else if (toMs - fromMs > electionsMs) {
      const seen = provingPartsOf({ fromMs, toMs }, calls).filter((it) => it.toMs - it.fromMs > electionsMs);
      losses.push(...seen.map((it) => ({ ...it, silent })));
      if (seen.length === 0) unseen.push({ fromMs, toMs });
    }
  }
  return { losses, unseen };
}

/** The parts of a halt whose length can prove a loss. A store may take no writes although it has its quorum. */
const provingPartsOf = ({ fromMs, toMs }: Period, calls: Calls): Period[] =>
  calls.type === "reads" ? stepsOf([fromMs, ...calls.deniedMs.filter((ms) => ms > fromMs && ms < toMs), toMs]) : [];

/** Sorted, because the cluster lists its voters by their ids, which differ between clusters. */
const silentOf = (away: readonly string[], { voters }: Voters): string[] =>
  voters.flatMap(({ name, places }) => (places.every((it) => away.includes(it)) ? name : [])).sort();

const lacksMajority = (away: readonly string[], sample: Voters): boolean =>
  silentOf(away, sample).length >= sample.voters.length / 2;

/** A quick restart of the majority can fall between two reads, or only delay one. Its absences still show it. */
function haltsOfReads(observed: ObservedProcedure, reads: readonly Attempt[], minorities: readonly Period[]): Period[] {
  const { nodes, period } = observed;
  const outagesOf = ({ serves }: ObservedNode): Period[] =>
    serves.outages.filter(isMoreThanSlow).map(({ fromMs, toMs = period.toMs }) => ({ fromMs, toMs }));
  const unserved = periodsOf(
    observed,
    new Map(nodes.map((node) => [node.name, outagesOf(node)])),
    (away, { voters }) => away.length === nodes.length && voters.some(({ name }) => away.includes(name)),
  );
  const restarts = joined(minorities).flatMap(({ fromMs, toMs }) => {
    const servedMs = reads.reduce(
      (ms, { isOk, beganMs, endedMs }) => (isOk && beganMs >= fromMs ? Math.min(ms, endedMs) : ms),
      period.toMs,
    );
    return servedMs < toMs ? [] : { fromMs, toMs: servedMs };
  });
  return [...unserved, ...restarts];
}

/** A replica may refuse each write while its primary takes them, so a short gap needs a failure at each node. */
function haltsOfWrites(writes: readonly Attempt[]): Period[] {
  const writers = [...new Set(writes.map(({ node }) => node))];
  const failed = writes.filter(({ isOk }) => !isOk).sort((a, b) => a.beganMs - b.beganMs);
  const failsIn = ({ fromMs, toMs }: Period, node: string): boolean =>
    failed
      .slice(
        firstIndex(failed, (it) => it.beganMs >= fromMs),
        firstIndex(failed, (it) => it.beganMs > toMs),
      )
      .some((it) => it.node === node && it.endedMs <= toMs);
  return writeGapsOf(writes).filter(
    (gap) => gap.provenMs > slowWriteMsMax || writers.every((node) => failsIn(gap, node)),
  );
}

/** Cuts the time at each change, and returns the pieces in which the absent places meet the condition. */
function periodsOf(
  { voters: samples, period }: ObservedProcedure,
  periods: Away,
  isMet: (away: readonly string[], voters: Voters) => boolean,
): QuorumLoss[] {
  const keys = samples.map((it) => JSON.stringify({ ...it, atMs: 0 }));
  const voters = samples.filter((_, at) => keys[at] !== keys[at - 1] || keys[at] !== keys[at + 1]);
  const tracks = [...periods].map(([name, absences]) => ({ name, absences }));
  const edges = [period, ...tracks.flatMap(({ absences }) => absences)].flatMap(({ fromMs, toMs }) => [fromMs, toMs]);
  const timesMs = [...new Set([...edges, ...voters.map(({ atMs }) => atMs)])]
    .filter((atMs) => atMs >= period.fromMs && atMs <= period.toMs)
    .sort((a, b) => a - b);
  return stepsOf(timesMs).flatMap(({ fromMs, toMs }) => {
    const away = tracks.flatMap(({ name, absences }) =>
      absences.some((it) => it.fromMs <= fromMs && toMs <= it.toMs) ? name : [],
    );
    // The voters may have changed at any time between two samples, so both must meet it.
    const around = [voters.findLast(({ atMs }) => atMs <= fromMs), voters.find(({ atMs }) => atMs >= toMs)].filter(
      (it) => it !== undefined,
    );
    const [first] = around;
    return first && around.every((it) => isMet(away, it)) ? { fromMs, toMs, silent: silentOf(away, first) } : [];
  });
}

const stepsOf = (timesMs: readonly number[]): Period[] =>
  timesMs.slice(1).map((toMs, at) => ({ fromMs: timesMs[at] ?? toMs, toMs }));

function joined(periods: readonly Period[]): Period[] {
  const all: { fromMs: number; toMs: number }[] = [];
  for (const { fromMs, toMs } of periods.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = all.at(-1);
    if (last === undefined || last.toMs < fromMs) all.push({ fromMs, toMs });
    else last.toMs = Math.max(last.toMs, toMs);
  }
  return all;
}

export function lossText({ fromMs, toMs, silent }: QuorumLoss): string {
  const cause =
    silent.length > 0
      ? `${silent.join(", ")} did not answer${silent.length > 1 ? " at the same time" : ""}`
      : "no node served meanwhile";
  return `the cluster had no quorum for about ${secondsText(toMs - fromMs)}: ${cause}`;
}

/** @param denial why the cluster has refused the drill's user in that time */
export function unseenText({ fromMs, toMs }: Period, electionsMs: number, denial: string | undefined): string {
  const length = secondsText(toMs - fromMs);
  return denial === undefined
    ? `the cluster took no write for ${length}, longer than the ${secondsText(electionsMs)} that a failover explains. Its ports do not show whether it had a quorum, so read the servers' logs. If its failovers take that long, raise failoverMs in your store file or in a copy of the built-in one`
    : `the drill could not see the quorum for ${length}, because the cluster refused its user (${denial}); give it a user that the command does not change`;
}

const doubtTexts: { readonly [Cause in Doubt["cause"]]: (when: string) => string } = {
  silence: (when) =>
    `half of the voters or more were silent at the same time (${when}), so the cluster may have had no quorum between two reads; let the command wait until a member serves before it stops the next`,
  delay: (when) =>
    `the drill could not see whether half of the voters were away at the same time (${when}); let the command wait until a member serves and one second more, or run the drill on a machine with less load`,
  address: (when) =>
    `half of the voters or more may have been away at the same time (${when}), because one of them does not answer the drill at its advertised URL; let it advertise a client URL that the drill can reach`,
};

/** One sentence for each cause. */
export const unprovenTexts = (doubts: readonly Doubt[]): string[] =>
  Object.entries(doubtTexts).flatMap(([cause, textOf]) => {
    const own = doubts.filter((it) => it.cause === cause);
    if (own.length === 0) return [];
    const names = [...new Set(own.flatMap(({ silent }) => silent))].join(", ");
    const length = secondsText(Math.max(100, ...own.map(({ fromMs, toMs }) => toMs - fromMs)));
    return textOf(`${names}; ${own.length > 1 ? `${own.length} times, ` : ""}for up to ${length}`);
  });
