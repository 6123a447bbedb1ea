/*
 * Keeps Faultline's own calls working after authentication was enabled: the operator logs in as root, and authentication
 * is disabled before the final reads. The password comes from the requests to this temporary cluster, and stays in memory.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { refusals } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { type OpenCall, silentCall, type Transport } from "../../../scenarios/targets/client/calls/transport.ts";
import { answerTo, type EtcdClient } from "../../client/client.ts";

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

  /** Logs in for each unary call, because a token does not outlast a restart of its member. */
  asRoot(transport: Transport, clients: readonly EtcdClient[]): Transport {
    return (head, listener) => {
      const client = clients[head.member];
      if (this.#passwords.size === 0 || client === undefined) return transport(head, listener);
      let call: OpenCall | undefined;
      const sendAsRoot = async (bytes: Uint8Array): Promise<void> => {
        let token: string | undefined;
        for (const password of this.#passwords) token ??= (await logIn(client, password)).token;
        call ??= transport({ ...head, token }, listener);
        call.send(bytes);
      };
      const cancel = (reason: string): void => {
        call?.cancel(reason);
        call = silentCall;
      };
      return { send: (bytes) => void sendAsRoot(bytes), halfClose: () => {}, cancel };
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

async function logIn(client: EtcdClient, password: string) {
  const request = { type: "authenticate", name: "root", password } as const;
  const login = await client.call(request, { timeoutMs }).result;
  return { token: answerTo(request, login)?.token, refusal: login.type === "status" ? login.text : undefined };
}

async function disable(client: EtcdClient, password: string): Promise<boolean> {
  const { token, refusal } = await logIn(client, password);
  if (token === undefined) return refusal === refusals.authNotEnabled.text;
  return (await client.call({ type: "authDisable" }, { timeoutMs, token }).result).type === "reply";
}
