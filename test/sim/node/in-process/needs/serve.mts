// What the nodes of store.mjs share. Only a compiled form runs, because no release of Node strips an enum.
import fs from "node:fs";
import { createServer, type Socket } from "node:net";

export const [mode = "", directory = "", host = "", port = "", otherHost = "", otherPort = ""] = process.argv.slice(2);

export enum Mode {
  unsynced = "unsynced",
}

/** Without a value, it reads. */
export type Answer = (key: string, value?: string) => unknown;

/** Each connection has one call. */
export const calling = (answer: Answer) => (socket: Socket) => {
  let text = "";
  socket.on("error", () => socket.destroy()).setEncoding("utf8").on("data", (bytes) => (text += bytes));
  socket.on("end", async () => {
    try {
      const [key, value] = JSON.parse(text);
      const result = await answer(key, value);
      socket.end(JSON.stringify(value === undefined ? (result ?? null) : null));
    } catch {
      socket.destroy();
    }
  });
};

export const serve = (answer: Answer) => createServer({ allowHalfOpen: true }, calling(answer)).listen(+port, host);

export const inFiles: Answer = (key, value) => {
  const path = `${directory}/key-${encodeURIComponent(key)}`;
  if (value === undefined) return fs.existsSync(path) ? fs.readFileSync(path, "utf8") : null;
  fs.writeFileSync(`${directory}/draft`, value, { flush: true });
  fs.renameSync(`${directory}/draft`, path);
  if (mode === Mode.unsynced) return null;
  const folder = fs.openSync(directory, "r");
  fs.fsyncSync(folder);
  return fs.closeSync(folder);
};
