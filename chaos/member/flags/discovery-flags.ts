/*
 * Reads the flags for discovery: the members of a new cluster are found in DNS or in another etcd instead of
 * --initial-cluster. At most one source is allowed.
 */
import type { TransportFlags } from "../../client/transport-flags.ts";
import { durationMs } from "./durations.ts";
import { refuse } from "./flag-error.ts";
import { type Given, switchOf } from "./flag-sources.ts";
import { type FlagName, flagTable } from "./flag-table.ts";
import { listOf } from "./urls.ts";

export interface SrvDomain {
  readonly domain: string;
  /** Suffix of the service name; "": none. */
  readonly suffix: string;
}

/** Another etcd with the registry of a new cluster. */
export interface RegistryAddress {
  /** Name of the registry. It becomes the token of the new cluster. */
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly transport: TransportFlags;
  /** undefined: no authentication. */
  readonly user: { readonly name: string; readonly password: string } | undefined;
  readonly requestTimeoutMs: number;
  readonly keepaliveMs: number;
  readonly keepaliveTimeoutMs: number;
}

export interface MemberSources {
  readonly discoverySrv: SrvDomain | undefined;
  readonly discoveryRegistry: RegistryAddress | undefined;
}

/** @throws FlagError for several sources, or an incomplete one */
export function memberSourcesOf(given: Given): MemberSources {
  const text = (name: FlagName): string => given.get(name) ?? flagTable[name].standard;
  const endpoints = listOf(text("discovery-endpoints"));
  const token = text("discovery-token");
  const domain = text("discovery-srv");
  const sources = [given.get("initial-cluster") ?? "", domain, endpoints.join()].filter((source) => source !== "");
  if (sources.length > 1) {
    refuse(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
    );
  }
  if ((token === "") !== (endpoints.length === 0)) {
    refuse("both --discovery-token and --discovery-endpoints must be set");
  }
  if (endpoints.length > 0 && text("initial-cluster-state") === "existing") {
    refuse("discovery URL should not be set when joining existing initial cluster");
  }
  return {
    discoverySrv: domain === "" ? undefined : { domain, suffix: text("discovery-srv-name") },
    discoveryRegistry: endpoints.length === 0 ? undefined : registryAddressOf(text, token, endpoints),
  };
}

function registryAddressOf(
  text: (name: FlagName) => string,
  token: string,
  endpoints: readonly string[],
): RegistryAddress {
  const file = (name: FlagName): string | undefined => text(name) || undefined;
  const time = (name: FlagName): number => Math.round(durationMs(text(name)) ?? 0);
  const user = text("discovery-user");
  const colon = user.indexOf(":");
  const password = text("discovery-password");
  if (user !== "" && colon < 0 && password === "") {
    refuse('password is missing: give --discovery-password, or --discovery-user "name:password"');
  }
  return {
    token,
    endpoints,
    transport: {
      cacert: file("discovery-cacert"),
      cert: file("discovery-cert"),
      key: file("discovery-key"),
      insecureTransport: switchOf(text("discovery-insecure-transport")) === true,
      insecureSkipTlsVerify: switchOf(text("discovery-insecure-skip-tls-verify")) === true,
    },
    user:
      user === ""
        ? undefined
        : password === ""
          ? { name: user.slice(0, colon), password: user.slice(colon + 1) }
          : { name: user, password },
    requestTimeoutMs: time("discovery-dial-timeout") + time("discovery-request-timeout"),
    keepaliveMs: time("discovery-keepalive-time"),
    keepaliveTimeoutMs: time("discovery-keepalive-timeout"),
  };
}
