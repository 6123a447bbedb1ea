/*
 * Finds kube-apiserver and kubectl, or builds them from their Go module.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { programNamed } from "../../../../chaos/cluster/programs.ts";

export interface Programs {
  readonly apiServer: string;
  readonly kubectl: string;
}

const [minor, patch] = [34, 3];
const release = `v1.${minor}.${patch}`;
const packages = ["k8s.io/kubernetes/cmd/kube-apiserver", "k8s.io/kubernetes/cmd/kubectl"];

const programsIn = (directory: string): Programs => ({
  apiServer: join(directory, "kube-apiserver"),
  kubectl: join(directory, "kubectl"),
});
const exist = ({ apiServer, kubectl }: Programs): boolean => existsSync(apiServer) && existsSync(kubectl);

/** @throws an error with the remedy */
export function findPrograms(): Programs {
  const assets = process.env["KUBEBUILDER_ASSETS"] ?? "";
  if (assets !== "") {
    const given = programsIn(resolve(assets));
    if (exist(given)) return given;
    throw new Error(`KUBEBUILDER_ASSETS=${assets} must contain kube-apiserver and kubectl; correct or unset it`);
  }
  const [apiServer, kubectl] = [programNamed("kube-apiserver"), programNamed("kubectl")];
  if (apiServer !== undefined && kubectl !== undefined) return { apiServer, kubectl };
  const directory = join(import.meta.dirname, `../../../../node_modules/.cache/kubernetes-${release}`);
  if (!exist(programsIn(directory))) build(directory);
  return programsIn(directory);
}

function build(directory: string): void {
  if (programNamed("go") === undefined) {
    throw new Error("kube-apiserver and kubectl are missing; add them to PATH, set KUBEBUILDER_ASSETS, or install Go");
  }
  process.stderr.write(`building Kubernetes ${release} in ${directory}; this takes many minutes\n`);
  mkdirSync(directory, { recursive: true });
  const env = { ...process.env, CGO_ENABLED: "0", GOWORK: "off" };
  const go = (...args: string[]): string =>
    execFileSync("go", args, { cwd: directory, env, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
  const writeModule = (...lines: string[]): void =>
    writeFileSync(join(directory, "go.mod"), ["module programs", ...lines, ""].join("\n"));
  writeModule();
  const theirs = readFileSync(go("list", "-m", "-f", "{{.GoMod}}", `k8s.io/kubernetes@${release}`).trim(), "utf8");
  // Kubernetes replaces its libraries by folders that its module does not contain. They are published as v0.x.
  const libraries = theirs.match(/k8s\.io\/\S+(?= => \.\/staging)/g) ?? [];
  writeModule(
    /^go .*$/m.exec(theirs)?.[0] ?? "",
    `require k8s.io/kubernetes ${release}`,
    ...libraries.map((library) => `replace ${library} => ${library} v0.${minor}.${patch}`),
  );
  go("build", "-mod=mod", `-ldflags=-X k8s.io/component-base/version.gitVersion=${release}`, "-o", ".", ...packages);
}
