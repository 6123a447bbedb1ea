/*
 * The standard gRPC health service. It knows only the empty service name, which stands for the whole server.
 * Source: grpc.health.v1.
 */
import { rpcCodeNumbers } from "../../../core/index.ts";
import type { CallStatus } from "../calls/call-bridge.ts";
import type { LocalService } from "../calls/call-router.ts";

const serving = new Uint8Array([0x08, 0x01]);
/** A map with one entry: the empty name is SERVING. */
const allServices = new Uint8Array([0x0a, 0x06, 0x0a, 0x00, 0x12, 0x02, ...serving]);
/** SERVICE_UNKNOWN. The watch stays open, because the service may appear later. */
const serviceUnknown = new Uint8Array([0x08, 0x03]);

/**
 * Services by path.
 *
 * @param refusal reason why the server refuses all health calls at the moment, as a learner does
 */
export const healthService = (refusal: () => CallStatus | undefined): ReadonlyMap<string, LocalService> =>
  new Map<string, LocalService>([
    [
      "/grpc.health.v1.Health/Check",
      {
        kind: "unary",
        run(bytes, _options, to) {
          const refused = refusal();
          if (refused !== undefined) to.fail(refused);
          else if (bytes.length === 0) to.answer(serving);
          else to.fail({ code: rpcCodeNumbers.NOT_FOUND, text: "unknown service" });
          return () => {};
        },
      },
    ],
    [
      "/grpc.health.v1.Health/List",
      {
        kind: "unary",
        run(_bytes, _options, to) {
          const refused = refusal();
          if (refused === undefined) to.answer(allServices);
          else to.fail(refused);
          return () => {};
        },
      },
    ],
    [
      "/grpc.health.v1.Health/Watch",
      {
        kind: "stream",
        open(_options, to) {
          const refused = refusal();
          if (refused !== undefined) {
            to.end(refused);
            return undefined;
          }
          return {
            message: (bytes) => to.send(bytes.length === 0 ? serving : serviceUnknown, () => {}),
            halfClosed() {},
            gone() {},
          };
        },
      },
    ],
  ]);
