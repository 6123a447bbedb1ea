import { Redis } from "ioredis";
import { otherHost, otherPort, serve } from "./serve.mts";

// A write that is sent again could overwrite a later one.
const once = { enableOfflineQueue: false, autoResendUnfulfilledCommands: false };
const redis = new Redis({ host: otherHost, port: +otherPort, ...once, retryStrategy: () => 100, socketTimeout: 1_000 });
redis.on("error", (error) => console.log(error.message));
serve((key, value) => (value === undefined ? redis.get(key) : redis.set(key, value)));
