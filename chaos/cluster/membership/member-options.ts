/*
 * The options of `startMember`, and their conversion into the flags of a member. The configuration is that of etcd's
 * configuration file, as an object or as YAML. Environment variables are not read: they belong to the whole program.
 */
import { configOf, type FileRead, readConfigFile } from "../../member/flags/config-file.ts";
import { FlagError } from "../../member/flags/flag-error.ts";
import { interpretFlags, type MemberFlags } from "../../member/flags/flags.ts";
import type { Log } from "../../member/log/log.ts";
import { checkRange, OptionError, refuseUnknownOptions } from "../cluster-error.ts";
import type { Credentials } from "../credentials.ts";

export interface MemberOptions {
  readonly name?: string;
  /** Default: `data-dir` of the configuration, or else a temporary directory that is deleted with the member. */
  readonly dataDir?: string;
  /** The keys of etcd's configuration file, as an object or as YAML text. */
  readonly config?: string | { readonly [key: string]: unknown };
  readonly configFile?: string;
  /** Client URLs of a running cluster. */
  readonly join?: string | readonly string[];
  /** With `join`: stays a learner. */
  readonly learner?: boolean;
  /** What the cluster requires of the calls that join and leave. */
  readonly credentials?: Credentials;
  /** Default: no output, unless the configuration has `log-outputs` or `log-level`. */
  readonly log?: Log;
  /** Time limit of the start and of `leave`. Default 60,000. */
  readonly timeoutMs?: number;
  /** Aborts the start. */
  readonly signal?: AbortSignal;
}

const optionNames = "name dataDir config configFile join learner credentials log timeoutMs signal".split(" ");

/** @throws OptionError */
export function flagsOf(options: MemberOptions): { readonly flags: MemberFlags; readonly warnings: readonly string[] } {
  refuseUnknownOptions("startMember", options, optionNames);
  refuseUnknownOptions("credentials", options.credentials ?? {}, ["caFile", "certFile", "keyFile", "user"]);
  checkRange("timeoutMs", options.timeoutMs, [1, 2 ** 31 - 1]);
  if (options.join?.length === 0 || (options.learner === true && options.join === undefined)) {
    throw new OptionError("join has no URL; give the client URL of a running member");
  }
  try {
    const { given, warnings } = readConfig(options);
    if (options.name !== undefined) given.set("name", options.name);
    if (options.dataDir !== undefined) given.set("data-dir", options.dataDir);
    const listenUrls = given.get("listen-client-urls");
    if (listenUrls !== undefined && !given.has("advertise-client-urls")) given.set("advertise-client-urls", listenUrls);
    const read = interpretFlags(given);
    return { flags: read.flags, warnings: [...warnings, ...read.warnings] };
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    throw new OptionError(error.result.kind === "refuse" ? error.result.error : error.result.stderr);
  }
}

function readConfig({ config, configFile }: MemberOptions): FileRead {
  if (config === undefined) {
    return configFile === undefined ? { given: new Map(), warnings: [], ignored: [] } : readConfigFile(configFile);
  }
  if (configFile !== undefined) throw new OptionError("config and configFile exclude each other; remove one");
  if (typeof config === "string" && /^\S+\.(ya?ml|json)$/.test(config)) {
    throw new OptionError(`config "${config}" is a path, not YAML text; use configFile`);
  }
  const read = configOf(typeof config === "string" ? config : JSON.stringify(config), "config");
  // A file may be shared with another release of etcd. In a program, an unknown key is a mistake that no log would show.
  const [ignored] = read.ignored;
  if (ignored === undefined) return read;
  throw new OptionError(
    `${ignored.place}: "${ignored.key}": ${ignored.why}; keys are the flags of faultline etcd --help`,
  );
}
