/*
 * Compares an etcd cluster at the end of a run with its start: one cluster with the same id and its data, no alarm, a put
 * succeeds, each voter serves, and it tolerates as many failures as before. What the drill cannot see is a doubt.
 */
import type { MemberRecord } from "../../../../core/index.ts";
import { counted } from "../../../../core/text.ts";
import { type Violation, violationBy } from "../../../../scenarios/check/verdict.ts";
import type { Untested } from "../../../../scenarios/verdict/untested.ts";
import { nodeOf } from "./addresses.ts";
import {
  type End,
  type Failure,
  isFailure,
  type Place,
  type Serving,
  type Start,
  type Survey,
  servingIn,
  votersOf,
} from "./survey.ts";

export interface Comparison {
  /** No absent node explains these. The worst comes first. */
  readonly damages: readonly Violation[];
  /** The voters that do not serve or are missing, and a put without an answer. */
  readonly absences: readonly Violation[];
  /** What the drill could not test. */
  readonly doubts: readonly string[];
  /** The voters that the drill cannot call, but that take part. */
  readonly untested: readonly Untested[];
  /** The changes that fail no run. */
  readonly notes: readonly string[];
}

/** A voter that has not served the drill. */
interface Absent {
  readonly name: string;
  readonly text: string;
  /** "unseen": it may serve others. "excused": it is unseen, but the others show that it works. */
  readonly kind: "down" | "unstarted" | "unseen" | "excused";
}

export const wellText = "the cluster passes the tests of its start";

export function compareWithStart(start: Start, end: End): Comparison {
  const split = splitOf(end);
  // The parts of a split cluster have no common list of voters.
  const absent = split === undefined ? absentIn(end) : [];
  const { put, alarms } = end;
  const raised = isFailure(alarms) ? [] : alarms;
  const nameOf = (id: bigint): string =>
    servingIn(end).find(({ answer }) => answer.memberId === id)?.name ??
    start.find(({ answer }) => answer.memberId === id)?.name ??
    `the member ${id.toString(16)}`;
  const refusal = put?.isOfUser === false ? put.reason : undefined;
  const isServing = servingIn(end).length > 0;
  const damages = [
    ...(split === undefined ? changesOfData(start, end) : [split]),
    ...raised.map(({ memberId, alarm }) =>
      violationBy(
        "alarm-raised",
        `${nameOf(memberId)} has the alarm ${alarm.toUpperCase()}${refusal ? `, and a put fails (${refusal})` : ""}; remove its cause, and run etcdctl alarm disarm`,
      ),
    ),
  ];
  const isPutUnexplained = refusal !== undefined && isServing && raised.length === 0;
  return {
    damages,
    absences: [
      ...(isPutUnexplained ? [violationBy("put-fails", `the cluster serves reads, but a put fails (${refusal})`)] : []),
      ...(split === undefined ? absencesOf(start, end, absent) : []),
    ],
    doubts: [
      ...absent.flatMap(({ kind, text }) => (kind === "unseen" ? text : [])),
      ...(isServing && isFailure(alarms) ? [`the drill cannot read the alarms (${alarms.reason})`] : []),
      ...(isServing && put?.isOfUser ? [`the drill's user may not put (${put.reason})`] : []),
    ],
    untested: absent.flatMap(({ kind, name, text }) =>
      kind === "excused" ? { kind: "check", name: `of the voter ${name}`, reason: text, isLasting: true } : [],
    ),
    notes: split === undefined ? notesOf(start, end) : [],
  };
}

/** The names of the voters that may still come to serve. */
export const awaitedIn = (survey: Survey): string[] =>
  splitOf(survey) === undefined ? absentIn(survey).flatMap(({ name, kind }) => (kind === "excused" ? [] : name)) : [];

/** A forced new cluster keeps its id, so the lists of voters count too. */
function splitOf(survey: Survey): Violation | undefined {
  const keyOf = ({ answer }: Place<Serving>): string =>
    [
      answer.clusterId,
      ...votersOf(answer.members)
        .map(({ memberId }) => `${memberId}`)
        .sort(),
    ].join();
  const parts = [...Map.groupBy(servingIn(survey), keyOf).values()].map((places) => {
    const [{ answer }] = places;
    return `${namesOf(places)} in ${answer.clusterId.toString(16)} with ${counted(votersOf(answer.members).length, "voter")}`;
  });
  return parts.length > 1
    ? violationBy("cluster-split", `the nodes form ${parts.length} clusters: ${parts.join("; ")}`)
    : undefined;
}

/** Members that start on empty volumes with the same flags get the same ids, so only a stored key shows that loss. */
function changesOfData(start: Start, survey: Survey): Violation[] {
  const serving = servingIn(survey);
  const [before, now] = [start, serving].map(([first]) => first?.answer.clusterId.toString(16));
  const change =
    now === undefined || now === before ? undefined : `the cluster had the id ${before}, and now has ${now}`;
  const empty = serving.filter(({ answer }) => !answer.hasMark);
  if (empty.length === 0) return change === undefined ? [] : [violationBy("cluster-replaced", change)];
  const text = `the key that the drill stored at its start is missing at ${namesOf(empty)}`;
  return [violationBy("data-lost", change === undefined ? text : `${text}; ${change}`)];
}

