/*
 * The commands of `faultline run`.
 */
import type { Certificates } from "../../../cluster/certificates.ts";

/** The shell commands that help to test the instances. Each has the name of its flag. */
export interface Helpers {
  readonly setup: string | undefined;
  readonly ready: string | undefined;
  readonly beside: readonly string[];
  readonly during: string | undefined;
  readonly then: string | undefined;
}

export interface Job {
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly instances: number;
  /** True: the instances never end by themselves. */
  readonly areServers: boolean;
  /** True: an instance that exits is started again. */
  readonly restarts: boolean;
  readonly helpers: Helpers;
  /** The names of the free ports that each instance gets. */
  readonly portNames: readonly string[];
  /** Given: the proxies speak TLS. */
  readonly certificates: Certificates | undefined;
  /** Given: authentication is enabled, and this user may use all keys. */
  readonly user: { readonly name: string; readonly password: string } | undefined;
  /** The time from the start of the faults to the healing. */
  readonly faultsMs: number;
  /** The time for each wait: for a helper, for the start of the instances, and for their end after the healing. */
  readonly waitMs: number;
}
