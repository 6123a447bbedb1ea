/*
 * Classifies each key of the Compose specification, in the form in which `docker compose config` prints it. A key is
 * obeyed, or listed as without effect, or refused because ignoring it could change a verdict. The class of a listed or
 * refused key covers all keys below it.
 */

import { isIP, isIPv4 } from "node:net";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import {
  either,
  type Fields,
  isRecord,
  issueText,
  listOf,
  matching,
  name,
  oneOfTexts,
  type Shape,
  text,
  trueOrFalse,
  type ValidationIssue,
  type ValueOf,
  type ValuesOf,
  wholeNumber,
} from "../../../../scenarios/shape.ts";
import { didYouMean } from "../../../../scenarios/similar-names.ts";
import { ownPlatform } from "./platform.ts";

/** A resolved compose file. */
export type ComposeProject = ValueOf<ReturnType<typeof tableOf>>;
/** One of its services. */
export type ComposeService = NonNullable<ComposeProject["services"]>[string];

/** Takes a key that has no effect, or only a part of it. */
export type OnIgnored = (key: string, reason: string) => void;

/** Why the limits of a container have no effect. */
export const noLimits = "the simulator applies its own budgets, and no limits of containers";

const noIpv6 = refused("the simulated network has no IPv6", "use IPv4");
const noDevices = refused("a simulated machine has no devices of this computer");
const noEngine = refused("the simulator has no container engine");
const noHooks = refused("the simulator runs no hooks", "move the command into the entry point");
const unshared = refused(
  "each service has a machine of its own",
  "remove it, and let the services use each other's names",
);
const unresolved = refused("Compose has not resolved it", "save the output of docker compose config --format json");
const outside = refused("its content lies outside the compose file", "use a file or a folder in its place");

