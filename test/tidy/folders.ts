/*
 * The order of the source. Each folder may import only those before it. CONTRIBUTING.md shows the same list.
 */

/** A name that ends with `*` stands for the files that lie directly in that folder. */
export const folders: readonly string[] = [
  "core/",
  ...below("scenarios", "* workloads history secrets plan disk check verdict run search catalog targets"),
  ...below("reports", "host load explain page files campaign cli"),
  ...below("sim", "machine scopes go linux node world targets search cli examples"),
  ...below("chaos", "client member ctl cluster drill targets runbook cli library package *"),
];

function below(floor: string, names: string): readonly string[] {
  return names.split(" ").map((name) => (name === "*" ? `${floor}/*` : `${floor}/${name}/`));
}

/** The position of a file in the list, or -1. */
export const placeOf = (path: string): number =>
  folders.findIndex((folder) => path.startsWith(folder) || folder === path.replace(/[^/]+$/, "*"));
