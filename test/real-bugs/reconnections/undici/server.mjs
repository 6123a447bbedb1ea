// Streams the file of a key to its readers.
import { createReadStream, existsSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { fileOf, save } from "../files.mjs";

async function answer(request, response) {
  const key = decodeURIComponent(request.url.slice(1));
  if (request.method === "POST") {
    save(key, await buffer(request));
    response.end();
  } else if (existsSync(fileOf(key))) await pipeline(createReadStream(fileOf(key)), response);
  else response.writeHead(404).end();
}

const server = createServer((request, response) => answer(request, response).catch(() => response.destroy()));
server.listen(Number(process.env.PORT), process.env.HOST);
