/*
 * Puts the commands of a generated folder into the container of one service.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import type { NamedServices } from "../../../../reports/load/test-folder.ts";
import { didYouMean } from "../../../../scenarios/similar-names.ts";
import type { Mount } from "../../../../scenarios/targets/folder/container.ts";
import { kindOf, type Service } from "../../../../scenarios/targets/folder/folder.ts";
import { type FolderProject, projectCommandsPath } from "../../../../scenarios/targets/folder/project.ts";
import { openImage } from "../../../linux/images/image.ts";
import { ContainerFiles } from "./container-files.ts";

type Parts = Omit<NamedServices, "given">;

/** Of several replicas, the first one gets the commands. @throws UsageError */
export function withProjectCommands(
  parts: Parts,
  { container: wanted, replacesCommand, folder }: FolderProject,
  onNote: (note: string) => void,
): Parts {
  if (wanted === undefined) return parts;
  const { services } = parts;
  const host =
    services.find(({ name }) => name === wanted) ?? services.find((it) => it.container?.aliases.includes(wanted));
  if (host?.container === undefined) {
    const names = services.map(({ name }) => name);
    const remedy = `name one of ${names.join(", ")}; a saved compose.json has only the profiles that were active`;
    throw new UsageError(
      `the tests cannot run in ${wanted}, which is no active service; ${didYouMean(wanted, names, remedy)}`,
    );
  }
  const files = new ContainerFiles(openImage(host.container.image.digest).root, host.container.mounts);
  if (files.fileAt("/bin/sh") === undefined)
    throw new UsageError(
      `the tests cannot run in ${wanted}, whose image has no /bin/sh; choose another service, or none`,
    );
  const waiting = services.find(({ after }) => after?.some((it) => it.name === host.name && it.until !== "started"));
  if (replacesCommand && waiting !== undefined)
    throw new UsageError(
      `${waiting.name} waits for the command of ${wanted}, so the tests cannot replace it; write --in ${wanted}`,
    );
  if (replacesCommand && host.container.hasPorts)
    onNote(
      `${wanted} has a port, but --as ${wanted} replaces its server with the tests; if they call that server, write --in ${wanted}`,
    );
  const names = readdirSync(folder).filter(kindOf).sort();
  const pathOf = (name: string): string => `${projectCommandsPath}/${name}`;
  const mounts = names.map((name): Mount => {
    const text = readFileSync(join(folder, name), "utf8");
    return { type: "text", path: pathOf(name), isReadOnly: true, text, permissions: 0o755, uid: 0, gid: 0 };
  });
  const container = { ...host.container, mounts: [...host.container.mounts, ...mounts] };
  const { healthCheck: _unused, ...unchecked } = container;
  const changed: Service = replacesCommand
    ? { ...host, isTask: true, container: { ...unchecked, words: ["/bin/sh", "-c", ":"] } }
    : { ...host, container };
  return {
    ...parts,
    services: services.map((it) => (it === host ? changed : it)),
    places: Object.fromEntries(names.map((name) => [name, [{ service: host.name, path: pathOf(name) }]])),
    identity: [parts.identity, host.name, replacesCommand, mounts],
  };
}
