/*
 * Which requests of a test suite count as broken.
 */
import { expect, test } from "vitest";
import { Requests } from "../../../../scenarios/targets/folder/requests/requests.ts";
import { complaintsIn } from "../../../../scenarios/targets/folder/run/complaints.ts";
import { brokenAmong } from "../../../../scenarios/targets/folder/suite/evidence.ts";

/** Each event sends after ">", receives after "<", or ends the connection. */
function logOf(events: readonly string[]) {
  const requests = new Requests();
  const connection = requests.follow("web:80", () => 0);
  for (const event of events) {
    if (event.startsWith(">")) connection.sent(event.slice(1));
    else if (event.startsWith("<")) connection.received(event.slice(1));
    else connection.ended(event === "reset");
  }
  return requests.log;
}

const http = (status: number) => [">GET /a HTTP/1.1\r\n\r\n", `<HTTP/1.1 ${status} X\r\n\r\n`];
const frame = (type: number, body: string) => `\0\0${String.fromCharCode(body.length, type)}\0\0\0\0\x01${body}`;

test.each([
  ["a 503", http(503), http(200), 1],
  ["a 408", http(408), http(200), 1],
  ["a 401", http(401), http(200), 0],
  ["a 500 that the test expects", http(500), http(500), 0],
  ["the reset of a WebSocket", [...http(101), "reset"], http(101), 1],
  ["a proxy that closes a WebSocket", [...http(101), "end"], http(101), 1],
  ["a proxy that closes after a second request", [">one", "<1", ">two", "end"], [">one", "<1", ">two", "<2"], 1],
  ["a server that always closes", [">one", "<0", "end"], [">one", "<1", "end"], 0],
])("counts the broken requests after %s", (_, events, usual, count) => {
  expect(brokenAmong(logOf(events), logOf(usual))).toHaveLength(count);
});

test.each([
  ["\x88", "answered"],
  ["\x8e", "refused"],
  ["\x20\x48\x03502", "refused"],
  ["\x48\x82\x6c\x02", "refused"],
  ["\x3f\xe1\x1f\x48\x82\x64\x02", "answered"],
  ["\xbe", "hidden"],
])("the headers %j of HTTP/2 mean %s", (headers, outcome) => {
  const events = [`>PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frame(1, "")}`, `<${frame(1, headers)}${frame(0, "page")}`];
  expect(logOf(events)).toMatchObject([{ outcome }]);
});

test("a test of Mocha has all levels of its title", () => {
  const output =
    "  1 failing\n\n  1) users\n       POST\n         adds one:\n     Error: expected 201\n      at x (a.js:1:1)";
  expect(complaintsIn(output.split("\n"))[0]?.test?.name).toBe("users POST adds one");
});
