/*
 * Reads a folder whose services a compose file names, and applies the defaults of their images.
 */

import { readdirSync, readFileSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { assert } from "../../../../core/index.ts";
import { withAbortSignal } from "../../../../reports/host/abort-signal.ts";
import { exitCodes, UsageError } from "../../../../reports/host/exit-code.ts";
import { isReadable } from "../../../../reports/host/paths.ts";
import { printNote } from "../../../../reports/host/print.ts";
import { composeFileName, composeNameIn, savedComposeName } from "../../../../reports/load/folder-target.ts";
import { type FindCertificates, type NamedServices, readFolderWith } from "../../../../reports/load/test-folder.ts";
import type { Variables } from "../../../../scenarios/history/tested.ts";
import { kindOf, type TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { sharedPlacesOf, sharedTreesOf } from "../../../../scenarios/targets/folder/shared-trees.ts";
import type { Untested } from "../../../../scenarios/verdict/untested.ts";
import { openImage } from "../../../linux/images/image.ts";
import { prepareImages } from "../../../linux/images/prepare.ts";
import { entryScriptsOf, templateOf } from "./commands.ts";
import { ContainerFiles } from "./container-files.ts";
import { projectOf } from "./keys.ts";
import { type ComposeMachine, hostNamesOf, machinesIn, orderOf } from "./machines.ts";
import { type ComposeContext, mountsOf } from "./mounts.ts";
import { ownPlatform } from "./platform.ts";
import { publishedPortsOf } from "./ports.ts";
import { processOf } from "./process.ts";
import { withProjectCommands } from "./project-commands.ts";
import { type ComposeTarget, resolveCompose, saveLineOf } from "./resolution.ts";
import { sharedMountsOf } from "./sharing.ts";
import { projectNameOf, readMounted, savedPathsOf } from "./sources.ts";
import { checkShell, checkTyped, givenValuesOf, settingsAmong } from "./variables.ts";

/** @param text the target as it was typed @throws UsageError, BuildError */
export async function readComposeFolder(
  text: string,
  target: ComposeTarget,
  findCertificates?: FindCertificates,
): Promise<TestFolder> {
  const { json, file, isSaved } = resolveCompose(target);
  const [folder, given] = [realpathSync(target.path), givenValuesOf(target, isSaved)];
  const [ignored, asked] = [new Map<string, Set<string>>(), new Set<string>()];
  const onIgnored = (key: string, reason: string) =>
    ignored.set(reason, (ignored.get(reason) ?? new Set<string>()).add(key));
  const variableOf = (name: string): string | undefined => {
    asked.add(name);
    return given[name] ?? process.env[name];
  };
  const notes = new Set<string>();
  const onNote = (note: string): void => {
    if (!notes.has(note)) printNote(note);
    notes.add(note);
  };
  let parts: Omit<NamedServices, "given">;
  try {
    const project = { name: projectNameOf(folder), ...projectOf(json, onIgnored) };
    const pathOf = isSaved
      ? savedPathsOf(project, folder, saveLineOf(target))
      : (source: string) => resolve(folder, source);
    parts = await servicesOf({ project, pathOf, variableOf, onIgnored, onNote }, target, given);
    if (target.project) parts = withProjectCommands(parts, target.project, onNote);
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${file}: ${error.message}`) : error;
  }
  const written = textOf(folder, (name) => composeFileName.test(name) || (!isSaved && name === target.compose.name));
  const isRead = (name: string): boolean =>
    asked.has(name) ||
    target.project !== undefined ||
    [...parts.scripts, textOf(folder, isScriptName)].some((it) => it.includes(name));
  checkTyped(target, { isSaved, written, isRead });
  if (isSaved) checkShell({ json, file, isSaved }, written, onNote);
  const unread = composeNameIn(folder) ?? savedComposeName;
  if (isSaved && unread !== savedComposeName)
    onNote(`the services come from ${file}; after a change of ${unread} or of its variables, save it again`);
  const ofKeys = [...ignored].map(
    ([reason, keys]): Untested => ({ kind: "key", name: [...keys].sort().join(", "), reason, isLasting: true }),
  );
  const untested = [...ofKeys.sort((a, b) => (a.name < b.name ? -1 : 1)), ...parts.untested];
  return readFolderWith(
    text,
    { ...parts, untested, given: settingsAmong(target.project ? target.typed : given, target, written) },
    findCertificates,
  );
}

const isScriptName = (name: string): boolean => kindOf(name) !== undefined || name.startsWith("helper_");

const textOf = (folder: string, isWanted: (name: string) => boolean): string =>
  readdirSync(folder)
    .filter(isWanted)
    .map((name) => join(folder, name))
    .filter(isReadable)
    .map((file) => readFileSync(file, "latin1"))
    .join("\n");

async function servicesOf(
  context: ComposeContext,
  { path, project }: ComposeTarget,
  { template, sharedVolumes, localhost }: Variables,
): Promise<Omit<NamedServices, "given">> {
  if (sharedVolumes !== undefined && sharedVolumes !== "copies")
    throw new UsageError(`sharedVolumes=${sharedVolumes} is not known; write sharedVolumes=copies, or leave it out`);
  if (localhost === "shared")
    throw new UsageError("localhost=shared is only for a Procfile; remove it, and publish a port with the key ports");
  const machines = machinesIn(context.project);
  const opened = await openContainers(machines, context, path);
  const sources = [
    ...new Set(
      opened.flatMap(({ container }) => container.mounts.flatMap((it) => (it.type === "bind" ? it.realPath : []))),
    ),
  ];
  const mounted = new Map(sources.map((source) => [source, readMounted(source, realpathSync(path))]));
  const commands = templateOf(project ? [] : opened, template);
  const contents = opened.flatMap((each) => {
    const { words, variables, mounts, healthCheck } = each.container;
    const texts = [
      words,
      Object.values(variables),
      healthCheck?.words ?? [],
      mounts.flatMap((it) => (it.type === "text" ? it.text : [])),
    ];
    return [Buffer.from(texts.flat().join("\n")), ...entryScriptsOf(each)];
  });
  const ownCommands = textOf(path, isScriptName);
  const ports = publishedPortsOf(machines, context.onIgnored);
  const searched = [
    ...contents,
    ...commands.scripts,
    ownCommands,
    ...[...mounted.values()].flatMap((it) => it.contents),
  ];
  const sharing = opened.map(({ machine, name, container }) => {
    const names = hostNamesOf(machine, machines, context.project, (word) => searched.some((it) => it.includes(word)));
    const published = ports.get(name);
    return {
      name,
      line: "",
      ...orderOf(machine, machines),
      container: { ...container, ...names, ...(published && { published }) },
    };
  });
  const services: typeof sharing = sharing.map(({ container, ...service }) => ({
    ...service,
    container: sharedVolumes ? { ...container, mounts: container.mounts.map(({ source, ...it }) => it) } : container,
  }));
  for (const place of sharedVolumes ? sharedPlacesOf({ services: sharing }) : [])
    context.onIgnored(
      `volumes (${place.slice(place.indexOf(":") + 1)})`,
      "with sharedVolumes=copies, each service sees only its own writes",
    );
  for (const { name, after = [] } of services) {
    const unchecked = services.find(
      (it) => !it.container.healthCheck && after.some((wait) => wait.name === it.name && wait.until === "healthy"),
    );
    if (unchecked !== undefined)
      throw new UsageError(
        `${name} waits until ${unchecked.name} is healthy, but that service has no health check; add one, or use service_started`,
      );
  }
  // The name of an image without the key `image` follows that of the folder.
  const identity = services.map(({ container: { image, mounts, ...container }, ...service }) => [
    service,
    container,
    image.digest,
    mounts.map(({ source, ...it }) => (it.type === "bind" ? { ...it, realPath: mounted.get(it.realPath)?.hash } : it)),
  ]);
  const trees = sharedTreesOf({ services }).map(({ uses }) => uses.map((it) => [it.service, it.mount.path, it.part]));
  return { ...commands, services, identity: [identity, commands.places, ...trees], contents, sources };
}

async function openContainers(machines: readonly ComposeMachine[], context: ComposeContext, folder: string) {
  // A wrong mount gets its message before any image is unpacked.
  for (const machine of machines) mountsOf(machine, context, () => []);
  const wanted = machines.map(({ key, service }) => ({
    service: key,
    name: service.image ?? `${context.project.name}-${key}`,
    isBuilt: service.build !== undefined,
  }));
  const onNote = (note: string): void => printNote(`image: ${note}`);
  // Ctrl-C first removes the unfinished image, and frees the cache for the next command.
  const digests = await withAbortSignal((signal) =>
    prepareImages({ platform: ownPlatform, folder, wanted, signal, onNote }).finally(
      () => signal.aborted && process.exit(exitCodes.interrupted),
    ),
  );
  const images = new Map(
    wanted.map(({ service, name }) => {
      const digest = digests.get(name);
      assert(digest !== undefined, "each wanted image is prepared", name);
      return [service, { ...openImage(digest), image: { name, digest } }];
    }),
  );
  const all = sharedMountsOf(machines, {
    mountsOf: (machine) => mountsOf(machine, context, (key) => Object.keys(images.get(key)?.config.Volumes ?? {})),
    imageWithFiles({ key }, path) {
      const opened = images.get(key);
      return opened && new ContainerFiles(opened.root, []).namesIn(path).length > 0 ? opened.image.digest : undefined;
    },
  });
  return machines.map((machine) => {
    const [opened, mounts] = [images.get(machine.key), all.get(machine.name)];
    assert(opened !== undefined && mounts !== undefined, "each machine has an image and mounts", machine.name);
    const files = new ContainerFiles(opened.root, mounts);
    const container = { image: opened.image, mounts, ...processOf(machine, opened.config, files, context) };
    return { machine, name: machine.name, files, container };
  });
}
