/*
 * Disables authentication after a program has enabled it, because the final reads of a drill have no user. The
 * password of root comes from the program's own requests to this temporary cluster, and stays in memory.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { refusals } from "../../core/index.ts";
import { unaryCalls } from "../../core/wire/calls.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import type { EtcdClient } from "../client/client.ts";

const attemptsMax = 40;
const timeoutMs = 5_000;
const retryMs = 500;

export class RootAccess {
  /** All that the program tried to set: the outcome of a change can be unknown. */
  readonly #passwords = new Set<string>();

  observing(transport: Transport): Transport {
    return (head, listener) => {
      const call = transport(head, listener);
      const method = [unaryCalls.userAdd, unaryCalls.userChangePassword].find(({ path }) => path === head.path);
      if (method === undefined) return call;
      const send = (bytes: Uint8Array): void => {
        const request = method.decodeRequest(bytes);
        if ("password" in request && request.name === "root") this.#passwords.add(request.password);
        call.send(bytes);
      };
      return { ...call, send };
    };
  }

  /** If all attempts fail, the final reads report the refusal. */
  async disableAuthentication(clients: readonly EtcdClient[]): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax && this.#passwords.size > 0; attempt++) {
      const client = clients[attempt % clients.length];
      for (const password of this.#passwords) if (client !== undefined && (await disable(client, password))) return;
      await sleep(retryMs);
    }
  }
}

async function disable(client: EtcdClient, password: string): Promise<boolean> {
  const login = await client.call({ type: "authenticate", name: "root", password }, { timeoutMs }).result;
  if (login.type === "status") return login.text === refusals.authNotEnabled.text;
  if (login.type !== "reply" || login.reply.answer.type !== "authenticate") return false;
  const { token } = login.reply.answer;
  return (await client.call({ type: "authDisable" }, { timeoutMs, token }).result).type === "reply";
}
