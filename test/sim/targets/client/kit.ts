/*
 * Shared by the tests of `simulate`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { type CallOptions, Client, credentials } from "@grpc/grpc-js";
import { onTestFinished } from "vitest";
import {
  type ClientOptions,
  type Program,
  type SimulateOptions,
  SimulationFailure,
  simulate,
} from "../../../../sim.ts";

export function temporaryOut(): string {
  const out = mkdtempSync(join(tmpdir(), "faultline-simulate-"));
  onTestFinished(() => rmSync(out, { recursive: true }));
  return out;
}

/** Runs a simulation that must fail. */
export async function failureOf(options: SimulateOptions, program: Program): Promise<SimulationFailure> {
  try {
    await simulate({ out: temporaryOut(), ...options }, program);
  } catch (error) {
    if (error instanceof SimulationFailure) return error;
    throw error;
  }
  throw new Error("no seed failed");
}

/** The first line of the message, without its label. */
export const headlineOf = ({ message }: Error): string | undefined => /^failure {2}(.*)/.exec(message)?.[1];

/** The faults and operations in the message. */
export const stepsOf = ({ message }: Error): readonly string[] =>
  message.match(/(?<=^ +[\d.]+ s [ >])(?:fault|call|watch|lease|event).*/gm) ?? [];

interface Method<In, Out> {
  readonly parent: { readonly typeName: string };
  readonly name: string;
  readonly input: In;
  readonly output: Out;
}

/** Makes one call to the first member with plain grpc-js. */
export function call<In extends DescMessage, Out extends DescMessage>(
  { hosts, grpcOptions }: ClientOptions,
  { parent, name, input, output }: Method<In, Out>,
  request: MessageInitShape<In>,
  options: CallOptions = {},
): Promise<MessageShape<Out>> {
  return new Promise((resolve, reject) =>
    new Client(hosts[0], credentials.createInsecure(), grpcOptions).makeUnaryRequest(
      `/${parent.typeName}/${name}`,
      () => Buffer.from(toBinary(input, create(input, request))),
      (bytes) => fromBinary(output, bytes),
      request,
      options,
      (error, reply) => (reply === undefined ? reject(error) : resolve(reply)),
    ),
  );
}
