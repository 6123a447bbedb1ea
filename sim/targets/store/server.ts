/*
 * The nodes of a store file on simulated machines.
 */

import { assert } from "../../../core/index.ts";
import { presentMask } from "../../../reports/host/secrets.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { type BudgetTerms, termsOfStore } from "../../../scenarios/plan/budget-limits.ts";
import { buildsIn, type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { callMsOf } from "../../../scenarios/run/session/final.ts";
import { launch, type Work } from "../../../scenarios/run/work.ts";
import { Absences } from "../../../scenarios/targets/store/absences.ts";
import { asksForSilence, excepts, withoutSilence } from "../../../scenarios/targets/store/contract.ts";
import { retryMs } from "../../../scenarios/targets/store/readiness.ts";
import { failoverMsOf } from "../../../scenarios/targets/store/search/store-scenario.ts";
import { textsOfSettings } from "../../../scenarios/targets/store/settings.ts";
import type { StoreCall } from "../../../scenarios/targets/store/store-calls.ts";
import type { StoreSource } from "../../../scenarios/targets/store/store-error.ts";
import { editableFileOf } from "../../../scenarios/targets/store/store-name.ts";
import { answerMs, StoreServer } from "../../../scenarios/targets/store/store-server.ts";
import { repetitionGap } from "../../../scenarios/targets/store/trial/baseline.ts";
import { isTrial } from "../../../scenarios/targets/store/trial/trial.ts";
import type { RunResult, Snapshot, Source } from "../../../scenarios/verdict/run-result.ts";
import type { Project } from "../../linux/files/project.ts";
import { briefDecoderOf } from "../../world/messages/decoder.ts";
import type { CoreMessages, GuestServer } from "../../world/server.ts";
import type { Stage } from "../../world/stage.ts";
import type { Decoder } from "../../world/trace-recorder.ts";
import type { CoreNode } from "./core-node.ts";
import { nativeHashOf } from "./native-programs.ts";
import type { NodeParts, StoreNode } from "./node.ts";
import type { Programs } from "./programs.ts";
import { projectFilesOf } from "./project-files.ts";
import { Roles } from "./roles.ts";
import { watchSnapshots } from "./snapshots.ts";
import type { NodeStates } from "./states.ts";
import type { StoredScript } from "./store-script.ts";

export interface StoreParts extends Pick<StoredScript, "target" | "facts" | "untested"> {
  readonly file: StoreSource;
  readonly nodesOf: (shared: Pick<NodeParts, "stopMs" | "states" | "absences">) => readonly (StoreNode | CoreNode)[];
  /** Absent for a core, which has the next field. */
  readonly programs?: Programs | undefined;
  readonly messages?: CoreMessages;
  readonly call: StoreCall;
  readonly states: NodeStates | undefined;
}

const shownLinesMax = 15;

export class GuestStore extends StoreServer implements GuestServer {
  readonly nodes: readonly (StoreNode | CoreNode)[];
  readonly messages: CoreMessages | undefined;
  readonly origin: GuestServer["origin"];
  readonly hasThreadPools: boolean;
  readonly budgetTerms: BudgetTerms;
  readonly snapshots: readonly Snapshot[];
  readonly absences: Absences;
  readonly isAsked: (node: string) => boolean;
  readonly #stage: Stage;
  readonly #untested: StoreParts["untested"];
  readonly #project: Project | undefined;
  readonly #readByScripts: ReadonlyMap<string, Source["use"]>;
  readonly #slowCallsMs: number[];
  readonly #roles: Roles;
  /** A core tells its role after each callback. */
  readonly #asksRoles: boolean;

  constructor(stage: Stage, { target, facts, file, call, untested, states, ...parts }: StoreParts) {
    const { plan, timeline, random } = stage;
    const absences = new Absences(facts.absent);
    const nodes = parts.nodesOf({ stopMs: facts.limits?.stopMs, states, absences });
    const slowCallsMs: number[] = [];
    const questions = new Map<unknown, number>();
    const timedCall: StoreCall = (method, node, args, done, late) => {
      const beganMs = timeline.nowMs;
      const timed: typeof done = (result) => {
        questions.delete(timed);
        const tookMs = Math.ceil(timeline.nowMs - beganMs);
        if ("value" in result && tookMs > callMsOf(facts.limits)) slowCallsMs.push(tookMs);
        done(result);
      };
      if (method === "isLeader") questions.set(timed, node);
      const cancel = call(method, node, args, timed, late);
      return () => {
        questions.delete(timed);
        cancel();
      };
    };
    super(facts, {
      ...{
        file,
        call: timedCall,
        random,
        names: nodes.map(({ name }) => name),
        nowMs: () => timeline.nowMs,
        later: timeline.later,
      },
      isRunning: (position) => nodes[position]?.isRunning === true,
      hasBaseline: true,
      states: states?.checks,
    });
    this.#stage = stage;
    this.absences = absences;
    this.hasThreadPools = storeIn(plan)?.inProcess === true;
    this.budgetTerms = termsOfStore(facts.limits, editableFileOf(file.name));
    const { programs } = parts;
    this.messages = parts.messages;
    this.#project = programs?.project ?? programs?.inProcess?.project;
    this.#readByScripts = programs?.inProcess?.host.read ?? new Map();
    this.#slowCallsMs = slowCallsMs;
    this.isAsked = (name) => questions.values().some((node) => nodes[node]?.name === name);
    if (plan.faults.some(({ fault }) => "point" in fault && fault.point === "rareMessage"))
      stage.network.breaks.countTopics();
    this.nodes = nodes;
    this.snapshots = watchSnapshots(nodes, stage.nowMs);
    this.origin = { target, tested: testedOf(target, plan), startRevision: unreported };
    this.#untested = storeIn(plan)?.baseline?.doesNotRepeat ? [...untested, repetitionGap] : untested;
    this.#roles = new Roles(nodes, (node, limitMs) => super.leads(node, limitMs));
    this.#asksRoles = facts.has.includes("isLeader") && !facts.isCore;
  }

  *start(): Work<string | undefined> {
    for (const node of this.nodes) node.start();
    const pause = this.#stage.plan.asksSeldom && { pauseMs: Math.max(retryMs, failoverMsOf(this.store) >> 2) };
    const wait = { problem: () => undefined, ...pause };
    const late = yield* isTrial(this.#stage.plan) ? this.measureStart(wait) : this.untilReady(wait);
    if (late !== undefined) {
      const node = this.nodes[this.names.indexOf(late.node)];
      assert(node !== undefined, "a node that is not ready exists", late.node);
      const lines = node.lines.slice(-shownLinesMax);
      const heading = `the log of ${late.node} ${lines.length > 0 ? "ends with:" : "is empty"}`;
      return [late.problem, ...node.reportRefusals(), heading, ...lines].join("\n");
    }
    this.absences.hasStarted = true;
    // A kernel would write the files of a first start within half a minute, and many servers rely on that.
    for (const { machine } of this.nodes) machine.disk.tree.syncAll();
    yield* this.learnRoles();
    return undefined;
  }

  /** Nodes that have only sent datagrams to each other have no connection that could go silent. */
  get untested(): StoreParts["untested"] {
    const isDecided = asksForSilence(this.store) || excepts(this.store, "silenceConnections");
    return [
      ...this.#untested,
      ...(!isDecided && this.#stage.network.peerConnections.length > 0 ? [withoutSilence] : []),
    ];
  }

  /** The page shows the roles, so they are also asked for between the faults. */
  begin(): void {
    const everyMs = (this.#stage.plan.asksSeldom ? 5 : 1) * Math.max(answerMs, failoverMsOf(this.store) >> 1);
    if (this.#asksRoles) this.#stage.timeline.later(everyMs, () => launch(this.learnRoles(), () => this.begin()));
  }

  *learnRoles(): Work {
    if (this.#asksRoles) yield* this.#roles.learn(answerMs);
  }

  noteRole(position: number, leads: boolean): void {
    const node = this.nodes[position];
    if (node !== undefined && this.#roles.note(node, leads, true) && leads)
      this.#stage.notice(node.name, "leaderElected");
  }

  /** Also records the role when a check asks for it. Shrinking needs to know the leader at the beginning of a round. */
  override leads(node: number, timeoutMs: number): Work<boolean | undefined> {
    const isNoted = this.#stage.plan.audits?.includes("checkpoints");
    return (isNoted && this.#asksRoles && this.#roles.ask(node, timeoutMs)) || super.leads(node, timeoutMs);
  }

  takeSlowCallMs(): number | undefined {
    return this.#slowCallsMs.length === 0 ? undefined : Math.max(...this.#slowCallsMs.splice(0));
  }

  filesRead(): Pick<RunResult, "projectFiles"> {
    const ofScripts = Array.from(this.#readByScripts, ([path, use]) => ({ path, use }));
    const sources = [...this.nodes.flatMap((node) => node.sources), ...ofScripts];
    const projectFiles = this.#project === undefined ? [] : projectFilesOf(this.#project, sources);
    return projectFiles.length > 0 ? { projectFiles } : {};
  }

  decoderOf(): Decoder {
    return briefDecoderOf(presentMask());
  }
}

function testedOf(program: string, plan: Plan): GuestServer["origin"]["tested"] {
  const builds = buildsIn(plan);
  const store = storeIn(plan);
  const versions = store?.native?.version ? [store.native.version] : [...new Set(builds.map(({ version }) => version))];
  const installed = store?.native
    ? [`native, programs ${nativeHashOf(store.native)}`]
    : store?.inProcess || store?.isCore
      ? [`in this process, code ${store.hash}`]
      : [];
  const binary = [...builds.map(({ command, hash }) => `${command}, build ${hash}`), ...installed].join("; ");
  return {
    program,
    ...(versions.length > 0 && { version: versions.join(", ") }),
    binary,
    flags: textsOfSettings(plan),
  };
}
