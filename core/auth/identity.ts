/*
 * Identifies callers. The world passes on what the client presented (a credential). The member derives who the caller
 * is (an identity). The identity is replicated with the request, so that every member checks the permissions of the
 * same caller.
 * Source: etcd v3 API, Auth, identity of a call.
 */

/** The contents of a signed token. */
export interface SignedLogin {
  readonly user: string;
  readonly authRevision: number;
  /** See signed-login.ts. Absent in the tokens of etcd and of earlier releases. */
  readonly passwordStamp?: number | undefined;
}

/** What the client sent with a call. A call without a credential is anonymous. */
export type Credential =
  /** A simple token created by this cluster. */
  | { readonly type: "token"; readonly token: string }
  /** The world has verified a signed token with these contents. */
  | ({ readonly type: "signed" } & SignedLogin)
  /** The world has verified a client certificate with this common name. */
  | { readonly type: "certificate"; readonly user: string }
  /** The world has rejected what the client presented. */
  | { readonly type: "invalid" }
  /** The member's own process, for its health page. */
  | { readonly type: "member" };

export type Identity =
  | { readonly type: "anonymous" }
  /** A member acting for itself. It has all permissions. */
  | { readonly type: "member" }
  /** `authRevision`: revision of users and roles at which the identity was derived. */
  | { readonly type: "user"; readonly name: string; readonly authRevision: number };

export const anonymous: Identity = { type: "anonymous" };
export const memberItself: Identity = { type: "member" };
