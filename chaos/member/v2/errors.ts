/*
 * The errors of API v2. Clients match on the code.
 */

const errors = {
  keyNotFound: [100, 404, "Key not found"],
  compareFailed: [101, 412, "Compare failed"],
  notFile: [102, 403, "Not a file"],
  notDirectory: [104, 400, "Not a directory"],
  keyExists: [105, 412, "Key already exists"],
  rootReadOnly: [107, 400, "Root is read only"],
  directoryNotEmpty: [108, 403, "Directory not empty"],
  unauthorized: [110, 401, "The request requires user authentication"],
  prevValueRequired: [201, 400, "PrevValue is Required in POST form"],
  invalidTtl: [202, 400, "The given TTL in POST form is not a number"],
  invalidIndex: [203, 400, "The given index in POST form is not a number"],
  invalidField: [209, 400, "Invalid field"],
  invalidForm: [210, 400, "Invalid POST form"],
  refreshValue: [211, 400, "Value provided on refresh"],
  refreshTtlRequired: [212, 400, "A TTL must be provided on refresh"],
  internal: [300, 500, "Raft Internal Error"],
  indexCleared: [401, 400, "The event in requested index is outdated and cleared"],
} as const satisfies { readonly [name: string]: readonly [code: number, httpStatus: number, message: string] };

/** An error of /v2/keys. */
export class KeyError extends Error {
  override readonly name = "KeyError";
  readonly status: number;
  readonly body: {
    readonly errorCode: number;
    readonly message: string;
    readonly cause: string;
    readonly index: number;
  };

  /** @param index the revision at which the request failed; 0 if it did not reach the store */
  constructor(kind: keyof typeof errors, cause: string, index = 0) {
    const [errorCode, status, message] = errors[kind];
    super(`${message} (${cause})`);
    this.status = status;
    this.body = { errorCode, message, cause, index };
  }
}

/** An error of the other routes. */
export class RouteError extends Error {
  override readonly name = "RouteError";
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}
