import { execFileSync } from "node:child_process";
import { afterEach, expect, test, vi } from "vitest";
import { whyNoImages } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { isolate, prepared } from "./prepared.ts";

afterEach(() => void vi.unstubAllEnvs());
const forms = ["layout", "link", "docker", "gzipped", "oci", "zstd", "both"];
const long = "n".repeat(200);
const script = `
umoci init --layout made; umoci new --image made:app:1; umoci unpack --rootless --image made:app:1 work
layer() { (cd work/rootfs; eval "$1"); umoci repack --refresh-bundle --image made:app:1 work; }
layer 'mkdir bin old opaque; printf 1 >bin/a; touch gone old/b opaque/c'
layer 'rm -r gone old; mkdir usr; mv bin usr; ln -s usr/bin bin; ln bin/a ${long}'
mkdir new; printf 2 >new/d; umoci insert --rootless --opaque --image made:app:1 new /opaque
for form in ${forms.join(" ")}; do mkdir -p $form/images; done
copy() { skopeo copy --quiet oci:made:app:1 "$@"; }
cp -r made/* layout/images
ln -s ../../made link/images/any
copy docker-archive:docker/images/a.tar:app:1
gzip <docker/images/a.tar >gzipped/images/a.tar.gz
copy oci-archive:oci/images/a.tar:localhost/app:1
copy oci:zstd/images/app:1 --dest-compress-format zstd
tar -xf docker/images/a.tar -C made; tar -cf both/images/a.tar -C made .
`;

test("all forms that umoci and skopeo write give the same image", async ({ skip }) => {
  skip(whyNoImages() !== undefined, whyNoImages());
  const cwd = temporaryFolder();
  execFileSync("sh", ["-ec", script], { cwd, stdio: "pipe" });
  for (const form of forms) {
    isolate();
    const { files } = await prepared(`${cwd}/${form}`, "app:1");
    expect(files, form).toEqual(["bin -> usr/bin", `${long}=1`, "opaque/d=2", "usr/bin/a=1"]);
  }
});
