/*
 * The values that `--target FILE:name=value,name=value` gives to one evaluation of a store file.
 */

/** Returns the value of `name` in `--target FILE:name=value,name=value`. Call it at the top level of a store file. */
export interface Setting {
  /** @param choices the allowed values; the first is the default */
  <const Value extends string>(name: string, choices: readonly [Value, ...Value[]]): Value;
  /** Accepts any text. */
  (name: string, byDefault: string): string;
}

export type GivenSettings = readonly (readonly [name: string, value: string])[];

export class Settings {
  readonly #given: ReadonlyMap<string, string>;
  readonly #asked = new Set<string>();

  constructor(given: GivenSettings) {
    this.#given = new Map(given);
  }

  /** The export `setting` of "faultline". */
  readonly setting: Setting = (name: string, choices: string | readonly [string, ...string[]]): string => {
    this.#asked.add(name);
    if (typeof choices === "string") return this.#given.get(name) ?? choices;
    const given = this.#given.get(name) ?? choices[0];
    if (choices.includes(given)) return given;
    throw new Error(`the setting ${name} cannot be "${given}"; use ${choices.join(" or ")}`);
  };

  /** Names a given setting that the file has not asked for. */
  get problem(): string | undefined {
    const unknown = [...this.#given.keys()].find((name) => !this.#asked.has(name));
    if (unknown === undefined) return undefined;
    return `it has no setting ${unknown}; ${this.#asked.size === 0 ? "leave it out" : `use ${[...this.#asked].join(" or ")}`}`;
  }
}
