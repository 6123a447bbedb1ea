// Answers AUTH, GET and SET as Redis does. With redis-server, all nodes would be native guests, whose runs cost more.
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { fileOf, save } from "../files.mjs";

const bulk = (bytes) => Buffer.concat([Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from("\r\n")]);

function answer(name, key, value) {
  if (name === "GET") return existsSync(fileOf(key)) ? bulk(readFileSync(fileOf(key))) : "$-1\r\n";
  if (name === "SET") save(key, value);
  return name === "SET" || name === "AUTH" ? "+OK\r\n" : "-ERR unknown command\r\n";
}

createServer((socket) => {
  let [lines, rest] = [[], ""];
  socket.setEncoding("utf8").on("error", () => socket.destroy());
  socket.on("data", (text) => {
    // No value has a line break. A command has one line for its length, and two for each word.
    lines = [...lines, ...(rest + text).split("\r\n")];
    rest = lines.pop();
    const sizeOfNext = () => 1 + 2 * Number(lines[0]?.slice(1));
    while (lines.length >= sizeOfNext()) {
      const [, , name, , key, , value] = lines.splice(0, sizeOfNext());
      socket.write(answer(name, key, value));
    }
  });
}).listen(Number(process.env.PORT), process.env.HOST);
