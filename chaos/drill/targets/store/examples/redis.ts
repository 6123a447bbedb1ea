/*
 * One Redis that syncs each write to its append-only file before it answers.
 */
import { setting, store } from "faultline";
import { Redis } from "ioredis";

export const appendfsync = setting("appendfsync", ["always", "everysec", "no"]);

/** Redis runs a script atomically. A missing key is `false` there. */
const compareAndSet = `
  if redis.call("get", KEYS[1]) ~= (ARGV[2] or false) then return 0 end
  redis.call("set", KEYS[1], ARGV[1])
  return 1`;

export default store({
  nodes: 1,
  ports: ["redis"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  version: ["redis-server", "--version"],
  install: "apt-get install redis-server",

  start: ({ host, ports, directory }) => [
    ...["redis-server", "--bind", host, "--port", ports.redis, "--protected-mode", "no", "--dir", directory],
    ...["--save", "", "--appendonly", "yes", "--appendfsync", appendfsync],
  ],

  async connect({ host, ports }) {
    // Without a retry strategy, the client never reconnects, and so never sends a command twice.
    const redis = new Redis({
      host,
      port: ports.redis,
      lazyConnect: true,
      retryStrategy: null,
      enableReadyCheck: false,
    });
    // The call or `connect` fails too.
    redis.on("error", () => undefined);
    await redis.connect();
    return redis;
  },
  close: (redis) => redis.disconnect(),

  read: (redis, key) => redis.get(key),
  write: (redis, key, value) => redis.set(key, value),
  compareAndSet: async (redis, key, expected, value) =>
    (await redis.eval(compareAndSet, 1, key, value, ...(expected === undefined ? [] : [expected]))) === 1,
  remove: (redis, key) => redis.del(key),
  isNotDone: ({ message }) => /^(?:LOADING|READONLY|MISCONF)\b/.test(message),
});
