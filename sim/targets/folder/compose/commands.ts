/*
 * Finds the test commands that lie in containers, in the folders of Antithesis' test templates.
 */

import { posix } from "node:path";
import { shellWord } from "../../../../core/text.ts";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import { isNoCommand, problemOfCommand } from "../../../../reports/load/test-folder.ts";
import type { Container } from "../../../../scenarios/targets/folder/container.ts";
import {
  type CommandPlace,
  kindOf,
  prefixRemedyOf,
  resemblesCommand,
} from "../../../../scenarios/targets/folder/folder.ts";
import type { Untested } from "../../../../scenarios/verdict/untested.ts";
import type { ContainerFiles } from "./container-files.ts";

/** A machine with its files. */
export interface OpenContainer {
  readonly name: string;
  readonly container: Pick<Container, "words" | "variables" | "directory">;
  readonly files: ContainerFiles;
}

/** The commands of one template. */
export interface Template {
  readonly places: { readonly [command: string]: readonly CommandPlace[] };
  /** The files of this computer that are mounted as commands of any template. */
  readonly mounted: readonly string[];
  readonly scripts: readonly string[];
  readonly untested: readonly Untested[];
}

const templatesPath = "/opt/antithesis/test/v1";
const scriptBytesMax = 2 ** 20;

const searchPathOf = ({ variables }: OpenContainer["container"]): string[] =>
  (variables["PATH"] ?? "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin").split(":");

/** The checks of one template need its own drivers, so templates never mix. @throws UsageError */
export function templateOf(containers: readonly OpenContainer[], wanted: string | undefined): Template {
  const all = containers.flatMap(entriesOf);
  const names = [...new Set(all.filter(({ name }) => resemblesCommand(name)).map(({ template }) => template))].sort();
  const chosen = wanted ?? names[0];
  if (wanted === undefined ? names.length > 1 : !names.includes(wanted))
    throw new UsageError(
      names.length === 0
        ? `no container has commands in ${templatesPath}/${wanted}; leave out the setting template`
        : `its containers have the test templates ${names.join(", ")}; choose one, as in --target FOLDER:template=${names[0]}`,
    );
  const places: Record<string, CommandPlace[]> = {};
  const scripts: string[] = [];
  const untested = names
    .filter((name) => name !== chosen)
    .map(
      (name): Untested => ({ kind: "test", name, reason: `it needs the setting template=${name}`, isLasting: true }),
    );
  const entries = all.filter(({ template }) => template === chosen);
  for (const { host, name, path, file } of entries) {
    const refusal = (problem: string) => new UsageError(`${path} in ${host.name} ${problem}`);
    const isExecutable = (other: string): boolean => ((host.files.fileAt(other)?.permissions ?? 0) & 0o111) !== 0;
    if (kindOf(name) === undefined) {
      if (!isExecutable(path)) continue;
      if (resemblesCommand(name)) throw refusal(`has no known prefix: ${prefixRemedyOf(name)}`);
      untested.push({ kind: "file", name: path, reason: "its name has no prefix of a command", isLasting: true });
      continue;
    }
    if (file === undefined) throw refusal("is no readable file; correct its link or its mount");
    if (!isExecutable(path))
      throw refusal(
        `is not executable: run chmod +rx ${file.source ? sourcesToChmod(entries) : "on it when you build the image"}`,
      );
    if (file.sizeBytes <= scriptBytesMax) {
      const text = file.read().toString("latin1");
      const problem = problemOfCommand(text, searchPathOf(host.container), isExecutable);
      if (problem !== undefined) throw refusal(problem);
      if (text.startsWith("#!")) scripts.push(text);
    }
    const other = all.find((it) => it.path === path);
    if (other?.file !== undefined && other.host !== host && !other.file.read().equals(file.read()))
      throw refusal(`differs from that in ${other.host.name}, and only one would run; give each its own name`);
    places[name] = [...(places[name] ?? []), { service: host.name, path }];
  }
  return { places, scripts, untested, mounted: all.flatMap(({ file }) => file?.source ?? []) };
}

/** All mounted commands that are not executable, as words for a shell. */
function sourcesToChmod(entries: ReturnType<typeof entriesOf>): string {
  const sources = entries.flatMap(({ name, file }) =>
    kindOf(name) !== undefined && file?.source && (file.permissions & 0o111) === 0 ? file.source : [],
  );
  return [...new Set(sources)].map(shellWord).join(" ");
}

function entriesOf(host: OpenContainer) {
  const { files } = host;
  return files.namesIn(templatesPath).flatMap((template) => {
    const folder = `${templatesPath}/${template}`;
    if (kindOf(template) !== undefined && files.fileAt(folder) !== undefined)
      throw new UsageError(`${folder} in ${host.name} belongs to no template; move it to ${templatesPath}/main`);
    const names = files.namesIn(folder);
    return names
      .filter((name) => !isNoCommand(name, names) && files.namesIn(`${folder}/${name}`).length === 0)
      .map((name) => ({ host, template, name, path: `${folder}/${name}`, file: files.fileAt(`${folder}/${name}`) }));
  });
}

/** The small files that the words of a container name, such as the script of its entry point. */
export function entryScriptsOf({ container, files }: OpenContainer): Buffer[] {
  const folders = [container.directory, ...searchPathOf(container)];
  return [...new Set(container.words.join(" ").match(/[\w./+-]+/g))].flatMap((word) => {
    const file = folders.map((folder) => files.fileAt(posix.resolve("/", folder, word))).find(Boolean);
    return file !== undefined && file.sizeBytes <= scriptBytesMax ? [file.read()] : [];
  });
}