const texts = listOf(text);
const count = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });
const limit = wholeNumber({ min: -1, max: 2 ** 63 });
const id = matching(/^\d+$/, "a number");
const path = matching(/^\//, "an absolute path");
const duration = matching(/^(?:0|(?:\d+(?:\.\d+)?(?:[nuµm]?s|m|h))+)$/, "a duration such as 1m30s");
const mode = either({ yes: count, no: matching(/^[0-7]+$/, "an octal mode") }, Number.isInteger);
const address = matching({ test: isIPv4 }, "an IPv4 address");
const restart = matching(
  /^(?:no|none|any|always|unless-stopped|on-failure(?::\d+)?)$/,
  "no, always, unless-stopped or on-failure",
);
const port = wholeNumber({ min: 0, max: 65_535 });
const hostPorts = either({ yes: port, no: matching(/^\d+(?:-\d+)?$/, "a port or a range") }, Number.isInteger);
const hostAddress = matching({ test: (value) => isIP(value) !== 0 }, "an IP address");
const source: Shape<string> = (value, place) =>
  /^\/(?:$|(?:proc|sys|dev(?!\/shm\/.))(?:\/|$))|\.sock$/.test(String(value))
    ? refused(`a simulated machine cannot use the sockets, devices or kernel of this computer, such as ${value}`)(
        value,
        place,
      )
    : text(value, place);
const grants = listOf(keys({ target: text, uid: id, gid: id, mode }, { source: name }));
const sizeOfKernel =
  /somaxconn|backlog|mem(?:_max|_default)?$|disable_ipv6|_port_(?:start|range)|tw_reuse|syncookies|^(?:vm|fs)\.|^kernel\.(?:shm|sem|msg)/;

function tableOf(onIgnored: OnIgnored) {
  const listed =
    (reason: string): Shape =>
    (value, place) => {
      if (!isEmpty(value)) onIgnored(place.replace(/\[[^\]]*\]/g, "").replace(/^services\./, ""), reason);
      return undefined;
    };
  const ofEngine = listed("only a container engine needs that");
  const ofLimits = listed(noLimits);
  const ofRights = listed("each container has the default rights");
  const ofNetwork = listed("the simulator makes its own networks, without a route to the outside");
  const ofRestarts = listed("the simulator starts a failed service again at its own pace");
  const content = {
    name: text,
    file: name,
    environment: name,
    external: outside,
    template_driver: outside,
    labels: ofEngine,
  };
  const service = keys({
    ...all(name, "image", "container_name", "hostname", "domainname", "stop_signal"),
    ...all(texts, "command", "entrypoint", "expose", "group_add", "links", "profiles", "tmpfs", "volumes_from"),
    ...all(trueOrFalse, "init", "read_only", "stdin_open"),
    ...all(grants, "configs", "secrets"),
    user: text,
    working_dir: path,
    scale: count,
    stop_grace_period: duration,
    environment: named(optional(text)),
    extra_hosts: either({ yes: texts, no: named(text) }, Array.isArray),
    ulimits: named(either({ yes: keys({ soft: limit, hard: limit }), no: limit }, isRecord)),
    restart,
    platform: unless(
      { test: ownPlatform.runs },
      refused(
        `on this computer the simulator runs only ${ownPlatform.name}`,
        `remove the key, and use an image for ${ownPlatform.name}`,
      ),
    ),
    depends_on: named(
      keys(
        // Compose applies `restart` only to its own commands, and not after a crash.
        { required: trueOrFalse, restart: trueOrFalse },
        { condition: oneOfTexts(["service_started", "service_healthy", "service_completed_successfully"]) },
      ),
    ),
    healthcheck: keys({
      ...all(duration, "interval", "timeout", "start_period", "start_interval"),
      test: texts,
      retries: count,
      disable: trueOrFalse,
    }),
    networks: named(
      optional(
        keys({
          aliases: texts,
          ipv4_address: address,
          ipv6_address: noIpv6,
          ...all(refused("a machine has one interface with one address"), "interface_name", "link_local_ips"),
          ...all(ofNetwork, "mac_address", "driver_opts", "priority", "gw_priority"),
        }),
      ),
    ),
    volumes: listOf(
      keys(
        {
          source,
          read_only: trueOrFalse,
          consistency: ofEngine,
          image: outside,
          bind: keys({ create_host_path: trueOrFalse, ...all(ofEngine, "propagation", "recursive", "selinux") }),
          volume: keys({ nocopy: trueOrFalse, subpath: refused("a new volume has no subfolders"), labels: ofEngine }),
          tmpfs: keys({ mode, size: ofLimits }),
        },
        { type: oneOfTexts(["bind", "volume", "tmpfs"]), target: path },
      ),
    ),
    ports: listOf(
      keys(
        { ...all(text, "name", "mode", "protocol", "app_protocol"), published: hostPorts, host_ip: hostAddress },
        { target: port },
      ),
    ),
    deploy: keys({
      replicas: count,
      mode: unless(/^(?:replicated|global)$/, refused("the simulator runs no jobs of a swarm")),
      resources: keys({
        limits: ofLimits,
        reservations: keys({ ...all(ofLimits, "cpus", "memory"), ...all(noDevices, "devices", "generic_resources") }),
      }),
      restart_policy: keys({ condition: restart, max_attempts: count, ...all(ofRestarts, "delay", "window") }),
      ...all(ofEngine, "endpoint_mode", "labels", "placement", "rollback_config", "update_config"),
    }),

    build: listed("the simulator runs the image as it was last built and saved"),
    tty: listed("the input of the service stays open, but is no terminal"),
    ...all(ofEngine, "annotations", "attach", "develop", "isolation", "label_file", "labels", "logging"),
    ...all(ofEngine, "pull_policy", "pull_refresh_after", "cgroup", "cgroup_parent"),
    ...all(ofLimits, "cpu_count", "cpu_percent", "cpu_period", "cpu_quota", "cpu_rt_period", "cpu_rt_runtime"),
    ...all(ofLimits, "cpu_shares", "cpus", "cpuset", "blkio_config", "pids_limit", "shm_size", "storage_opt"),
    ...all(ofLimits, "mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit"),
    ...all(ofLimits, "oom_kill_disable", "oom_score_adj"),
    ...all(ofRights, "cap_add", "cap_drop", "privileged", "security_opt", "userns_mode"),
    ...all(ofNetwork, "dns_opt", "mac_address"),

    sysctls: named((value, place) =>
      (sizeOfKernel.test(place.replace(/.*\[|\]$/g, ""))
        ? ofLimits
        : refused("the simulated kernel has fixed settings"))(value, place),
    ),
    dns: unless(
      /^(?!(?:.*,)?(?:10|127|172|192)\.)/,
      refused("only the simulator resolves names", "use aliases"),
      ofNetwork,
    ),
    dns_search: unless(/^\.$/, refused("the simulator resolves only whole names", "use aliases")),
    network_mode: unless(/^(?:bridge|default)$/, unshared),
    ipc: unless(/^(?:private|shareable)$/, unshared),
    runtime: unless(/^(?:runc|crun)$/, noEngine, ofEngine),
    ...all(unshared, "pid", "uts"),
    ...all(noDevices, "devices", "device_cgroup_rules", "gpus"),
    ...all(noEngine, "credential_spec", "external_links", "models", "provider", "use_api_socket"),
    ...all(noHooks, "pre_start", "post_start", "pre_stop"),
    ...all(unresolved, "env_file", "extends"),
  });
  const subnet = keys({ subnet: unless(/^[^:]*$/, noIpv6), ...all(ofNetwork, "ip_range", "gateway", "aux_addresses") });
  const network = keys({
    name: text,
    internal: trueOrFalse,
    driver: unless(/^bridge$/, unless(/^(?:host|none|null)$/, ofNetwork, unshared)),
    ipam: keys({ config: listOf(subnet), driver: unless(/^default$/, ofNetwork), options: ofNetwork }),
    enable_ipv4: (value, place) => noIpv6(value !== true, place),
    enable_ipv6: noIpv6,
    ...all(ofNetwork, "driver_opts", "external"),
    ...all(ofEngine, "attachable", "labels"),
  });
  const volume = keys({
    name: text,
    driver: unless(/^local$/, outside),
    labels: ofEngine,
    driver_opts: refused("a volume is a part of the simulated disk", "use a plain volume, a bind mount or tmpfs"),
    external: listed("each run begins with a new volume, without the data of your engine"),
  });
  return keys({
    name: text,
    version: text,
    include: unresolved,
    models: noEngine,
    services: named<ValueOf<typeof service>>((value, place) =>
      isScaledToZero(value) ? undefined : service(value, place),
    ),
    networks: named(optional(network)),
    volumes: named(optional(volume)),
    secrets: named(keys({ ...content, ...all(outside, "driver", "driver_opts") })),
    configs: named(keys({ ...content, content: text })),
  });
}

