/*
 * How the processes of a container start and stop. The keys of a service override its image, by Docker's rules.
 */

import { constants } from "node:os";
import { posix } from "node:path";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import type { Container, ContainerUser, HealthCheck } from "../../../../scenarios/targets/folder/container.ts";
import type { openImage } from "../../../linux/images/image.ts";
import type { ContainerFiles } from "./container-files.ts";
import { noLimits } from "./keys.ts";
import type { ComposeMachine, HostNames } from "./machines.ts";
import type { ComposeContext } from "./mounts.ts";

type ImageConfig = ReturnType<typeof openImage>["config"];

const unitsMs: { readonly [unit: string]: number } = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5 };
const msOf = (duration: string): number =>
  Math.ceil(
    [...duration.matchAll(/([\d.]+)(\D+)/g)].reduce(
      (sum, [, count, unit = ""]) => sum + Number(count) * (unitsMs[unit] ?? 0),
      0,
    ),
  );

/** @throws UsageError */
export function processOf(
  machine: ComposeMachine,
  config: ImageConfig,
  files: ContainerFiles,
  { variableOf, onIgnored }: ComposeContext,
): Omit<Container, keyof HostNames | "image" | "mounts"> {
  const { key, service } = machine;
  const { entrypoint, command, environment = {}, ulimits = {} } = service;
  // Another entry point also drops the image's command.
  const rest = command?.length ? command : entrypoint?.length ? [] : (config.Cmd ?? []);
  const first = entrypoint ?? config.Entrypoint ?? [];
  const words = [...(first.join() === "" ? [] : first), ...rest];
  if (words.length === 0)
    throw new UsageError(`${key} has no command, and gets none from its image; add the key command`);
  const variables = new Map((config.Env ?? []).map((line) => [line.replace(/=.*/s, ""), line.replace(/^[^=]*=?/, "")]));
  for (const name of Object.keys(environment).sort()) {
    const value = environment[name] ?? variableOf(name);
    if (value === undefined) variables.delete(name);
    else variables.set(name, value);
  }
  const limits = Object.entries(ulimits).map(([name, it]) => [
    name,
    typeof it === "number" ? { soft: it, hard: it } : { soft: it.soft ?? 0, hard: it.hard ?? 0 },
  ]);
  for (const name of Object.keys(ulimits)) if (name !== "nofile") onIgnored(`ulimits.${name}`, noLimits);
  const healthCheck = healthCheckOf(machine, config);
  return {
    words,
    variables: Object.fromEntries(variables),
    directory: posix.resolve("/", service.working_dir ?? config.WorkingDir ?? ""),
    user: userOf(machine, service.user || config.User || "", files),
    hasInit: service.init === true,
    keepsInputOpen: service.stdin_open === true || service.tty === true,
    limits: Object.fromEntries(limits),
    isRootReadOnly: service.read_only === true,
    ...restartsOf(machine),
    ...(healthCheck && { healthCheck }),
    stop: {
      signal: signalOf(key, service.stop_signal || config.StopSignal || "TERM"),
      graceMs: msOf(service.stop_grace_period ?? "10s"),
    },
  };
}

/** `deploy.restart_policy` overrides `restart`. Docker counts only the restarts of `on-failure`. */
function restartsOf({ service }: ComposeMachine): Pick<Container, "restartsAlways" | "restartsNever" | "failuresMax"> {
  const policy = service.deploy?.restart_policy;
  const [when = "", count] = policy
    ? [policy.condition ?? "any", policy.max_attempts]
    : (service.restart?.split(":") ?? []);
  return {
    restartsAlways: ["always", "unless-stopped", "any"].includes(when),
    restartsNever: ["no", "none"].includes(when),
    ...(when === "on-failure" && { failuresMax: Number(count) || Number.MAX_SAFE_INTEGER }),
  };
}

/** A user gets the groups that list it, unless a group is given. A number needs no entry. */
function userOf({ key, service }: ComposeMachine, written: string, files: ContainerFiles): ContainerUser {
  const rowsOf = (path: string): string[][] =>
    `${files.fileAt(path)?.read() ?? ""}`
      .split("\n")
      .map((line) => line.trim().split(":"))
      .filter(([, , id = ""]) => /^\d+$/.test(id));
  const idOf = (name: string, path: string): number => {
    const id = /^\d+$/.test(name) ? name : rowsOf(path).find(([first]) => first === name)?.[2];
    if (id === undefined || Number(id) >= 2 ** 31)
      throw new UsageError(
        `${key} runs as ${name}, which ${path} of its image lacks; use a name from that file, or a number below 2147483648`,
      );
    return Number(id);
  };
  const [user, group] = written.split(":");
  const [uid, users] = [idOf(user || "0", "/etc/passwd"), rowsOf("/etc/passwd")];
  const [name, , , ownGroup] =
    users.find(([first]) => first === user) ?? users.find(([, , id]) => Number(id) === uid) ?? [];
  const gid = idOf(group || ownGroup || "0", "/etc/group");
  const listing =
    group || !name ? [] : rowsOf("/etc/group").filter(([, , , members]) => members?.split(",").includes(name));
  const added = (service.group_add ?? []).map((it) => idOf(it, "/etc/group"));
  return { uid, gid, groups: [...new Set([gid, ...listing.map(([, , id]) => Number(id)), ...added])] };
}

/** Each field that is absent or zero comes from the image, and then from Docker's defaults. */
function healthCheckOf(
  { key, service: { healthcheck: own = {}, command, entrypoint } }: ComposeMachine,
  config: ImageConfig,
): HealthCheck | undefined {
  const { Healthcheck: ofImage = {}, Shell: shell = ["/bin/sh", "-c"] } = config;
  const [form = "NONE", ...words] = own.test?.length ? own.test : (ofImage.Test ?? []);
  if (own.disable || form === "NONE") return undefined;
  if (!["CMD", "CMD-SHELL"].includes(form) || words.length === 0)
    throw new UsageError(`the health check of ${key} has no command; write CMD or CMD-SHELL, and then the command`);
  const timeOf = (duration = "", imageNs = 0): number => msOf(duration) || Math.ceil(imageNs / 1e6);
  return {
    words: form === "CMD" ? words : [...shell, ...words],
    intervalMs: timeOf(own.interval, ofImage.Interval) || 30_000,
    timeoutMs: timeOf(own.timeout, ofImage.Timeout) || 30_000,
    retries: own.retries || ofImage.Retries || 3,
    startPeriodMs: timeOf(own.start_period, ofImage.StartPeriod),
    startIntervalMs: timeOf(own.start_interval, ofImage.StartInterval) || 5_000,
    ...(!own.test?.length && Boolean(command?.length || entrypoint?.length) && { isInherited: true }),
  };
}

function signalOf(key: string, written: string): string {
  const wanted = written.toUpperCase().replace(/^(?:SIG)?/, "SIG");
  const [signal] =
    Object.entries(constants.signals).find(([name, number]) => name === wanted || `${number}` === written) ?? [];
  if (signal === undefined)
    throw new UsageError(
      `${key} has the stop signal ${written}, which the simulator cannot send; give it a stop_signal such as SIGTERM`,
    );
  return signal;
}
