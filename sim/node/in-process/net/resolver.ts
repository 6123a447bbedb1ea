/*
 * The queries of node:dns for one process. Its name server knows the addresses of the simulated machines, and nothing
 * else. Node's own `Resolver` would read the configuration of the real computer.
 */

import dns from "node:dns";
import { isIP } from "node:net";
import { check } from "../../sandbox/dry-run.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";
import { requireCallback } from "../loop/timers.ts";
import { hostsOf } from "./names.ts";

type Answer = (error: Error | null, records?: unknown[]) => void;
/** The records, or the code of an error. */
type Result = unknown[] | string;

interface Question {
  readonly syscall: string;
  readonly hostname: string;
  answerIn(hosts: ReturnType<typeof hostsOf>): Result;
}

/** The state of one `Resolver`, or of the functions of the module. */
interface Channel {
  servers: readonly string[];
  /** How often `cancel` was called. */
  cancels: number;
}

const newChannel = (): Channel => ({ servers: ["127.0.0.53"], cancels: 0 });
const ttlSeconds = 60;
/** Both modules of a process share this setting. Each name has one address, so it changes no answer. */
const orders = new WeakMap<ScriptProcess, string>();

/** The types of records that this release of Node can ask for, by the names of their functions. */
const types = new Map(
  Object.keys(dns)
    .filter((name) => /^resolve./.test(name))
    .map((name) => [name, name.replace("resolve", "").replace("4", "A").replace("6", "Aaaa")]),
);

function questionOf(type: string, hostname: unknown, options?: { readonly ttl?: boolean }): Question {
  if (typeof hostname !== "string") throw check(dns.resolve4, [hostname]);
  const answerIn: Question["answerIn"] = (hosts) => {
    const [address] = hosts.find(([, name]) => name === hostname.toLowerCase().replace(/\.$/, "")) ?? [];
    if (address === undefined) return dns.NOTFOUND;
    if (type === "Any") return [{ address, ttl: ttlSeconds, type: "A" }];
    return type === "A" ? [options?.ttl ? { address, ttl: ttlSeconds } : address] : dns.NODATA;
  };
  return { syscall: `query${type}`, hostname, answerIn };
}

/** By the names of their functions. Each gets the arguments without the callback. */
const questions: Record<string, (...given: never[]) => Question> = {
  ...Object.fromEntries(Array.from(types, ([name, type]) => [name, questionOf.bind(undefined, type)])),
  resolve(hostname: unknown, wanted: unknown = "A") {
    const type = [...types.values()].find((it) => it.toUpperCase() === wanted);
    if (type !== undefined) return questionOf(type, hostname);
    // Without a name, Node throws its error for the type.
    throw check(dns.resolve, [undefined, wanted]);
  },
  reverse(hostname: string) {
    const syscall = "getHostByAddr";
    if (typeof hostname !== "string") check(dns.reverse, [hostname]);
    if (isIP(hostname) === 0) throw errorOf({ syscall, hostname }, "EINVAL");
    return { syscall, hostname, answerIn: (hosts) => hosts.find(([ip]) => ip === hostname)?.slice(1) ?? dns.NOTFOUND };
  },
};

const errorOf = ({ syscall, hostname }: Omit<Question, "answerIn">, code: string): Error =>
  Object.assign(new Error(`${syscall} ${code} ${hostname}`), { errno: undefined, code, syscall, hostname });

function ask(owner: ScriptProcess, channel: Channel, question: Question, given: Answer): void {
  const hosts = hostsOf(owner);
  // That server would give other answers.
  const own = channel.servers.find((server) => hosts.some(([ip]) => ip === server.replace(/:\d+$/, "")));
  if (own !== undefined) owner.refuse(`asks a name server of its own (${own})`);
  const done = owner.bound(given);
  const { cancels } = channel;
  owner.post(phases.poll, () => {
    const result = channel.cancels === cancels ? question.answerIn(hosts) : dns.CANCELLED;
    if (typeof result === "string") done(errorOf(question, result));
    else done(null, result);
  });
}

/** @param query does the work of each function that asks a question */
function moduleOf(
  owner: ScriptProcess,
  query: (channel: Channel, questionOf: (...given: never[]) => Question, given: unknown[]) => unknown,
) {
  const channels = new WeakMap<object, Channel>();
  const shared = newChannel();
  const channelOf = (resolver: unknown): Channel => channels.get(Object(resolver)) ?? shared;
  const queries = Object.entries(questions).map(([name, make]) => [
    name,
    function (this: unknown, ...given: unknown[]): unknown {
      return query(channelOf(this), make, given);
    },
  ]);
  const functions = {
    ...Object.fromEntries(queries),
    getServers(): string[] {
      return [...channelOf(this).servers];
    },
    setServers(servers: readonly string[]): void {
      check(() => new dns.Resolver().setServers(servers), []);
      channelOf(this).servers = [...servers];
    },
  };
  class Resolver {
    constructor(options?: dns.ResolverOptions) {
      check(() => new dns.Resolver(options), []);
      channels.set(this, newChannel());
    }

    cancel(): void {
      channelOf(this).cancels += 1;
    }

    /** Each machine has one address. */
    setLocalAddress(...given: unknown[]): void {
      check(() => Reflect.apply(dns.Resolver.prototype.setLocalAddress, new dns.Resolver(), given), []);
    }
  }
  Object.assign(Resolver.prototype, functions);
  const getDefaultResultOrder = (): string => orders.get(owner) ?? "verbatim";
  const setDefaultResultOrder = (given: string): void => {
    if (!["verbatim", "ipv4first", "ipv6first"].includes(given)) check(dns.setDefaultResultOrder, [given]);
    orders.set(owner, given);
  };
  return { ...functions, Resolver, getDefaultResultOrder, setDefaultResultOrder };
}

/** The parts of node:dns other than `lookup`. */
export const dnsOf = (owner: ScriptProcess): object =>
  moduleOf(owner, (channel, make, given) => {
    const done = given.length > 1 ? given.pop() : undefined;
    const question: Question = Reflect.apply(make, undefined, given);
    requireCallback(done);
    ask(owner, channel, question, Object(done));
  });

/** The parts of node:dns/promises other than `lookup`. */
export const dnsPromisesOf = (owner: ScriptProcess): object =>
  moduleOf(owner, (channel, make, given) => {
    const question: Question = Reflect.apply(make, undefined, given);
    return new Promise((resolve, reject) =>
      ask(owner, channel, question, (error, records) => (error ? reject(error) : resolve(records))),
    );
  });
