// Registers users. The bug: `save` returns no promise, so the API answers before Redis has the user.
const { createServer } = require("node:http");
const Redis = require("ioredis");

// A request fails soon while Redis is away, instead of waiting for it.
const redis = new Redis({ host: "redis", maxRetriesPerRequest: 1 });
redis.on("error", ({ message }) => console.log("no connection:", message));

function save(name) {
  redis.set(`user:${name}`, JSON.stringify({ name, plan: "free" }), (error) => {
    if (error) console.log("not saved:", error.message);
  });
}

async function register(name) {
  if (await redis.exists(`user:${name}`)) return 409;
  await save(name);
  return 201;
}

createServer(async (request, response) => {
  response.statusCode = await register(request.url.split("/")[2]).catch(() => 503);
  response.end();
}).listen(8000, "0.0.0.0");
