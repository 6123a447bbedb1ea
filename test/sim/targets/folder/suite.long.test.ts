/*
 * `faultline test` as a user starts it.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNoImages, writeBusyBoxImage } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { faultlineIn } from "./crash.ts";

const shop = join(import.meta.dirname, "suite");
const inShop = (...words: string[]) => faultlineIn(shop, ["test", "--jobs", "1", "--set", "PATH=/usr/bin", ...words]);
const ending = (status: number, text: RegExp) => ({ status, text: expect.stringMatching(text) });

const lack = whyNotNative() ?? whyNoImages();
describe.skipIf(lack)(`faultline test${lack ? ` (${lack})` : ""}`, { timeout: 1_200_000 }, () => {
  test("holds on a correct shop, and counts the interrupted runs", () => {
    expect(inShop("--", "./tests", "user", "coin", "session", "error")).toEqual(
      ending(0, /^excused +the suite was interrupted in \d+ runs/m),
    );
  });

  test("keeps a folder, names the failed test and shows its requests", () => {
    const report = /the test order fails.*test to web: PUT \/order.*test to web: GET \/order.*404/s;
    const found = inShop(
      "--set",
      "BUG=hides",
      "--keep",
      temporaryFolder(),
      "--no-keep-going",
      "--",
      "./tests",
      "order",
    );
    expect(found).toEqual(ending(1, report));
    const plan = /faultline replay (\S+)/.exec(found.text)?.[1] ?? expect.unreachable(found.text);
    expect(faultlineIn(temporaryFolder(), ["replay", plan])).toEqual(ending(1, report));
  });

  test("lists the failures that it cannot judge, and a kept folder judges them with its allowed errors", () => {
    const words = ["--set", "BUG=hides", "--except", "web", "--search-runs", "8", "--", "./tests", "lookup"];
    const listed = inShop(...words);
    expect(listed).toEqual(ending(1, /^doubt +lookup .*assert no.*--excuse-error.*^unknown/ms));
    const plan = /faultline replay (\S+)/.exec(listed.text)?.[1] ?? expect.unreachable(listed.text);
    expect(faultlineIn(temporaryFolder(), ["replay", plan])).toEqual(ending(1, /^doubt +lookup .*assert no/m));
    const [kept, found] = [temporaryFolder(), ending(1, /--allow-error does not match the error: assert no/)];
    expect(inShop("--keep", kept, "--allow-error", "unavailable", ...words)).toEqual(found);
    expect(faultlineIn(temporaryFolder(), ["sim", "--target", kept, "--jobs", "1", "--search-runs", "8"])).toEqual(
      found,
    );
  });

  test("has no verdict if the exit code of the tests is lost", () => {
    expect(inShop("--", "sh", "-c", "./tests order | cat")).toEqual(ending(1, /cannot fail.*^unknown/ms));
  });

  test.each([
    ["./tests job", /without any fault, the test job fails.*must pass without faults/s],
    ["./tests once", /not a second time.*--check/],
    ["true", /call no service/],
    ["[ -e passed ] || ./tests order >passed", /second time; turn off the cache/],
    [": </dev/tcp/shop.invalid/80", /has no internet/],
    [": </var/run/docker.sock", /has no Docker/],
    ["sleep 999", /does not end.*--command-s/s],
    ["while ./tests order; do sleep 0.01; done", /so much work.*select a few tests/],
  ])("refuses the suite %s", (line, message) => {
    expect(inShop("--", "bash", "-c", line)).toEqual(ending(2, message));
  });

  test.each([
    ["--in", "web", "localhost", ending(0, /by a broken request/)],
    ["--as", "web", "localhost", ending(2, /replaces its server.*write --in web/)],
    ["--as", "runner", "web", ending(0, /by a broken request/)],
    ["--in", "runner", "web", ending(0, /write --as runner/)],
    ["--in", "wbe", "web", ending(2, /no active service.*web/)],
  ])("runs in a container with %s %s", (flag, service, host, expected) => {
    const services = {
      web: { image: "app:1", command: ["httpd", "-f", "-h", "/etc"], expose: ["80"] },
      runner: { image: "app:1", command: ["true"] },
    };
    const project = temporaryFolder({ "compose.json": JSON.stringify({ services }) });
    writeBusyBoxImage(join(project, "images"), "app:1");
    const words = [
      "test",
      "--jobs",
      "1",
      "--search-runs",
      "14",
      flag,
      service,
      "--",
      "wget",
      "-qO-",
      `http://${host}/hosts`,
    ];
    expect(faultlineIn(project, words)).toEqual(expected);
  });
});
