/*
 * A branch of a plan repeats its run exactly up to a landmark, and then does something else to the node that has reached
 * it. Nothing that a branch adds lies before that moment. It keeps the later faults and calls of the plan, which meet
 * what the branch has left behind, and make the rest of its run as useful as that of a new seed.
 *
 * The usual step depends on the landmark:
 * - Just before or after a change of a file, the node crashes or its disk fails.
 * - At a function, only the goroutine that has reached it stalls, while another fault happens.
 * - At a log line or an assertion, the node crashes, is cut off or gets an operation. Or its connections lag, or the
 *   last faults end or come again.
 */
import type { Random } from "../../core/index.ts";
import { type ClassRow, classesOf } from "../generate/fault-classes.ts";
import { contextOfPlan } from "../generate/generate-plan.ts";
import { laggingConnections, singleStalls, stallMsMax } from "../generate/host-faults.ts";
import { outageOf } from "../generate/outages.ts";
import type { Branching } from "../generate/recipe.ts";
import { type Episode, electionMsOf } from "../generate/sequence.ts";
import { anyMember } from "../generate/swarm.ts";
import { isRepair, type PlannedFault, repairOf } from "../plan/faults.ts";
import type { Plan, PlannedClient } from "../plan/plan.ts";
import type { WorldProfile } from "../plan/profile.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../random-values.ts";
import type { Landmark } from "./landmarks.ts";

/** Where a plan branches, and the seed of what follows. */
export interface Branch extends Pick<Landmark, "kind" | "member"> {
  /** The whole millisecond in which the node reaches the landmark. */
  readonly atMs: number;
  /** As in the landmark. */
  readonly site?: number | undefined;
  /** As in the landmark. Only the first branch at a change of a file has it. */
  readonly call?: number | undefined;
  readonly seed: number;
}

/** What a step of a branch knows. Its context aims at the node of the landmark. */
interface Scene extends Branch {
  readonly context: GenerationContext;
  readonly profile: WorldProfile;
  readonly branching: Branching;
  readonly syncMsMax: number;
  /** The faults up to the landmark, without repairs and those for the whole run. */
  readonly causes: readonly PlannedFault[];
}

/** @param how.random the stream of `branch.seed` */
export function branchOf(
  plan: Plan,
  branch: Branch,
  how: { readonly branching: Branching; readonly profile: WorldProfile; readonly random: Random },
): Plan {
  const { branching, profile, random } = how;
  const context = { ...contextOfPlan(plan, profile, random), aim: branch.member };
  const causes = plan.faults.filter(({ atMs, fault }) => atMs > 0 && atMs <= branch.atMs && !isRepair(fault));
  const scene = { ...branch, context, profile, branching, causes, syncMsMax: plan.syncMs.max };
  const step = branch.call === undefined ? oneOf(random, steps[branch.kind])(scene) : crashBefore(branch.call, scene);
  const first = step.length > 0 ? step : anyEpisode(scene);
  // What the first step has left behind may show only after another fault.
  const nextMs = lastMsOf(first) + upTo(random, 2 * electionMsOf(context));
  const next = withProbability(random, 40) ? episodeAt(Math.max(branch.atMs, nextMs), scene) : [];
  const added = byTime([...first, ...next]).filter(({ atMs }) => atMs >= branch.atMs);
  const faults = byTime([...plan.faults, ...added]);
  const { load } = branching;
  if (load === undefined) return { ...plan, faults: faults.filter(({ atMs }) => atMs < plan.phases.safetyMs) };
  const safetyMs = Math.max(plan.phases.safetyMs, lastMsOf(added) + 2 * electionMsOf(context));
  const longer = { ...context, safetyMs, callsUntilMs: safetyMs + plan.phases.progressBoundMs, faults: added };
  const kept = duringFaults(plan);
  const clients = [...kept, ...load(kept, longer).map((client) => notBefore(branch.atMs + 1, client))];
  return { ...plan, faults, clients, phases: { ...plan.phases, safetyMs } };
}

const byTime = (faults: readonly PlannedFault[]): PlannedFault[] => faults.toSorted((a, b) => a.atMs - b.atMs);
const lastMsOf = (faults: readonly PlannedFault[]): number => Math.max(0, ...faults.map(({ atMs }) => atMs));

/** The healing of a branch may come later, so it needs its own calls after it. */
const duringFaults = ({ clients, phases }: Plan): PlannedClient[] =>
  clients
    .map((client) => ({ ...client, calls: client.calls.filter(({ atMs }) => atMs < phases.safetyMs) }))
    .filter(({ calls }) => calls.length > 0);

const notBefore = (firstMs: number, client: PlannedClient): PlannedClient => ({
  ...client,
  calls: client.calls.map((call) => ({ ...call, atMs: Math.max(call.atMs, firstMs) })),
});

/** Returns the first faults of a branch, or none if the plan allows no such step. */
type Step = (scene: Scene) => readonly PlannedFault[];

/** The steps that suit each kind of landmark, each as often as it is chosen. */
const steps: { readonly [Kind in Branch["kind"]]: readonly [Step, ...Step[]] } = {
  file: [crash, crash, crash, crash, diskError, diskError, anyEpisode],
  site: [stall, stall, stall, stall, stall, crash, anyEpisode],
  line: [crash, crash, outage, outage, operation, operation, repetition, repetition, healing, lag, lag, anyEpisode],
};

