/*
 * The store file of a subject, for real drills.
 */
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import type { Store } from "../../scenarios/server/store/store.ts";
import { type Answer, type Call, type Connection, clientOf } from "./flawed-store.ts";
import { factsOfSubject } from "./store-facts.ts";
import type { StoreSubject } from "./subjects.ts";

/** @param server the bundle of store-server.ts */
export function storeOf(subject: StoreSubject, server: string): Store<string, Connection> {
  const { flaws = [] } = subject;
  const { has, ...facts } = factsOfSubject(subject);
  const call = clientOf(flaws);
  const read = async (client: Connection, key: string) => (await call(client, { key })) as string | null;
  const write = (client: Connection, key: string, value: string) => call(client, { key, value });
  const compareAndSet = async (client: Connection, key: string, expected = "", value = "") =>
    (await call(client, { key, expected, value })) === true;
  return {
    ...facts,
    start: ({ host, ports, directory }) => [process.execPath, server, host, ports["client"] ?? 0, directory, ...flaws],
    connect: ({ host, ports }) => ({
      send: (it) => send(`http://${host}:${ports["client"]}`, it),
      pause: () => pause(50),
    }),
    isNotDone: ({ code }) => code === "ECONNREFUSED",
    ...(has.includes("read") && { read }),
    ...(has.includes("write") && { write }),
    ...(has.includes("compareAndSet") && { compareAndSet }),
  };
}

const send = (url: string, call: Call): Promise<Answer> =>
  new Promise((resolve, reject) => {
    request(url, { method: "POST", agent: false }, (response) =>
      json(response).then(
        (body) => (response.statusCode === 200 ? resolve(body as Answer) : reject(new Error(String(body)))),
        reject,
      ),
    )
      .on("error", reject)
      .end(JSON.stringify(call));
  });
