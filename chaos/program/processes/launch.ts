/*
 * Prepares one process of `faultline run`: its proxy, its arguments and its environment.
 */
import { join } from "node:path";
import type { Transport } from "../../../scenarios/program/transport.ts";
import { fillArguments } from "../../cluster/placeholders.ts";
import { openProxy } from "../proxy/proxy.ts";
import { withServices } from "../proxy/services.ts";
import { Instance, type InstanceOptions } from "./instance.ts";

interface LaunchOptions extends Omit<InstanceOptions, "env" | "outputFile" | "onClose"> {
  /** Counted from 1; 0 for the command of --then. */
  readonly instance: number;
  readonly transport: Transport;
  readonly members: readonly string[];
  /** The directory that all processes of one seed share. */
  readonly directory: string;
}

/** Returns a process that does not run yet. */
export async function launch({
  instance,
  transport,
  members,
  directory,
  ...options
}: LaunchOptions): Promise<Instance> {
  const proxy = await openProxy(withServices(transport), members);
  // Each instance lists another member first, because many clients use only the first endpoint.
  const first = Math.max(0, instance - 1) % members.length;
  const urls = [...proxy.urls.slice(first), ...proxy.urls.slice(0, first)];
  const [endpoint = ""] = urls;
  const { hostname: host, port } = new URL(endpoint);
  const endpoints = urls.join(",");
  const values = new Map(Object.entries({ endpoints, endpoint, host, port, instance: `${instance}`, dir: directory }));
  const words = fillArguments(options.words, (name) => values.get(name));
  const outputFile = join(directory, instance === 0 ? "then.out" : `instance-${instance}.out`);
  // etcdctl refuses to start if it gets both the variable and the flag.
  const hasFlag = /etcdctl\b.*\s--endpoints\b/s.test(words.join(" "));
  const env = {
    // Python would otherwise keep its output until it ends, and lose it in a kill.
    PYTHONUNBUFFERED: "1",
    ...process.env,
    ...withoutProxyFor(host, process.env),
    ETCD_ENDPOINTS: endpoints,
    ETCDCTL_ENDPOINTS: hasFlag ? undefined : endpoints,
    FAULTLINE_INSTANCE: `${instance}`,
    FAULTLINE_DIR: directory,
  };
  return new Instance({ ...options, words, env, outputFile, onClose: proxy.close });
}

/** Keeps clients from sending their calls to a company's HTTP proxy. They differ in the variable that they prefer. */
function withoutProxyFor(host: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const withHost = (list = env["no_proxy"] || env["NO_PROXY"] || ""): string =>
    list === "*" ? list : [list, host].filter((item) => item !== "").join(",");
  const names = ["no_proxy", "NO_PROXY", ...(env["no_grpc_proxy"] === undefined ? [] : ["no_grpc_proxy"])];
  return Object.fromEntries(names.map((name) => [name, withHost(env[name] || undefined)]));
}
