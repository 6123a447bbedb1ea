/*
 * Addresses as Node writes them, and `dns.lookup` with the names of the simulated machines.
 */

import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { type AddressInfo, isIP, isIPv4 } from "node:net";
import { nextTick } from "node:process";
import { promisify } from "node:util";
import { type Address, anyIp, ipText, loopback6 } from "../../../machine/net/addresses.ts";
import { families } from "../../../machine/net/guest-socket.ts";
import { check } from "../../sandbox/dry-run.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";
import { statusOf } from "../loop/system-errors.ts";

const [realLookup, realPromised] = [dns.lookup, dns.promises.lookup];

/** Undefined for an address of IPv6 that no simulated machine has. */
export function ipOfText(text: string): number | undefined {
  const plain = text.startsWith("::ffff:") ? text.slice("::ffff:".length) : text;
  if (isIPv4(plain)) return plain.split(".").reduce((ip, part) => ip * 256 + Number(part), 0);
  return text === "::" ? anyIp : text === "::1" ? loopback6 : undefined;
}

/** @param family that of the socket */
export function infoOf({ ip, port }: Address, family: number): AddressInfo {
  if (family === families.ipv4) return { address: ipText(ip), family: "IPv4", port };
  return { address: ip === anyIp ? "::" : ip === loopback6 ? "::1" : `::ffff:${ipText(ip)}`, family: "IPv6", port };
}

/** The address and the name of each machine that the process knows. */
export const hostsOf = (owner: ScriptProcess): readonly (readonly string[])[] =>
  owner.machine.network.hostsFile.split("\n").map((line) => line.split(" "));

type Options = LookupOptions | number | undefined;
type Answer = (error: Error | null, address?: string | LookupAddress[], family?: number) => void;

/** Returns `dns.lookup` for that process. `promisify` turns it into that of node:dns/promises. */
export function lookupOf(owner: ScriptProcess) {
  const lookup = (hostname: string, ...rest: [Answer] | [Options, Answer]): void => {
    checkLookup(hostname, rest);
    const options = rest.length === 1 ? undefined : rest[0];
    const done = owner.bound(rest.length === 1 ? rest[0] : rest[1]);
    const { all = false, family: wanted } = typeof options === "number" ? { family: options } : (options ?? {});
    const answer = (address: string, family: number): void =>
      all ? done(null, [{ address, family }]) : done(null, address, family);
    const family = isIP(hostname);
    if (family !== 0) return void nextTick(() => owner.guard(() => answer(hostname, family)));
    const [address] = hostsOf(owner).find(([, name]) => name === hostname.toLowerCase()) ?? [];
    const isFound = address !== undefined && wanted !== 6 && wanted !== "IPv6";
    owner.post(phases.poll, () => (isFound ? answer(address, 4) : done(notFound(hostname))));
  };
  const promised = (hostname: string, options?: Options): Promise<unknown> => {
    const { promise, resolve, reject } = Promise.withResolvers();
    const done: Answer = (error, address, family) =>
      error ? reject(error) : resolve(Array.isArray(address) ? address : { address, family });
    if (hostname) lookup(hostname, options, done);
    else return check(realPromised, [hostname, options]);
    return promise;
  };
  return Object.assign(lookup, { [promisify.custom]: promised });
}

/** For an address, Node's own function asks no server. */
function checkLookup(hostname: unknown, rest: readonly unknown[]): void {
  const isName = typeof hostname === "string" && /^[^\0]+$/.test(hostname);
  const silenced = rest.map((it) => (typeof it === "function" ? () => undefined : it));
  check(realLookup, [isName ? "127.0.0.1" : hostname, ...silenced]);
}

const notFound = (hostname: string): Error =>
  Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), {
    errno: statusOf("EAI_NONAME"),
    code: "ENOTFOUND",
    syscall: "getaddrinfo",
    hostname,
  });
