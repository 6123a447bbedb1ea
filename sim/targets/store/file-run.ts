/*
 * The code of a store file in one run, beside whole servers or cores: its calls, its output and its first mistake. A
 * mistake of the file ends the command, because each check would blame it on the store.
 */
import type { CallWorld, Outcome } from "../../../scenarios/targets/store/store-calls.ts";
import { errorText, type StoreSource } from "../../../scenarios/targets/store/store-error.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import type { GuestWorld, WorldOptions } from "../../world/world.ts";
import type { GuestStore } from "./server.ts";

/** The sandbox in which the clients run. */
interface ClientsPlace {
  isInNode(): boolean;
  /** Starts work of the clients, whose promises must settle before the next event. */
  enter(work: () => void): void;
}

const printedLines = { inLog: 2_000, inError: 10 };

export class FileRun {
  /** Undefined until it is created. */
  world: GuestWorld<GuestStore> | undefined;
  readonly #source: StoreSource;
  readonly #printed: string[] = [];
  #failure: string | undefined;

  constructor(source: StoreSource) {
    this.#source = source;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Only the first failure counts. */
  readonly fail = (text: string): void => {
    this.#failure ??= text;
  };

  readonly print = (text: string): void => {
    if (this.#printed.push(text) > printedLines.inLog) this.#printed.shift();
    this.world?.trace?.note({ lane: "client", text, label: text, isLog: true, isRoutine: true });
  };

  /** @throws BuildError */
  requireNoFailure(): void {
    if (this.#failure !== undefined) throw new BuildError(this.#failure);
  }

  /** Returns what `look` finds in the world that `run` has run. @throws BuildError if the file fails */
  async conclude<Result>(
    { onPrinted }: WorldOptions,
    run: () => Promise<GuestWorld>,
    look: (world: GuestWorld) => Result,
  ): Promise<Result> {
    try {
      const world = await run();
      if (this.#printed.length > 0) onPrinted?.(this.#printed);
      const result = look(world);
      this.requireNoFailure();
      return result;
    } catch (error) {
      if (!(error instanceof BuildError) || this.#printed.length === 0) throw error;
      const lines = this.#printed.join("\n").split("\n").slice(-printedLines.inError);
      throw new BuildError([error.message, "The file has printed:", ...lines.map((line) => `  ${line}`)].join("\n"));
    }
  }

  /** The results return through the timeline, so that no error of the world counts as one of the file. */
  callsIn(place: ClientsPlace): Pick<CallWorld, "settle" | "failed"> {
    const settle: CallWorld["settle"] = (work, done) => {
      const deliver = (outcome: Outcome): void => this.world?.timeline.later(0, () => done(outcome));
      // A fault can begin inside the call of a node, and the client must not run as a part of that node.
      if (place.isInNode()) return this.world?.timeline.later(0, () => settle(work, done));
      place.enter(() => {
        Promise.resolve()
          .then(work)
          .then(
            (value) => deliver({ value }),
            (thrown: unknown) => deliver({ thrown }),
          );
      });
    };
    const failed: CallWorld["failed"] = (mistake) => {
      if (!mistake.isWrongResult || !this.world?.run.hasBegun) this.fail(errorText(mistake, this.#source));
    };
    return { settle, failed };
  }
}
