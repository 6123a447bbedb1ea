/*
 * The arguments and the environment of one process of `faultline run`.
 */
import { spawnSync } from "node:child_process";
import { fillArguments, placeholdersIn } from "../../../cluster/process/placeholders.ts";
import type { InstanceOptions } from "./instance.ts";
import type { Job } from "./job.ts";

/** What a command is told. */
export interface Surroundings extends Pick<Job, "certificates" | "user"> {
  /** Counted from 1; 0 for a helper that belongs to no instance. */
  readonly instance: number;
  /** The URLs of its proxy, in the order of the members. */
  readonly urls: readonly string[];
  /** The directory that all processes of one run share. */
  readonly directory: string;
  /** By name, the free ports of all instances. */
  readonly ports: ReadonlyMap<string, readonly number[]>;
}

/** A value that a command gets as a placeholder, as a variable, or as both. */
type Given = readonly [placeholder: string | undefined, variable: string | undefined, value: string];

export function commandIn(
  written: readonly string[],
  surroundings: Surroundings,
): Pick<InstanceOptions, "words" | "env"> {
  const given = givenIn(surroundings);
  const words = fillArguments(written, (name) => given.find(([placeholder]) => placeholder === name)?.[2]);
  // etcdctl refuses to start if it gets both a variable and its flag.
  const hasFlagOf = (variable: string): boolean =>
    variable.startsWith("ETCDCTL_") &&
    new RegExp(`etcdctl\\b.*\\s--${variable.slice("ETCDCTL_".length).toLowerCase()}\\b`, "s").test(words.join(" "));
  const variables = given.flatMap(([, variable, value]) =>
    variable === undefined ? [] : [[variable, hasFlagOf(variable) ? undefined : value] as const],
  );
  const env = {
    // Python would otherwise keep its output until it ends, and lose it in a kill.
    PYTHONUNBUFFERED: "1",
    ...withoutOtherCluster(process.env),
    ...withoutProxyFor(new URL(surroundings.urls[0] ?? "").hostname, process.env),
    ...Object.fromEntries(variables),
  };
  return { words, env };
}

/**
 * Returns a sentence about the first placeholder for a port or a certificate that would get no value. Other words in
 * braces may belong to the command.
 */
export function unfilledPlaceholder({ words, helpers, portNames, certificates }: Job): string | undefined {
  const { ready, ...others } = helpers;
  const commands = [["the command", words], ["--ready", ready], ...Object.entries(others).map(withDashes)] as const;
  for (const [place, text = []] of commands) {
    for (const name of [text].flat().flatMap(placeholdersIn)) {
      const [, port, plural] = /^([a-z]+)-port(s?)$/.exec(name) ?? [];
      const problem = `{${name}} in ${place} gets no value`;
      if (name === "cacert" && certificates === undefined) return `${problem}; give --tls`;
      if (port !== undefined && !portNames.includes(port)) return `${problem}; add ${port} to --free-ports`;
      if (plural === "" && place !== "the command" && place !== "--ready")
        return `${problem}, because it belongs to one instance; {${name}s} lists the ports of all`;
    }
  }
  return undefined;
}

const withDashes = <Value>([flag, value]: readonly [string, Value]) => [`--${flag}`, value] as const;

function givenIn({ instance, urls, directory, ports, certificates, user }: Surroundings): readonly Given[] {
  // Each instance lists another member first, because many clients use only the first endpoint.
  const first = Math.max(0, instance - 1) % urls.length;
  const endpoints = [...urls.slice(first), ...urls.slice(0, first)].join(",");
  const endpoint = urls[first] ?? "";
  const { hostname, port } = new URL(endpoint);
  const given: Given[] = [
    ["endpoints", "ETCD_ENDPOINTS", endpoints],
    [undefined, "ETCDCTL_ENDPOINTS", endpoints],
    ["endpoint", undefined, endpoint],
    ["host", undefined, hostname],
    ["port", undefined, port],
    ["instance", "FAULTLINE_INSTANCE", `${instance}`],
    ["dir", "FAULTLINE_DIR", directory],
  ];
  for (const [name, all] of ports) {
    const variable = `FAULTLINE_${name.toUpperCase()}_PORT`;
    given.push([`${name}-ports`, `${variable}S`, all.join(",")]);
    if (instance > 0) given.push([`${name}-port`, variable, `${all[instance - 1]}`]);
  }
  if (certificates !== undefined) {
    const { caFile, certFile, keyFile } = certificates;
    given.push(
      ["cacert", "ETCDCTL_CACERT", caFile],
      ["cert", "ETCDCTL_CERT", certFile],
      ["key", "ETCDCTL_KEY", keyFile],
    );
  }
  if (user !== undefined) given.push([undefined, "ETCDCTL_USER", `${user.name}:${user.password}`]);
  return given;
}

/** By the value of the variable, the flags that Go takes from it or from the file of `go env -w`. */
const goFlags = new Map<string | undefined, string | undefined>();

/** `go test` would answer a later seed from its cache, also inside a script. Go's other commands ignore -count. */
export function withoutTestCache(): NodeJS.ProcessEnv {
  const given = process.env["GOFLAGS"];
  if (!goFlags.has(given)) {
    const env = { ...process.env, GOTOOLCHAIN: "local" };
    const { status, stdout } = spawnSync("go", ["env", "GOFLAGS"], { encoding: "utf8", env });
    goFlags.set(given, status === 0 ? stdout.trim() : given);
  }
  // The last flag counts, so the user's own -count stays.
  return { GOFLAGS: `-count=1 ${goFlags.get(given) ?? ""}`.trim() };
}

/** An operator's shell may point etcdctl to another cluster. A user without a password would make it wait for input. */
function withoutOtherCluster(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const hasPassword = env["ETCDCTL_PASSWORD"] !== undefined || env["ETCDCTL_USER"]?.includes(":") === true;
  const isOfOtherCluster = (name: string): boolean =>
    /^ETCDCTL_(?:CACERT|CERT|KEY|DISCOVERY_SRV|INSECURE_TRANSPORT)$/.test(name) ||
    (name === "ETCDCTL_USER" && !hasPassword);
  return Object.fromEntries(Object.entries(env).filter(([name]) => !isOfOtherCluster(name)));
}

/** Keeps clients from sending their calls to a company's HTTP proxy. They differ in the variable that they prefer. */
function withoutProxyFor(host: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const withHost = (list = env["no_proxy"] || env["NO_PROXY"] || ""): string =>
    list === "*" ? list : [list, host].filter((item) => item !== "").join(",");
  const names = ["no_proxy", "NO_PROXY", ...(env["no_grpc_proxy"] === undefined ? [] : ["no_grpc_proxy"])];
  return Object.fromEntries(names.map((name) => [name, withHost(env[name] || undefined)]));
}
