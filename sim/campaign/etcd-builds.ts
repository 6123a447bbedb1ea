/*
 * Provides the builds of etcd that `--target` or a plan names, and shows the progress of the compiler.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { Progress } from "../../reports/cli/command.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import type { PlannedBuild } from "../../scenarios/plan/plan.ts";
import { type BuildObserver, buildEtcd } from "../guest/compile/build-etcd.ts";
import { etcdSourceOf } from "../guest/compile/etcd-source.ts";
import { type Build, isEtcdPlan, withBuilds } from "../guest/servers/etcd/builds.ts";
import { withAbortSignal } from "./abort-signal.ts";

/** Returns the releases and checkouts of etcd that `--target` names. Empty for Faultline's own core. @throws UsageError */
export function etcdSourcesOf(target = "faultline"): readonly string[] {
  if (target === "faultline") return [];
  const sources = /^etcd@(.+)$/s.exec(target)?.[1]?.split(/,(?:etcd@)?/);
  if (sources === undefined || sources.includes("")) {
    throw new UsageError(`--target ${target}: give etcd@RELEASE such as etcd@3.7.5, or etcd@PATH of a checkout`);
  }
  return sources;
}

/** Returns undefined for Faultline's own core. @throws UsageError */
export async function buildsOfTarget(target: string | undefined): Promise<readonly Build[] | undefined> {
  const sources = etcdSourcesOf(target);
  return sources.length === 0 ? undefined : buildAll(sources);
}

/**
 * Returns the plan with builds that exist on this machine. A hash changes with a working tree, and with Faultline's
 * additions to Go.
 *
 * @param target replaces the programs of the plan
 */
export async function withPresentBuilds(plan: AnyPlan, target?: string): Promise<AnyPlan> {
  if (target === undefined) {
    if (!isEtcdPlan(plan)) return plan;
    return { ...plan, builds: await presentBuildsOf(plan.builds) };
  }
  if (isStepPlan(plan)) {
    if (etcdSourcesOf(target).length === 0) return plan;
    throw new UsageError(`--target ${target} needs the plan of a cluster, not one of the scope ${plan.scope}`);
  }
  const { builds: _recorded, ...bare } = plan;
  const builds = await buildsOfTarget(target);
  return builds === undefined ? bare : withBuilds(bare, builds);
}

/** Tells if a build differs, because the run then differs too. @throws UsageError */
async function presentBuildsOf(recorded: readonly PlannedBuild[]): Promise<readonly PlannedBuild[]> {
  const sources = recorded.map(({ source }) => source);
  const missing = sources.find((source) => isAbsolute(source) && !existsSync(source));
  if (missing !== undefined) {
    throw new UsageError(
      `the plan ran on the checkout ${missing}, which does not exist here: replay it with --target etcd@PATH`,
    );
  }
  const present = await buildAll(sources);
  return recorded.map((old, position) => {
    const build = { ...old, ...present[position] };
    if (build.hash !== old.hash) {
      process.stderr.write(`etcd@${old.source} is now build ${build.hash}, not ${old.hash}, so this run may differ\n`);
    }
    return build;
  });
}

/** Shows the progress of one build in the terminal. */
export const buildObserverOf = (source: string, progress: Progress, signal: AbortSignal): BuildObserver => ({
  signal,
  onNote: (text) => progress.print([text]),
  onProgress: (text) => progress.show(`etcd@${source}: ${text}`),
});

/** Ctrl-C ends the compiler and removes its files, and then the command. */
function buildAll(names: readonly string[]): Promise<readonly Build[]> {
  const [sources, progress] = [names.map(etcdSourceOf), new Progress()];
  return withAbortSignal(async (signal) => {
    try {
      const builds: Build[] = [];
      for (const source of sources) {
        const { hash } = await buildEtcd(source, buildObserverOf(source.name, progress, signal));
        builds.push({ source: source.name, version: source.version, hash });
      }
      return builds;
    } finally {
      progress.clear();
      if (signal.aborted) process.exit(exitCodes.interrupted);
    }
  });
}
