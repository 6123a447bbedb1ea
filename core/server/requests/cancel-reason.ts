/*
 * The text with which a watch is refused or cancelled for its caller. Clients of etcd match on it.
 */
import { type RefusalName, type RpcCode, refusals } from "../../errors.ts";

/** Formats a refusal as Go prints a gRPC status. */
export function reasonOf(refusal: RefusalName): string {
  const { code, text } = refusals[refusal];
  return `rpc error: code = ${goCodeNames[code] ?? "Unknown"} desc = ${text}`;
}

const goCodeNames: { readonly [Code in RpcCode]?: string } = {
  PERMISSION_DENIED: "PermissionDenied",
  UNAUTHENTICATED: "Unauthenticated",
  INVALID_ARGUMENT: "InvalidArgument",
};
