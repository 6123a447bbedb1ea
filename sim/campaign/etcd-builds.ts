/*
 * Provides the builds of etcd that `--target` or a plan names, and shows the progress of the compiler.
 */
import { Progress } from "../../reports/cli/command.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import { type BuildObserver, buildEtcd } from "../guest/build/build-etcd.ts";
import { etcdSourceOf } from "../guest/build/etcd-source.ts";
import { type Build, isEtcdPlan, withBuilds } from "../guest/etcd/target.ts";

/** Returns undefined for Faultline's own core. @throws UsageError */
export async function buildsOfTarget(target = "faultline"): Promise<readonly Build[] | undefined> {
  if (target === "faultline") return undefined;
  const sources = /^etcd@(.+)$/s.exec(target)?.[1]?.split(/,(?:etcd@)?/);
  if (sources === undefined || sources.includes("")) {
    throw new UsageError(`--target ${target}: give etcd@RELEASE such as etcd@3.7.5, or etcd@PATH of a checkout`);
  }
  return buildAll(sources);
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
    const present = await buildAll(plan.builds.map(({ source }) => source));
    return { ...plan, builds: plan.builds.map((recorded, position) => ({ ...recorded, ...present[position] })) };
  }
  if (isStepPlan(plan)) {
    if (target === "faultline") return plan;
    throw new UsageError(`--target ${target} needs the plan of a cluster, not one of the scope ${plan.scope}`);
  }
  const { builds: _recorded, ...bare } = plan;
  const builds = await buildsOfTarget(target);
  return builds === undefined ? bare : withBuilds(bare, builds);
}

/** Shows the progress of one build in the terminal. */
export const buildObserverOf = (source: string, progress: Progress, signal: AbortSignal): BuildObserver => ({
  signal,
  onNote: (text) => progress.print([text]),
  onProgress: (text) => progress.show(`etcd@${source}: ${text}`),
});

/** Ctrl-C ends the compiler and removes its files, and then the command. */
async function buildAll(names: readonly string[]): Promise<readonly Build[]> {
  const sources = names.map(etcdSourceOf);
  const [progress, stop] = [new Progress(), new AbortController()];
  const interrupt = (): void => stop.abort();
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  try {
    const builds: Build[] = [];
    for (const source of sources) {
      const { hash } = await buildEtcd(source, buildObserverOf(source.name, progress, stop.signal));
      builds.push({ source: source.name, version: source.version, hash });
    }
    return builds;
  } finally {
    progress.clear();
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    if (stop.signal.aborted) process.exit(exitCodes.interrupted);
  }
}
