/*
 * Parses and validates the URLs of members in flags.
 */
import { isIP } from "node:net";
import { refuse } from "./flag-error.ts";
import type { FlagName } from "./flag-table.ts";

export interface ListenAddress {
  readonly url: string;
  /** For a unix socket: the host name before its path, if any. */
  readonly host: string;
  /** For a unix socket: 0. */
  readonly port: number;
  /** File of a unix socket; undefined: TCP. */
  readonly path?: string | undefined;
  /** Scheme https or unixs. */
  readonly secure: boolean;
}

/** Returns the URL without its scheme: `127.0.0.1:2379`, or the file of a unix socket. */
export const addressOf = (url: string): string => url.replace(/^(https?:\/\/|unixs?:(\/\/)?)/, "");
export const isSecureUrl = (url: string): boolean => /^(https|unixs):/.test(url);
export const isUnixUrl = (url: string): boolean => /^unixs?:/.test(url);

/** Splits a comma-separated list. Ignores empty items: a template that writes the list in a loop leaves a comma. */
export const listOf = (text: string): string[] =>
  text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "");

/** Returns the origin of a web page as a browser sends it: in lower case, without a default port or a path. */
export const originOf = (page: string): string => (/^https?:/i.test(page) ? (URL.parse(page)?.origin ?? page) : page);

interface UrlParts {
  readonly url: string;
  readonly host: string;
  readonly port: string;
}

/** Checks etcd's rules for member URLs. Returns the error, if any. */
export function urlProblem(text: string): string | undefined {
  if (/^unixs?:\/?[^/]/.test(text)) return undefined;
  const match = /^([a-z]+):\/\/([^/?#]*)(.*)$/.exec(text);
  const scheme = match?.[1];
  if (match === null || scheme === undefined || !["http", "https", "unix", "unixs"].includes(scheme)) {
    return `URL scheme must be http, https, unix, or unixs: ${text}`;
  }
  if (isUnixUrl(text)) return addressOf(text) === "" ? `URL has no socket file: ${text}` : undefined;
  if (!/^(\[[\w:.%-]+\]|[^:[\]]*):\d{1,5}$/.test(match[2] ?? "")) {
    return `URL address does not have the form "host:port": ${text}`;
  }
  if (match[3] !== "") return `URL must not contain a path: ${text}`;
  return undefined;
}

/** The host has no brackets. Unlike `URL`, this accepts them around any host, as Go does. @throws FlagError */
export function urlParts(text: string): UrlParts {
  const problem = urlProblem(text);
  if (problem !== undefined) return refuse(problem);
  const address = addressOf(text);
  const colon = address.lastIndexOf(":");
  if (isUnixUrl(text)) return { url: text, host: address.replace(/[:/].*$/s, "") || "localhost", port: "0" };
  return { url: text, host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: address.slice(colon + 1) };
}

/** Returns each URL once. Refuses empty items, as etcd does. */
function urlList(text: string): UrlParts[] {
  if (text === "") refuse("no valid URLs given");
  return [...new Set(text.split(",").map((item) => item.trim()))].map(urlParts);
}

/** @throws FlagError */
export function listenAddresses(text: string): ListenAddress[] {
  return urlList(text).map(({ url, host, port }) => {
    const path = isUnixUrl(url) ? addressOf(url) : undefined;
    if (path === undefined && host !== "localhost" && host !== "" && isIP(host) === 0) {
      refuse(`expected IP in URL for binding (${url})`);
    }
    return { url, host, port: Number(port), path, secure: isSecureUrl(url) };
  });
}

/** @throws FlagError */
export function advertisedUrls(flag: FlagName, text: string): string[] {
  const form =
    flag === "advertise-client-urls"
      ? 'in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"'
      : '"host:port"';
  return urlList(text).map(({ url, host }) => {
    if (host === "") refuse(`--${flag} "${url}" must be ${form} (unexpected empty host (${url}))`);
    return url;
  });
}
