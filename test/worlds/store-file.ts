/*
 * The store file of a subject, for real drills.
 */
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import type { Store } from "../../scenarios/targets/store/store.ts";
import type { Answer, Call, Connection } from "./flawed-store.ts";
import { partsOfSubject } from "./store-facts.ts";
import type { StoreSubject } from "./subjects.ts";

/** @param server the bundle of store-server.ts */
export function storeOf(subject: StoreSubject, server: string): Store<string, Connection> {
  const { flaws = [] } = subject;
  return {
    ...partsOfSubject(subject),
    start: ({ host, ports, directory }) => [process.execPath, server, host, ports["client"] ?? 0, directory, ...flaws],
    connect: ({ host, ports }) => ({
      send: (it) => send(`http://${host}:${ports["client"]}`, it),
      pause: () => pause(50),
    }),
    isNotDone: ({ code }) => code === "ECONNREFUSED",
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
