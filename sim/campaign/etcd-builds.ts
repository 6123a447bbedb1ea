/*
 * Provides the builds of etcd that `--target` or a plan names.
 */

import { UsageError } from "../../reports/exit-code.ts";
import { buildEtcd, buildNativeEtcd } from "../guest/compile/build-etcd.ts";
import { etcdSourceOf } from "../guest/compile/etcd-source.ts";
import type { Build } from "../guest/world/target.ts";
import { whileCompiling } from "./compiling.ts";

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
  return sources.length === 0 ? undefined : buildEtcds(sources);
}

/** Compiles each release or checkout of the target for this machine, and returns the paths. @throws UsageError */
export function nativeEtcdsOf(target: string): Promise<readonly string[]> {
  const sources = etcdSourcesOf(target).map(etcdSourceOf);
  return whileCompiling(async (observerOf) => {
    const paths: string[] = [];
    for (const source of sources) paths.push((await buildNativeEtcd(source, observerOf(`etcd@${source.name}`))).path);
    return paths;
  });
}

export function buildEtcds(names: readonly string[]): Promise<readonly Build[]> {
  const sources = names.map(etcdSourceOf);
  return whileCompiling(async (observerOf) => {
    const builds: Build[] = [];
    for (const source of sources) {
      const { hash } = await buildEtcd(source, observerOf(`etcd@${source.name}`));
      builds.push({ source: source.name, version: source.version, hash });
    }
    return builds;
  });
}
