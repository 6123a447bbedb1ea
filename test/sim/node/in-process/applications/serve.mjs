// Lets the test call a device, in place of its user.
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

/** Answers a call of `edits` only after `save`. */
export function serve({ reads, edits, save }) {
  async function answer({ name, args }) {
    if (name in reads) return reads[name](...args);
    edits[name](...args);
    await save();
  }
  createServer((request, response) =>
    json(request).then(answer).then(
      (value) => response.end(JSON.stringify({ value })),
      (error) => response.writeHead(500).end(String(error)),
    ),
  ).listen(Number(process.env.PORT), process.env.HOST);
}
