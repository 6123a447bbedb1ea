/*
 * Connections to invalid peer URLs, which stored data may have.
 */
import { once } from "node:events";
import { expect, test } from "vitest";
import { connectPlain } from "../../../chaos/member/peers/dial.ts";

test.each(["no-url", "http://127.0.0.1", "http://127.0.0.1:65536", "http://127.0.0.1:1.5", ""])(
  "a connection to %j fails with a remedy instead of throwing",
  async (url) => {
    const { socket, explain } = connectPlain(url);
    const [error] = await once(socket, "error");
    expect(explain(error)).toContain("has no valid port; correct it");
  },
);
