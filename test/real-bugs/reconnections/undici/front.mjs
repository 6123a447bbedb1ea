// Reads and writes the files of the server. RetryAgent repeats the reads, and leaves a POST alone.
import { serve } from "../http.mjs";

const { SERVER, RELEASE } = process.env;
const { Agent, RetryAgent, request } = await import(`undici-${RELEASE}`);
const dispatcher = new RetryAgent(new Agent());

async function send(key, options) {
  const { statusCode, body } = await request(`http://${SERVER}/${encodeURIComponent(key)}`, { dispatcher, ...options });
  const text = await body.text();
  if (statusCode !== 200 && statusCode !== 404) throw new Error(`status ${statusCode}`);
  return statusCode === 200 ? text : undefined;
}

serve({ get: (key) => send(key), set: (key, body) => send(key, { method: "POST", body }) });
