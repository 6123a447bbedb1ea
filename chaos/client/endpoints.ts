/*
 * Reads endpoints in the forms that etcd's client accepts.
 */

/**
 * Splits a list of endpoints. etcdctl reads it as CSV, so items may have double quotes, as in the output of
 * `member list -w fields`. Empty items are ignored: a template that writes the list in a loop leaves a comma.
 */
export const endpointsOf = (list: string): string[] =>
  list
    .split(",")
    .map((item) => item.trim().replace(/^"([^"]*)"$/, "$1"))
    .filter((item) => item !== "");

/** Go accepts brackets around any host. Node and gRPC accept them only around an IPv6 address. */
export const withoutNeedlessBrackets = (endpoint: string): string => endpoint.replace(/\[([\w.-]*)\]/, "$1");

/**
 * Returns `host:port`. A URL's user and path have no meaning, and a missing host is this machine.
 *
 * @returns undefined if the text is not an endpoint on a TCP port
 */
export function addressOfEndpoint(endpoint: string): string | undefined {
  const address = /^https?:\/\/(?:[^/]*@)?([^/?#]*)/i.exec(endpoint)?.[1] ?? endpoint.replace(/\/$/, "");
  const [, host, port] = /^(\[[\w:.%-]+\]|[^\s:/"'[\]]*):(\d{1,5})$/.exec(withoutNeedlessBrackets(address)) ?? [];
  if (host === undefined) return undefined;
  // In a URL, the percent sign before the zone of an IPv6 address is escaped.
  return `${host.replace("%25", "%") || "127.0.0.1"}:${Number(port)}`;
}
