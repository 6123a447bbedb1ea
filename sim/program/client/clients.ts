/*
 * The clients of one run. A call passes through these layers:
 *
 *     grpc-js ─▶ channel ─▶ lock and election services ─▶ recording ─▶ client's network ─▶ member
 */
import type { Random } from "../../../core/index.ts";
import type { ProgramCluster } from "../../../scenarios/program/program-cluster.ts";
import { endOfProgram, operatorCaller } from "../../../scenarios/program/program-failure.ts";
import { recording } from "../../../scenarios/program/recording.ts";
import type { OpenCall, Transport } from "../../../scenarios/program/transport.ts";
import { MisuseError } from "../errors.ts";
import { type ClientOptions, clientOptionsOf } from "./channel.ts";
import { ClientNetwork } from "../../../scenarios/program/client-network.ts";

interface ClientsOptions {
  readonly cluster: ProgramCluster;
  readonly random: Random;
  /** Adds the services that a member builds from other calls. */
  readonly withServices: (transport: Transport) => Transport;
}

const silentCall: OpenCall = { send: () => {}, halfClose: () => {}, cancel: () => {} };

export class Clients {
  /** By name, in the order of `connect`. */
  readonly networks = new Map<string, ClientNetwork>();
  readonly #options: ClientsOptions;
  readonly #calls = new Set<OpenCall>();
  /** "ending": the program has ended, but its background work may still make calls. They are never answered. */
  #state: "running" | "ending" | "ended" = "running";

  constructor(options: ClientsOptions) {
    this.#options = options;
  }

  /** Calls with the same name return clients on one machine, which faults affect together. */
  connect(name = `client ${this.networks.size + 1}`): ClientOptions {
    this.#assertNotEnded(name);
    const { cluster, withServices } = this.#options;
    const network = this.networks.get(name) ?? new ClientNetwork(cluster.connect("program"));
    this.networks.set(name, network);
    const served = withServices(this.#recorded(network.open, name));
    const transport = (): Transport => {
      this.#assertNotEnded(name);
      return served;
    };
    return clientOptionsOf({
      number: [...this.networks.keys()].indexOf(name) + 1,
      members: cluster.members,
      transport,
    });
  }

  connectOperator(): Transport {
    return this.#recorded(this.#options.cluster.connect("operator"), operatorCaller);
  }

  /** Ends all calls without telling the program. */
  abandon(): void {
    this.#state = "ending";
    for (const call of this.#calls) call.cancel(endOfProgram);
    this.#calls.clear();
    for (const network of this.networks.values()) network.heal();
  }

  close(): void {
    this.#state = "ended";
  }

  #assertNotEnded(name: string): void {
    if (this.#state !== "ended") return;
    throw new MisuseError(
      `"${name}" belongs to a simulation that has ended; create each client inside the program, which runs once for each seed, and await its work there`,
    );
  }

  /** Records the calls, and keeps the open ones for `abandon`. */
  #recorded(transport: Transport, caller: string): Transport {
    const recorded = recording(transport, { ...this.#options, caller });
    return (head, listener) => {
      if (this.#state !== "running") return silentCall;
      const call = recorded(head, {
        message: listener.message,
        end: (status) => {
          if (this.#calls.delete(call)) listener.end(status);
        },
      });
      this.#calls.add(call);
      const current = (): OpenCall => (this.#calls.has(call) ? call : silentCall);
      return {
        send: (bytes) => current().send(bytes),
        halfClose: () => current().halfClose(),
        cancel: (reason) => {
          if (this.#calls.delete(call)) call.cancel(reason);
        },
      };
    };
  }
}
