/*
 * The TLS flags of a client. The package's types include this one, so the file imports none of gRPC's.
 */

export interface TransportFlags {
  /** PEM files. */
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** False: use TLS for endpoints without a scheme, even without files. */
  readonly insecureTransport: boolean;
  /** Do not verify the server's certificate. */
  readonly insecureSkipTlsVerify: boolean;
}
