/** A program cannot be built or loaded. The message names the cause and the remedy. */
export class BuildError extends Error {
  /** Commands print such an error without a stack, and exit with 2. */
  override readonly name = "UsageError";
}

/** The cache has lost a file, which a new start of the command makes again. */
export class RemovedFromCache extends BuildError {
  /** The message without its remedy. */
  readonly loss: string;

  constructor(loss: string) {
    super(`${loss}: start the command again`);
    this.loss = loss;
  }
}

/** A package cannot be compiled to WebAssembly, although it may compile for Linux. */
export class NoWebAssembly extends BuildError {
  /** One clause without Go's output, such as "github.com/mattn/go-sqlite3 uses cgo". */
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}
