/*
 * Provides the builds of etcd that `--target` or a plan names.
 */

import { isAbsolute } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { nativeMemberTarget } from "../../../scenarios/history/tested.ts";
import { buildNativeCommand } from "../../go/compile/build-command.ts";
import { buildEtcd, buildNativeEtcd } from "../../go/compile/build-etcd.ts";
import { type ObserverOf, whileCompiling } from "../../go/compile/compiling.ts";
import { type EtcdSource, etcdSourceOf } from "../../go/compile/sources/etcd-source.ts";
import type { Build } from "../../world/target.ts";
import type { GuestKind } from "../store/store-guests.ts";

/** With `--guest native`, the target "faultline" is the whole member, as in a drill. */
export const targetWithGuest = (target = "faultline", kind?: GuestKind): string =>
  target === "faultline" && kind === "native" ? nativeMemberTarget : target;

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

/** Compiles each source for this machine, and returns the paths. @throws BuildError */
export async function buildNativeEtcds(
  sources: readonly EtcdSource[],
  observerOf: ObserverOf,
): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const source of sources) paths.push((await buildNativeEtcd(source, observerOf(`etcd@${source.name}`))).path);
  return paths;
}

/** The same for the releases and checkouts of `--target`. @throws UsageError */
export function nativeEtcdsOf(target: string): Promise<readonly string[]> {
  const sources = etcdSourcesOf(target).map(etcdSourceOf);
  return whileCompiling((observerOf) => buildNativeEtcds(sources, observerOf));
}

/** Compiles one program of etcd for this machine, for a command whose members never change their release. @throws UsageError */
export function nativeProgramOf(target: string, name: "etcd" | "etcdctl" | "etcdutl"): Promise<string> {
  const [source, other] = etcdSourcesOf(target).map(etcdSourceOf);
  if (source === undefined || other !== undefined)
    throw new UsageError(`--target ${target}: on real processes, only faultline drill changes releases; give one`);
  const written = isAbsolute(source.name) ? `./${name}` : `go.etcd.io/etcd/${name}/v3@v${source.version}`;
  return whileCompiling(async (observerOf) => {
    const observer = observerOf(`${name}@${source.name}`);
    const built =
      name === "etcd"
        ? buildNativeEtcd(source, observer)
        : buildNativeCommand({ name, written, base: source.name }, observer);
    return (await built).path;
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
