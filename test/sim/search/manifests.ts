/*
 * Reads from each manifest what its scheduler would do: the commands, their variables, and the files that it carries.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, parseAllDocuments } from "yaml";
import { root } from "../../tidy/sources.ts";

type Variables = { readonly [name: string]: string };

export interface Manifest {
  readonly name: string;
  readonly shards: number;
  readonly variables: Variables;
  /** @param index from 0 */
  readonly variablesOfShard: (index: number) => Variables;
  readonly shardCommand: string;
  readonly mergeCommand: string;
  /** Paths in the working directories of the jobs. Undefined: all jobs share one volume. */
  readonly carried?: { readonly [Step in "upload" | "download" | "save" | "restore"]: string };
}

export interface GoManifest extends Manifest {
  readonly compileCommand: string;
  /** The folder that the compiling job passes on, and its place in a shard. */
  readonly builds: { readonly upload: string; readonly download: string };
}

export interface FolderManifest extends Manifest {
  /** Only for a compose file: the script that saves its images, and the paths that reach the shards. */
  readonly images?: { readonly command: string; readonly paths: readonly string[] };
}

const textOf = (file: string): string => readFileSync(join(root, "sim/campaign/manifests", file), "utf8");
const documentsOf = (file: string) => parseAllDocuments(textOf(file)).map((one) => one.toJS());
const stepIn = ({ steps }: ReturnType<typeof documentsOf>[number], word: string) =>
  steps.find((step: Variables) => (step["run"] ?? step["uses"])?.includes(word));

function kubernetes(): Manifest {
  const [settings, , { spec }] = documentsOf("kubernetes-shards.yaml");
  const [merge] = documentsOf("kubernetes-merge.yaml");
  const [{ command, env }] = spec.template.spec.containers;
  return {
    name: "Kubernetes",
    shards: spec.completions,
    variables: settings.data,
    variablesOfShard: (index) => ({ [env[0].name]: env[0].value, JOB_COMPLETION_INDEX: String(index) }),
    shardCommand: command.at(-1),
    mergeCommand: merge.spec.template.spec.containers[0].command.at(-1),
  };
}

function github(file: string): Manifest {
  const [{ env, jobs }] = documentsOf(file);
  const stepOf = (job: string, word: string) => stepIn(jobs[job], word);
  const shards = Object.values<unknown[]>(jobs.shard.strategy.matrix).reduce((count, { length }) => count * length, 1);
  return {
    name: "GitHub",
    shards,
    variables: env,
    variablesOfShard: (index) =>
      JSON.parse(
        JSON.stringify(jobs.shard.env)
          .replace(/\$\{\{ strategy\.job-index }}/, String(index))
          .replace(/\$\{\{ strategy\.job-total }}/, String(shards)),
      ),
    shardCommand: stepOf("shard", "faultline").run,
    mergeCommand: stepOf("merge", "faultline").run,
    carried: {
      upload: stepOf("shard", "upload-artifact").with.path,
      download: stepOf("merge", "download-artifact").with.path,
      save: stepOf("merge", "cache/save").with.path,
      restore: stepOf("shard", "cache/restore").with.path,
    },
  };
}

function gitlab(file: string): Manifest {
  const [{ variables, shard, merge }] = documentsOf(file);
  const [artifact] = shard.artifacts.paths;
  return {
    name: "GitLab",
    shards: shard.parallel,
    variables,
    variablesOfShard: (index) => ({ CI_NODE_INDEX: String(index + 1), CI_NODE_TOTAL: String(shard.parallel) }),
    shardCommand: shard.script.join("\n"),
    mergeCommand: merge.script.join("\n"),
    carried: { upload: artifact, download: artifact, save: merge.cache.paths[0], restore: shard.cache.paths[0] },
  };
}

function goOnKubernetes(): GoManifest {
  const [manifest, text] = [kubernetes(), textOf("go-server/kubernetes.Dockerfile")];
  const found = (pattern: RegExp): string => pattern.exec(text)?.[1] ?? "";
  const upload = found(/FAULTLINE_CACHE=(\w\S+)/);
  const variables = {
    SCENARIOS: found(/SCENARIOS: (.+)/).replace("/src/", "./"),
    SEEDS: found(/SEEDS: (.+)/),
    TARGET: found(/TARGET=(.+)/),
    FAULTLINE_CACHE: upload,
  };
  return {
    ...manifest,
    variables: { ...manifest.variables, ...variables },
    compileCommand: found(/^RUN (.*faultline.*)/m),
    builds: { upload, download: found(/FAULTLINE_CACHE=\/src\/(\S+)/) },
  };
}

/** Schedulers fill in the number of their run. */
const withFirstSeed = ({ variables }: Manifest): Variables => ({
  ...variables,
  FIRST_SEED: variables["FIRST_SEED"]?.replace(/\$\{.*}/, "7") ?? "",
});

function goOnGithub(file: string): GoManifest {
  const [manifest, [{ jobs }]] = [github(file), documentsOf(file)];
  return {
    ...manifest,
    variables: withFirstSeed(manifest),
    compileCommand: stepIn(jobs.compile, "faultline").run,
    builds: {
      upload: stepIn(jobs.compile, "upload-artifact").with.path,
      download: stepIn(jobs.shard, "download-artifact").with.path,
    },
  };
}

function goOnGitlab(file: string): GoManifest {
  const [manifest, [{ compile }]] = [gitlab(file), documentsOf(file)];
  const [artifact] = compile.artifacts.paths;
  return {
    ...manifest,
    variables: withFirstSeed(manifest),
    compileCommand: compile.script.at(-1),
    builds: { upload: artifact, download: artifact },
  };
}

function folderOnKubernetes(): FolderManifest {
  const manifest = kubernetes();
  const lines = textOf("folder/kubernetes.Dockerfile").match(/(?<=^# {3}).+/gm) ?? [];
  return { ...manifest, variables: { ...manifest.variables, ...parse(lines.join("\n").replace("/src/", "./")) } };
}

function folderOn(read: (file: string) => Manifest, file: string): FolderManifest {
  const [manifest, [{ jobs, images }]] = [read(file), documentsOf(file)];
  const saving = jobs?.images
    ? { command: stepIn(jobs.images, "docker").run, paths: [stepIn(jobs.images, "upload-artifact").with.path] }
    : images && { command: images.script.join("\n"), paths: images.artifacts.paths };
  return { ...manifest, name: file, variables: withFirstSeed(manifest), ...(saving && { images: saving }) };
}

export const folderManifests: readonly FolderManifest[] = [
  folderOnKubernetes(),
  ...["folder", "compose"].flatMap((kind) => [
    folderOn(github, `${kind}/github.yaml`),
    folderOn(gitlab, `${kind}/gitlab.yaml`),
  ]),
];
export const manifests: readonly Manifest[] = [kubernetes(), github("github.yaml"), gitlab("gitlab.yaml")];
export const goManifests: readonly GoManifest[] = [
  goOnKubernetes(),
  goOnGithub("go-server/github.yaml"),
  goOnGitlab("go-server/gitlab.yaml"),
];
