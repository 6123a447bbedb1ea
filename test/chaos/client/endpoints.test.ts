import { expect, test } from "vitest";
import { addressOfEndpoint } from "../../../chaos/client/endpoints.ts";
import { resolveHosts } from "../../../chaos/member/bootstrap/resolved-urls.ts";

test.each([
  ["[127.0.0.1]:2379", "127.0.0.1:2379"],
  ["https://[127.0.0.1]:2379", "127.0.0.1:2379"],
  ["[localhost]:2379", "localhost:2379"],
  ["HTTP://user@[etcd-0.example]:02379/path", "etcd-0.example:2379"],
  ["[::1]:2379", "[::1]:2379"],
  ["http://[fe80::1%25eth0]:2379", "[fe80::1%eth0]:2379"],
  [":2379", "127.0.0.1:2379"],
  ["[127.0.0.1:2379", undefined],
  ["[127.0.0.1:2379]", undefined],
  ["::1:2379", undefined],
])("the endpoint %s has the address %s", (endpoint, address) => {
  expect(addressOfEndpoint(endpoint)).toBe(address);
});

test("a peer URL with brackets around an IPv4 address equals the one without", async () => {
  const url = "http://[127.0.0.1]:2380";
  expect((await resolveHosts([url]))(url)).toBe("http://127.0.0.1:2380");
});
