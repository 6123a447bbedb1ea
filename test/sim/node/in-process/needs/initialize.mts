import { writeFileSync } from "node:fs";

enum Name {
  marker = "initialized",
}
writeFileSync(`${process.argv[2]}/${Name.marker}`, "");
