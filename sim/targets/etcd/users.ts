/*
 * Lets clients act as users. A plan gives each user a certificate, but the simulation has no TLS. So members accept signed
 * tokens, and a client signs its own.
 */
import { createHmac } from "node:crypto";
import { type Request, refusals } from "../../../core/index.ts";
import type { FileTree } from "../../../scenarios/disk/file-tree.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { GrpcClient, type GrpcClientOptions } from "../../../scenarios/run/clients/grpc-client.ts";
import type { CallMetadata, CallResult, Cancel } from "../../../scenarios/run/clients/member-client.ts";

const key = "the key of a simulated cluster";
const keyFile = "token.key";

export const hasUsers = ({ clients, watches }: Plan): boolean =>
  [...clients, ...watches].some(({ user }) => user !== undefined);

/** At the default cost, hashing passwords would take most of the time. */
export const userFlags = [`--auth-token=jwt,priv-key=/${keyFile},sign-method=HS256`, "--bcrypt-cost=4"];

export const storeKey = (tree: FileTree): void => storeFile(tree, { name: keyFile, content: key });

/** Adds a durable file to the root directory. */
export function storeFile(
  tree: FileTree,
  { name, content }: { readonly name: string; readonly content: string | Uint8Array },
): void {
  const file = tree.newFile(0o600);
  tree.write(file, 0, Buffer.from(content));
  tree.add({ directory: tree.root, name }, file);
  tree.syncAll();
}

/** Unlike a certificate, a token names a revision of the rights. A member refuses an older one, and for a read any other. */
export class UserClient extends GrpcClient {
  readonly #user: string;
  #readToken: string;

  constructor(user: string, options: GrpcClientOptions) {
    super({ ...options, token: tokenOf(user) });
    this.#user = user;
    this.#readToken = tokenOf(user);
  }

  /** Such a refusal has no effect, so the call is repeated with the member's revision. The history has only the last. */
  override call(request: Request, metadata: CallMetadata, done: (result: CallResult) => void): Cancel {
    if (metadata.token !== undefined) return super.call(request, metadata, done);
    const token = request.type === "range" || request.type === "txn" ? this.#readToken : tokenOf(this.#user);
    let cancel = super.call(request, { ...metadata, token }, (result) => {
      if (result.type !== "status" || result.text !== refusals.authOldRevision.text) return done(result);
      cancel = super.call({ type: "authStatus" }, { token: tokenOf("root") }, (status) => {
        if (status.type !== "reply" || status.reply.answer.type !== "authStatus") return done(result);
        this.#readToken = tokenOf(this.#user, status.reply.answer.authRevision);
        cancel = this.call(request, metadata, done);
      });
    });
    return () => cancel();
  }
}

function tokenOf(user: string, revision = 2 ** 40): string {
  const parts = [
    { alg: "HS256", typ: "JWT" },
    { username: user, revision },
  ];
  const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${createHmac("sha256", key).update(signed).digest("base64url")}`;
}