/** The landmark lies within its millisecond. So this is just before it, just after it, or in the work that follows. */
function soonMs({ atMs, context: { random }, syncMsMax }: Scene): number {
  return atMs + oneOf(random, [0, 1, 1 + random.below(syncMsMax + 1), 1 + random.below(4 * syncMsMax + 1)]);
}

/** An episode of one of the classes, which mostly hits the node of the landmark. */
function episodeAt(fromMs: number, { context, branching, profile }: Scene, fits = (_: ClassRow) => true) {
  const classes = classesOf(branching.rows.filter(fits), profile);
  return someOf(context.random, classes, 1).flatMap((faults) => faults.generate(episodeFrom(fromMs, context), context));
}

function episodeFrom(fromMs: number, context: GenerationContext): Episode {
  const [{ random }, electionMs] = [context, electionMsOf(context)];
  const lengthMs = oneOf(random, [upTo(random, electionMs), between(random, { min: electionMs, max: 3 * electionMs })]);
  return { fromMs, untilMs: fromMs + lengthMs };
}

function anyEpisode(scene: Scene): readonly PlannedFault[] {
  return episodeAt(soonMs(scene), scene);
}

const crashesOf = ({ rows }: Branching) =>
  rows.flatMap(({ outage }) => (outage === "kill" || outage === "powerLoss" ? outage : []));

/** The node crashes, sometimes together with others, which could hide what it loses. */
function crash(scene: Scene): readonly PlannedFault[] {
  const { member, context, branching } = scene;
  const { random, members } = context;
  const episode = episodeFrom(soonMs(scene), context);
  const others = withProbability(random, 30) ? members.filter((name) => name !== member) : [];
  return someOf(random, crashesOf(branching), 1).flatMap((by) =>
    [member, ...others].flatMap((name) => outageOf(by, name, episode)),
  );
}

/** The node crashes just before the change of a file, for example with a new file that is still empty. */
function crashBefore(call: number, { atMs, context, branching }: Scene): readonly PlannedFault[] {
  const { random } = context;
  const how = { after: "hostCalled", count: call, forMs: upTo(random, electionMsOf(context)) } as const;
  return someOf(random, crashesOf(branching), 1).map((by) => at(atMs).interrupt({ ...how, by }));
}

/** Takes the node out of the cluster, or else one with which it may be working. */
function outage(scene: Scene): readonly PlannedFault[] {
  const { context, branching } = scene;
  const outages = branching.rows.flatMap((row) => row.outage ?? []);
  const target = oneOf(context.random, [scene.member, anyMember({ ...context, aim: undefined })]);
  return someOf(context.random, outages, 1).flatMap((by) => outageOf(by, target, episodeFrom(soonMs(scene), context)));
}

/** The message that has caused the landmark, or that follows it, arrives only after its sender has tried again. */
function lag({ atMs, member, context, branching }: Scene): readonly PlannedFault[] {
  if (!branching.rows.some(({ faults }) => faults === laggingConnections)) return [];
  const electionMs = electionMsOf(context);
  const untilMs = atMs + between(context.random, { min: electionMs, max: 6 * electionMs });
  return [at(atMs).lagConnections(member), at(untilMs).healNetwork()];
}

function diskError(scene: Scene): readonly PlannedFault[] {
  return episodeAt(scene.atMs, scene, ({ kind }) => kind === "failingDisk");
}

function operation(scene: Scene): readonly PlannedFault[] {
  const { member, context, branching } = scene;
  const names = someOf(context.random, branching.operations ?? [], 1);
  return names.map((name) => at(soonMs(scene)).operation(member, name));
}

/** Only the goroutine that has reached the landmark sleeps there, while the others go on. Mostly a fault comes meanwhile. */
function stall(scene: Scene): readonly PlannedFault[] {
  const { atMs, member, site, context, branching } = scene;
  const { random } = context;
  if (site === undefined || !branching.rows.some(({ faults }) => faults === singleStalls)) return [];
  const electionMs = electionMsOf(context);
  const byMs = Math.min(
    stallMsMax,
    oneOf(random, [upTo(random, electionMs), between(random, { min: electionMs, max: 5 * electionMs })]),
  );
  const how = { firstSite: site, lastSite: site, byMs, restMs: oneOf(random, [0, 4 * byMs]), forMs: byMs };
  const meanwhile = { ...scene, atMs: atMs + upTo(random, byMs >> 2) };
  const further = oneOf<Step>(random, [outage, outage, operation, anyEpisode, () => []])(meanwhile);
  return [at(atMs).stall(member, how), ...further];
}

/** The last faults before the landmark come again, so that the node reaches it with what the first time has left. */
function repetition(scene: Scene): readonly PlannedFault[] {
  const { context, branching } = scene;
  const causes = scene.causes.slice(-oneOf(context.random, [1, 1, 2, 3]));
  const [first] = causes;
  if (first === undefined || branching.load === undefined) return [];
  const shiftMs = scene.atMs - first.atMs + upTo(context.random, 2 * electionMsOf(context));
  const again = causes.map(({ atMs, fault }) => ({ atMs: atMs + shiftMs, fault }));
  return [...again, ...repairsAt(scene.atMs + shiftMs, causes)];
}

/** The last faults end at once. */
function healing(scene: Scene): readonly PlannedFault[] {
  return scene.branching.load === undefined ? [] : repairsAt(soonMs(scene), scene.causes.slice(-2));
}

const repairsAt = (atMs: number, faults: readonly PlannedFault[]): PlannedFault[] =>
  faults.flatMap(({ fault }) => repairOf(fault) ?? []).map((fault) => ({ atMs, fault }));