/** Validates the output of Compose. @throws UsageError with the place of the key */
export function projectOf(json: unknown, onIgnored: OnIgnored): ComposeProject {
  const value = withoutBlanks(plain(json));
  const issue = tableOf(onIgnored)(value, "");
  if (issue === undefined) return value as ComposeProject;
  const advice =
    "\nTo keep this file as it is, let compose.override.yaml remove a key with !reset, or a service with profiles: [unused].";
  throw new UsageError(lineOf(issue) + (lineOf(issue).includes("not supported") ? advice : ""));
}

/** Compose doubles each dollar sign, so that its output is a compose file again. */
function plain(value: unknown): unknown {
  if (typeof value === "string") return value.split("$$").join("$");
  if (Array.isArray(value)) return value.map(plain);
  if (!isRecord(value)) return value ?? undefined;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [plain(key), plain(each)]));
}

/** An empty text is a value below these keys of a service, and as the content of a configuration. */
const keepsBlanks =
  /^\/(?:services\/[^/]+\/(?:environment|command|entrypoint|healthcheck\/test)|configs\/[^/]+\/content)$/;

/** An unset variable leaves an empty text, which means the default of its key. */
function withoutBlanks(value: unknown, place = ""): unknown {
  if (keepsBlanks.test(place)) return value;
  if (Array.isArray(value)) return value.filter((it) => it !== "").map((it) => withoutBlanks(it, place));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([key, it]) => it !== "" || keepsBlanks.test(`${place}/${key}`));
  return Object.fromEntries(entries.map(([key, it]) => [key, withoutBlanks(it, `${place}/${key}`)]));
}

/** One message has a line for each issue, so that the user can correct all at once. */
const joined = (first: ValidationIssue | undefined, next: ValidationIssue | undefined): ValidationIssue | undefined =>
  first && next ? { ...first, remedy: `${first.remedy}\n${lineOf(next)}` } : (first ?? next);

const lineOf = (issue: ValidationIssue): string =>
  issueText({ ...issue, place: issue.place.replace(/\[(\D[^\]]*)\]/g, ".$1") || "its content" });

const isScaledToZero = (service: unknown): boolean => (Object(service).scale ?? Object(service).deploy?.replicas) === 0;

const isEmpty = (value: unknown): boolean => !value || (typeof value === "object" && Object.keys(value).length === 0);

function refused(reason: string, remedy = "remove it"): Shape {
  return (value, place) =>
    isEmpty(value) ? undefined : { place, problem: `this is not supported, because ${reason}`, remedy };
}

/** A value that matches is obeyed, or has the class `usual`. */
function unless(pattern: Pick<RegExp, "test">, other: Shape, usual?: Shape): Shape {
  return (value, place) => (pattern.test(String(value)) ? usual : other)?.(value, place);
}

function optional<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value, place) => (value === undefined ? undefined : shape(value, place));
}

function all<Of extends Shape, Key extends string>(shape: Of, ...names: Key[]): Record<Key, Of> {
  return Object.fromEntries(names.map((key) => [key, shape])) as Record<Key, Of>;
}

/** An object whose names are the user's. */
function named<Value>(shape: Shape<Value>): Shape<{ readonly [name: string]: Value }> {
  return (value, place) =>
    isRecord(value)
      ? Object.entries(value)
          .map(([key, each]) => shape(each, `${place}[${key}]`))
          .reduce(joined, undefined)
      : unresolved(true, place);
}

/** An object with these keys, and with any extensions. */
function keys<Optional extends Fields, Needed extends Fields = Record<never, Shape>>(
  others: Optional,
  needed?: Needed,
): Shape<Partial<ValuesOf<Optional>> & ValuesOf<NoInfer<Needed>>> {
  const shapes = new Map([
    ...Object.entries(others).map(([key, it]) => [key, optional(it)] as const),
    ...Object.entries(needed ?? {}),
  ]);
  return (value, parent) => {
    if (!isRecord(value)) return unresolved(true, parent);
    return Object.keys({ ...needed, ...value })
      .filter((key) => !key.startsWith("x-"))
      .map((key) => {
        const [shape, place] = [shapes.get(key), parent ? `${parent}.${key}` : key];
        if (shape !== undefined) return shape(value[key], place);
        return {
          place,
          problem: "Faultline does not know this key",
          remedy: didYouMean(key, [...shapes.keys()], "remove it"),
        };
      })
      .reduce(joined, undefined);
  };
}
