/*
 * Maps the paths of the JSON gateway to gRPC methods.
 */
import { gatewayPaths } from "../../../../core/wire/gateway-paths.ts";
import { type Method, serviceDefinitions } from "../../calls/service-definitions.ts";

/** Returns whether the client may send messages at this path for any time. */
export const takesStream = (path: string): boolean => {
  const kind = jsonRoutes.get(path)?.kind;
  return kind === "bidi_streaming" || kind === "client_streaming";
};

/** Methods by full path, such as `/v3/kv/range`. */
export const jsonRoutes: ReadonlyMap<string, Method> = new Map(
  Object.entries(gatewayPaths).flatMap(([service, methods]) =>
    Object.entries(methods).flatMap(([path, name]): [string, Method][] => {
      const method = serviceDefinitions.get(service)?.find((candidate) => candidate.name === name);
      return method === undefined ? [] : [[`/v3/${path}`, method]];
    }),
  ),
);
