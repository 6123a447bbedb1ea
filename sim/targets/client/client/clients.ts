/*
 * The clients of one run. A call passes through these layers:
 *
 *     grpc-js ─▶ channel ─▶ process ─▶ lock and election services ─▶ recording ─▶ client's network ─▶ member
 */
import type { Random } from "../../../../core/index.ts";
import type { Later } from "../../../../scenarios/later.ts";
import { ClientNetwork } from "../../../../scenarios/targets/client/calls/client-network.ts";
import { recording } from "../../../../scenarios/targets/client/calls/recording.ts";
import { type OpenCall, silentCall, type Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { MisuseError } from "../../../../scenarios/targets/client/misuse.ts";
import type { Moments } from "../../../../scenarios/targets/client/moments.ts";
import type { ProgramCluster } from "../../../../scenarios/targets/client/program-cluster.ts";
import { endOfProgram, operatorCaller } from "../../../../scenarios/targets/client/program-failure.ts";
import { currentIncarnation, outside } from "../process/incarnation.ts";
import { ownCalls } from "../process/owned-calls.ts";
import { type ClientOptions, clientOptionsOf } from "./channel.ts";

interface ClientsOptions {
  readonly cluster: ProgramCluster;
  readonly random: Random;
  readonly moments: Moments;
  readonly later: Later;
  /** Wraps the transport of each client, to note the lines of its calls. */
  readonly withPlaces?: ((recorded: Transport) => Transport) | undefined;
  /** Adds the services that a member builds from other calls. */
  readonly withServices: (transport: Transport) => Transport;
}

export class Clients {
  /** By name, in the order of `connect`. */
  readonly networks = new Map<string, ClientNetwork>();
  /** The clients of the set-up, except those of its processes. */
  readonly spared = new Set<string>();
  #isInSetup = true;
  readonly #options: ClientsOptions;
  readonly #calls = new Set<OpenCall>();
  /** "ending": the program has ended, but its background work may still make calls. They are never answered. */
  #state: "running" | "ending" | "ended" = "running";

  constructor(options: ClientsOptions) {
    this.#options = options;
  }

  /** Calls with the same name return clients on one machine, which faults affect together. */
  connect(givenName?: string): ClientOptions {
    const creator = currentIncarnation();
    const name = givenName ?? creator?.owner.name ?? `client ${this.networks.size + 1}`;
    this.assertNotEnded(name);
    const { cluster, withServices, withPlaces = (recorded) => recorded } = this.#options;
    const network = this.#networkOf(name);
    if (this.#isInSetup && creator === undefined) this.spared.add(name);
    else this.spared.delete(name);
    const served = ownCalls(withServices(withPlaces(this.#recorded(network.open, name))), name, creator);
    const transport = (): Transport => {
      this.assertNotEnded(name);
      return served;
    };
    return clientOptionsOf({
      number: [...this.networks.keys()].indexOf(name) + 1,
      members: cluster.members,
      transport,
    });
  }

  /** Connects a Go package, which needs no channel. */
  connectGuest(name: string): { readonly transport: Transport; readonly network: ClientNetwork } {
    const network = this.#networkOf(name);
    this.spared.delete(name);
    return { network, transport: this.#options.withServices(this.#recorded(network.open, name)) };
  }

  endSetup(): void {
    this.#isInSetup = false;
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

  /** @throws MisuseError after the run */
  assertNotEnded(name: string): void {
    if (this.#state !== "ended") return;
    throw new MisuseError(
      `"${name}" belongs to a simulation that has ended; create each client inside the program, which runs once for each seed, and await its work there`,
    );
  }

  #networkOf(name: string): ClientNetwork {
    const { cluster, moments, later } = this.#options;
    const network =
      this.networks.get(name) ??
      new ClientNetwork({
        members: outside(() => cluster.connect("program")),
        later,
        nowMs: cluster.nowMs,
        observerOf: (path) => moments.observerOf(name, path),
      });
    this.networks.set(name, network);
    return network;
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
