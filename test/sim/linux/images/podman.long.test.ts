import { execFileSync } from "node:child_process";
import { expect, test, vi } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { isolate, prepared } from "./prepared.ts";

const forms = ["docker-archive", "oci-archive", "oci-dir", "several", "index", "chunked"];
const script = `
chmod +x bin/*; PATH=$PWD/bin:$PATH
layer() { work=$(buildah from --pull-never $1); (cd "$(buildah mount $work)"; eval "$3"); buildah commit -q $work $2; }
layer scratch base 'mkdir old d; printf 1 >a; touch gone old/b d/c'
layer base app 'rm -r gone old d; printf 2 >d; ln d e'
for form in ${forms.join(" ")}; do mkdir -p $form/images; done
for form in docker-archive oci-archive oci-dir; do podman save -q --format $form -o $form/images/a app; done
podman save -q -m -o several/images/a.tar base app
buildah manifest create list
buildah manifest add --arch arm64 list containers-storage:localhost/base
buildah manifest add list containers-storage:localhost/app
buildah manifest push -q --all list oci:index/images:app
buildah push -q --compression-format zstd:chunked app oci:chunked/images:app
`;

/** The tool uses a storage folder of the test, and no service. */
const wrapperOf = (tool: string, storage: string): string => `#!/bin/sh
unset CONTAINER_HOST CONTAINER_CONNECTION; PATH='${process.env["PATH"]}'
exec ${tool} --root ${storage}/root --runroot ${storage}/run --storage-driver vfs "$@"
`;

test("all forms that Buildah and Podman write give the same image, and Podman saves a missing one", async ({
  skip,
}) => {
  const tools = ["buildah", "podman"];
  skip(process.getuid?.() !== 0 || !tools.every((tool) => programNamed(tool)), "it needs root, buildah and podman");
  const storage = temporaryFolder();
  const cwd = temporaryFolder(Object.fromEntries(tools.map((tool) => [`bin/${tool}`, wrapperOf(tool, storage)])));
  execFileSync("sh", ["-ec", script], { cwd, stdio: "pipe" });
  for (const form of [...forms, "missing"]) {
    isolate();
    if (form === "missing") vi.stubEnv("PATH", `${cwd}/bin`);
    expect((await prepared(`${cwd}/${form}`)).files, form).toEqual(["a=1", "d=2", "e=2"]);
  }
});