function absentIn(survey: Survey): Absent[] {
  const serving = new Set(servingIn(survey).map(({ answer }) => answer.memberId));
  const failureAt = (place: Place | undefined): Failure =>
    place !== undefined && isFailure(place.answer) ? place.answer : { reason: "it gives no answer", isOfUser: false };
  const { working = [] } = survey;
  const absent = votersOf(survey.members).filter(({ memberId }) => !serving.has(memberId));
  return absent.map((voter): Absent => {
    const node = working.includes(voter.memberId) ? undefined : nodeOf(survey.addresses, voter);
    const name = node ?? (voter.name || voter.memberId.toString(16));
    if (voter.name === "") return { name, kind: "unstarted", text: `${memberText(voter)} has never started` };
    const { reason, isOfUser } = failureAt(
      node === undefined ? survey.others.get(voter.memberId) : survey.nodes.find((it) => it.name === node),
    );
    if (node !== undefined && !isOfUser) return { name, kind: "down", text: `${name} does not serve (${reason})` };
    const text = `the drill cannot tell from its machine whether ${node ?? memberText(voter)} serves (${reason})`;
    if (node !== undefined) return { name, kind: "unseen", text };
    if (working.includes(voter.memberId))
      return { name, kind: "excused", text: `${text}, but the other members show that it takes part` };
    const remedy = "read its log; if it runs, let it advertise a client URL that the drill can reach";
    return { name, kind: "unseen", text: `${text}, and the other members do not show that it takes part; ${remedy}` };
  });
}

const tolerated = (all: number, away: number): number => Math.max(0, Math.ceil(all / 2) - 1 - away);

/** A node that is down lowers the tolerance too, but its own violation says more. */
function absencesOf(start: Start, { members }: Survey, absent: readonly Absent[]): Violation[] {
  const voters = votersOf(members).length;
  const unstarted = absent.filter(({ kind }) => kind === "unstarted");
  const [before, now] = [tolerated(start.length, 0), tolerated(voters, unstarted.length)];
  const away = ({ name, text, kind }: Absent): Violation => {
    const remedy =
      kind === "down" ? "read its log, or raise command-timeout" : "start it, or run etcdctl member remove";
    return { ...violationBy("node-stays-away", `${text}; ${remedy}`), member: name };
  };
  if (now >= before) return absent.filter(({ kind }) => kind === "down" || kind === "unstarted").map(away);
  const causes = [`it has ${counted(voters, "voter")}`, ...unstarted.map(({ text }) => text)].join(", and ");
  return [
    ...absent.filter(({ kind }) => kind === "down").map(away),
    violationBy(
      "tolerance-fell",
      `the cluster tolerated ${counted(before, "failure")}, and now tolerates ${now || "none"}: ${causes}`,
    ),
  ];
}

function notesOf(start: Start, { addresses, nodes, others, members }: Survey): string[] {
  const changes = start.flatMap((node, at) => {
    const [{ name, answer: old }, now] = [node, nodes[at]?.answer];
    const [oldId, present] = [old.memberId.toString(16), members.find((it) => nodeOf(addresses, it) === name)];
    if (now === undefined || isFailure(now)) {
      if (present?.isLearner) return `${name} is still a learner; run etcdctl member promote`;
      const isListed = members.some(({ memberId }) => memberId === old.memberId);
      return present
        ? []
        : `the member ${oldId} of ${name} ${isListed ? "has another address" : "was removed from the cluster"}`;
    }
    const hasNewVersion = old.version !== undefined && now.version !== undefined && old.version !== now.version;
    return [
      old.memberId !== now.memberId &&
        `${name} was replaced: it was the member ${oldId}, and is now ${now.memberId.toString(16)}`,
      hasNewVersion && `${name} had version ${old.version}, and now has ${now.version}`,
    ].filter((text) => text !== false);
  });
  const further = members.flatMap((member) => {
    if (nodeOf(addresses, member) !== undefined) return [];
    if (others.has(member.memberId)) return `add ${memberText(member)} to the nodes file; the load has not called it`;
    return member.isLearner ? `the drill has not checked ${memberText(member)}` : [];
  });
  return [...changes, ...further];
}

const namesOf = (places: readonly Place[]): string => places.map(({ name }) => name).join(", ");

function memberText({ memberId, name, isLearner, clientUrls, peerUrls }: MemberRecord): string {
  const place = name === "" ? `peer ${peerUrls.join(", ")}` : clientUrls.join(", ");
  return `the ${isLearner ? "learner" : "voter"} ${name || memberId.toString(16)} (${place})`;
}
