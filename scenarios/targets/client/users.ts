/*
 * The users of a temporary cluster, as `simulate` and `startCluster` take them.
 */

/** Each user has a role of the same name. The lists hold key prefixes; "" stands for all keys. */
export interface User {
  readonly password: string;
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly readWrite?: readonly string[];
}
/** The users of a cluster by name. Authentication needs root. */
export type Users = { readonly root: User; readonly [name: string]: User };
