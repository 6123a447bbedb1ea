/*
 * Restricts maintenance calls of this process to administrators: the core checks the caller first. A snapshot ends when
 * its caller loses the right. Source: etcd v3 API, Auth, permission check.
 */

import type { CallOptions, CallStatus, OpenStream, StreamAnswers, UnaryAnswer } from "./call-bridge.ts";
import type { CallTarget } from "./call-router.ts";

const adminPaths: ReadonlySet<string> = new Set([
  "/etcdserverpb.Maintenance/Hash",
  "/etcdserverpb.Maintenance/Defragment",
  "/etcdserverpb.Maintenance/Snapshot",
]);

export class AdminAuthorization implements CallTarget {
  readonly #target: CallTarget;
  readonly #refusalOf: (options: CallOptions) => CallStatus | undefined;
  readonly #authVersion: () => number;

  /**
   * @param refusalOf returns the status for a caller without permission
   * @param authVersion differs after each change of rights
   */
  constructor(
    target: CallTarget,
    refusalOf: (options: CallOptions) => CallStatus | undefined,
    authVersion: () => number,
  ) {
    this.#authVersion = authVersion;
    this.#target = target;
    this.#refusalOf = refusalOf;
  }

  unary(path: string, bytes: Uint8Array, options: CallOptions, to: UnaryAnswer): () => void {
    const refusal = adminPaths.has(path) ? this.#refusalOf(options) : undefined;
    if (refusal === undefined) return this.#target.unary(path, bytes, options, to);
    to.fail(refusal);
    return () => {};
  }

  open(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    if (!adminPaths.has(path)) return this.#target.open(path, options, to);
    const refusal = this.#refusalOf(options);
    if (refusal === undefined) return this.#openGuarded(path, options, to);
    to.end(refusal);
    return undefined;
  }

  /** Checks the caller again only after a change of rights, so that a token may expire during a long transfer. */
  #openGuarded(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    let checkedVersion = this.#authVersion();
    let refusal: CallStatus | undefined;
    const stream = this.#target.open(path, options, {
      send: (bytes, taken) => {
        if (refusal !== undefined) return;
        if (this.#authVersion() !== checkedVersion) refusal = this.#refusalOf(options);
        checkedVersion = this.#authVersion();
        if (refusal === undefined) return to.send(bytes, taken);
        stream?.gone();
        to.end(refusal);
      },
      end: (status) => to.end(status),
    });
    return stream;
  }
}
