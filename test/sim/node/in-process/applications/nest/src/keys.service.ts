import fs from "node:fs";
import { Inject, Injectable, type OnModuleInit } from "@nestjs/common";

/** Keeps each key in a file. The mode "unsynced" acknowledges a rename that is not on the disk. */
@Injectable()
export class KeysService implements OnModuleInit {
  private readonly folder: number;

  constructor(@Inject("DIRECTORY") private readonly directory: string) {
    this.folder = fs.openSync(directory, "r");
  }

  onModuleInit(): void {
    // A rename of the previous incarnation may not be on the disk yet.
    this.syncFolder();
  }

  read(key: string): string | undefined {
    return fs.existsSync(this.pathOf(key)) ? fs.readFileSync(this.pathOf(key), "utf8") : undefined;
  }

  write(key: string, value: string): void {
    fs.writeFileSync(`${this.directory}/draft`, value, { flush: true });
    fs.renameSync(`${this.directory}/draft`, this.pathOf(key));
    if (process.env.MODE !== "unsynced") this.syncFolder();
  }

  private syncFolder(): void {
    try {
      fs.fsyncSync(this.folder);
    } catch (error) {
      // A read would otherwise show a value that a power loss can remove.
      console.error(error);
      process.exit(1);
    }
  }

  private pathOf(key: string): string {
    return `${this.directory}/key-${encodeURIComponent(key)}`;
  }
}
