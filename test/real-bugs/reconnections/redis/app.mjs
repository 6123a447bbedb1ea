// Keeps its values in Redis. The client reconnects by itself.
import { serve } from "../http.mjs";

const { SERVER, RELEASE } = process.env;
const { createClient } = await import(`redis-${RELEASE}`);
const redis = createClient({ url: `redis://:example@${SERVER}` }).on("error", ({ message }) => console.log(message));
await redis.connect();

serve({ get: (key) => redis.get(key), set: (key, value) => redis.set(key, value) });
