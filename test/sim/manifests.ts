/*
 * Reads from each manifest what its scheduler would do: the commands, their variables, and the files that it carries.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { root } from "../tidy/sources.ts";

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

const documentsOf = (file: string) =>
  parseAllDocuments(readFileSync(join(root, "sim/campaign/manifests", file), "utf8")).map((one) => one.toJS());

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

function github(): Manifest {
  const [{ env, jobs }] = documentsOf("github.yaml");
  const stepOf = (job: string, word: string) =>
    jobs[job].steps.find((step: Variables) => (step["run"] ?? step["uses"])?.includes(word));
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

function gitlab(): Manifest {
  const [{ variables, shard, merge }] = documentsOf("gitlab.yaml");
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

export const manifests: readonly Manifest[] = [kubernetes(), github(), gitlab()];
