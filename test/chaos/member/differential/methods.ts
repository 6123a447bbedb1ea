/*
 * The methods of etcd's services by name: path, request and response messages.
 */
import type { DescMessage } from "@bufbuild/protobuf";
import { serviceDefinitions } from "../../../../chaos/member/calls/service-definitions.ts";

export interface KnownMethod {
  readonly path: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
}

const known = new Map<string, KnownMethod>(
  [...serviceDefinitions.values()].flatMap((methods) =>
    methods.map(({ name, path, input, output }): [string, KnownMethod] => [name, { path, input, output }]),
  ),
);

/** @throws when no service has a method with that name; method names are unique except `Watch` of the health service */
export function methodNamed(name: string): KnownMethod {
  const method = known.get(name);
  if (method === undefined) throw new Error(`etcd has no method ${name}`);
  return method;
}
