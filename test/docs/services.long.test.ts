/*
 * Runs the first examples of folders.md on services and on compose files.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, test } from "vitest";
import { programNamed } from "../../chaos/cluster/programs.ts";
import { layerOfHost } from "../kit/host-images.ts";
import { whyNoImages, writeBusyBoxImage } from "../kit/images.ts";
import { type Command, expectToWork, firstExampleOf, manualPage } from "../kit/readme-commands.ts";
import { whyNoRedis } from "../kit/redis.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { whyNotNative } from "../sim/linux/native.ts";

const blocksOf = (heading: string): string[] =>
  [...manualPage("folders.md", heading).matchAll(/^```\w*\n(.*?)^```/gms)].map(([, text = ""]) => text);

/** The search must find the second visit. */
const commandsOf = (heading: string): Command[] =>
  firstExampleOf("folders.md", heading).commands.map((it) =>
    it.text.includes("faultline sim") ? { ...it, exitCode: 1, output: ["the visitors are ada ada"] } : it,
  );

const [procfile = "", driver = "", check = ""] = blocksOf("Test several services");
const scriptsIn = (folder: string) => ({
  [`${folder}/singleton_driver_visit`]: driver,
  [`${folder}/eventually_once`]: check,
});
const lack = whyNotNative() ?? whyNoRedis();

describe.skipIf(lack)(`the first example${lack ? ` (${lack})` : ""}`, () => {
  test("of services works", () =>
    expectToWork(commandsOf("Test several services"), {}, { "visits/Procfile": procfile, ...scriptsIn("visits") }));

  test("of init --services holds, and fails with its marked change", () =>
    expectToWork([
      { text: "npx faultline init --services visits", output: [] },
      { text: "npx faultline sim --target ./visits", output: [] },
      { text: "sed -i 's/redis sadd/redis rpush/' visits/singleton_driver_visit", output: [] },
      { text: "npx faultline sim --target ./visits --no-keep-going", output: ["a visit is repeated"], exitCode: 1 },
    ]));

  test("of a compose file works, with an image of this computer's Redis in place of the pull", async ({ skip }) => {
    const hasCompose = spawnSync("docker", ["compose", "version"]).status === 0;
    const whyNot = hasCompose ? whyNoImages() : "Docker's plugin Compose is not installed";
    skip(whyNot !== undefined, whyNot);
    const images = join(temporaryFolder(), "images");
    const programs = ["redis-server", "redis-cli", "sleep"].flatMap((name) => programNamed(name) ?? []);
    writeBusyBoxImage(images, "redis:7", { files: layerOfHost(programs) });
    const commands = commandsOf("Test a compose file").map((it) =>
      it.text.startsWith("docker ") ? { ...it, text: `ln -s ${images} visits/images` } : it,
    );
    const [compose = ""] = blocksOf("Test a compose file");
    await expectToWork(commands, {}, { "visits/compose.yaml": compose, ...scriptsIn("visits/commands") });
  });
});
