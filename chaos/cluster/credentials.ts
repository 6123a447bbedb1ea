/*
 * The credentials of a client. The package exports this type, so the file imports none of gRPC's.
 */

/** What a cluster requires of its clients. */
export interface Credentials {
  /** PEM files. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** A user with the role root, if authentication is enabled. */
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}
