/*
 * Names today's flags for those of etcd 0.4 to 3.3 that a member refuses.
 */

const urlOf = (address: string): string => (address.includes("://") ? address : `http://${address}`);

const replacements: { readonly [old: string]: (value: string) => string } = {
  "ca-file": (file) => `--trusted-ca-file=${file} --client-cert-auth`,
  "peer-ca-file": (file) => `--peer-trusted-ca-file=${file} --peer-client-cert-auth`,
  addr: (address) => `--advertise-client-urls=${urlOf(address)}`,
  "bind-addr": (address) => `--listen-client-urls=${urlOf(address)}`,
  "peer-addr": (address) => `--initial-advertise-peer-urls=${urlOf(address)}`,
  "peer-bind-addr": (address) => `--listen-peer-urls=${urlOf(address)}`,
  peers: (list) => `--initial-cluster=${list.split(",").map((each, position) => `NAME${position + 1}=${urlOf(each)}`)}`,
  "peers-file": () => "--initial-cluster=NAME=URL,…",
  "peer-heartbeat-interval": (ms) => `--heartbeat-interval=${ms}`,
  "peer-election-timeout": (ms) => `--election-timeout=${ms}`,
  config: (file) => `--config-file=${file}`,
  v: () => "--log-level=debug",
  vv: () => "--log-level=debug",
};

/** @returns undefined for a name that was never a flag */
export const todaysFlags = (old: string, value = "VALUE"): string | undefined =>
  Object.hasOwn(replacements, old) ? replacements[old]?.(value) : undefined;
