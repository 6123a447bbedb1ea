/*
 * Generates membership changes of an operator: adds voters and learners, promotes, demotes and removes them, one at a
 * time or several in one step. Each change assumes that the earlier ones succeeded. If one was refused or is still
 * pending, the next one may be refused too, or take effect first.
 *
 * The voters that stay must be a majority of the old configuration, even if earlier additions failed or later demotions
 * came first. Otherwise the cluster can stop for good, because a change takes effect when it is applied:
 *
 * 1. n1 and n2 commit the removal of n1. n1 applies it and ends.
 * 2. n2 loses power before its commit index is durable. After its restart it waits for n1.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at, type Moment } from "../../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { oneOf, someOf, withProbability } from "../../../random-values.ts";
import { type EpisodeOptions, episodes } from "../sequence.ts";

/** The members by role, if every change so far succeeded. */
interface MembersByRole {
  voters: readonly string[];
  learners: readonly string[];
  /** Members that are not part of the cluster yet. */
  spares: readonly string[];
  /** The number of voters if every addition and promotion failed. */
  certainVoters: number;
  /** With fewer certain voters, a removal that takes effect late could remove half of the voters. */
  certainVotersMin: number;
}

/** Changes leave at least this many voters, so that the cluster keeps its tolerance of one failure. */
const votersMin = 3;

export function membershipChanges(context: GenerationContext, options: EpisodeOptions): PlannedFault[] {
  const random = context.random.fork("comings-and-goings");
  const roles: MembersByRole = {
    voters: context.members,
    learners: [],
    spares: context.spares,
    certainVoters: context.members.length,
    certainVotersMin: Number.NEGATIVE_INFINITY,
  };
  return episodes(random.fork("times"), context, options).flatMap(({ fromMs }, number) => {
    const planned = oneChange(random.fork(`change/${number}`), roles, at(fromMs));
    return planned === undefined ? [] : [planned];
  });
}

function oneChange(random: Random, roles: MembersByRole, moment: Moment): PlannedFault | undefined {
  const [spare] = roles.spares;
  const [learner] = roles.learners;
  const possible = [
    ...(spare === undefined ? [] : [() => joined(roles, moment.addVoter(spare), { voters: [spare] })]),
    ...(spare === undefined ? [] : [() => joined(roles, moment.addLearner(spare), { learners: [spare] })]),
    ...(learner === undefined ? [] : [() => joined(roles, moment.promoteMember(learner), { voters: [learner] })]),
    ...(roles.voters.length > votersMin && roles.certainVoters >= Math.max(votersMin, roles.certainVotersMin + 1)
      ? [() => removed(random, roles, moment)]
      : []),
    () => inOneStep(random, roles, moment),
  ];
  return oneOf(random, possible as [(typeof possible)[number]])();
}

function joined(
  roles: MembersByRole,
  planned: PlannedFault,
  { voters = [], learners = [] }: { readonly voters?: readonly string[]; readonly learners?: readonly string[] },
): PlannedFault {
  const placed = [...voters, ...learners];
  roles.spares = roles.spares.filter((name) => !placed.includes(name));
  roles.learners = [...roles.learners.filter((name) => !placed.includes(name)), ...learners];
  roles.voters = [...roles.voters, ...voters];
  return planned;
}

function removed(random: Random, roles: MembersByRole, moment: Moment): PlannedFault {
  const name = oneOf(random, roles.voters as [string]);
  roles.voters = roles.voters.filter((other) => other !== name);
  countLeaving(roles, { fewer: 1, removals: 1 });
  return moment.removeMember(name);
}

/** Several changes in one step, by joint consensus. */
function inOneStep(random: Random, roles: MembersByRole, moment: Moment): PlannedFault | undefined {
  const add = someOf(random, roles.spares, random.below(3));
  const rest = roles.spares.filter((name) => !add.includes(name));
  const addLearners = withProbability(random, 30) ? someOf(random, rest, 1) : [];
  const promote = withProbability(random, 60) ? someOf(random, roles.learners, 1) : [];
  const leaving = Math.max(0, roles.voters.length + add.length + promote.length - votersMin);
  const minority = Math.max(0, (roles.certainVoters - 1) >> 1);
  const remove = someOf(random, roles.voters, Math.min(leaving, minority, random.below(3)));
  const stay = roles.voters.filter((name) => !remove.includes(name));
  const demote = leaving > remove.length && withProbability(random, 50) ? someOf(random, stay, 1) : [];
  if (add.length + addLearners.length + promote.length + remove.length + demote.length === 0) return undefined;
  const fewer = Math.max(0, remove.length + demote.length - add.length - promote.length);
  if (roles.certainVoters - fewer < roles.certainVotersMin) return undefined;
  countLeaving(roles, { fewer, removals: remove.length });
  roles.spares = rest.filter((name) => !addLearners.includes(name));
  roles.learners = [...roles.learners.filter((name) => !promote.includes(name)), ...addLearners, ...demote];
  roles.voters = [...stay.filter((name) => !demote.includes(name)), ...add, ...promote];
  return moment.changeMembers({ add, addLearners, remove, promote, demote });
}

/** @param change.fewer the decrease of the number of voters */
function countLeaving(roles: MembersByRole, change: { readonly fewer: number; readonly removals: number }): void {
  const { fewer, removals } = change;
  roles.certainVoters -= fewer;
  if (removals > 0) roles.certainVotersMin = Math.max(roles.certainVotersMin, 2 * removals + 1 - fewer);
}
