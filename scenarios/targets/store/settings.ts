/*
 * The values of the settings in one evaluation of a store file. They come from `--target FILE:name=value,name=value`, or
 * from the plan of a search.
 */
import type { Plan } from "../../plan/plan.ts";
import { describeValue, isRecord } from "../../shape.ts";

/** Returns the value of `name` in `--target FILE:name=value,name=value`. Call it at the top level of a store file. */
export interface Setting {
  /**
   * @param choices the allowed values; the first is the default
   * @param options.varies true: each run of a search may take any of the choices, unless `--target` gives one
   */
  <const Value extends string>(
    name: string,
    choices: readonly [Value, ...Value[]],
    options?: { readonly varies: boolean },
  ): Value;
  /** Accepts any text. */
  (name: string, byDefault: string): string;
}

export type GivenSettings = readonly (readonly [name: string, value: string])[];

/** The choices of each setting that a search varies, the default first. */
export type VariedSettings = { readonly [name: string]: readonly [string, ...string[]] };

/** As `--target` would give them. */
export const textsOfSettings = ({ settings = {} }: Pick<Plan, "settings">): string[] =>
  Object.entries(settings).map(([name, value]) => `${name}=${value}`);

export class Settings {
  readonly #values: ReadonlyMap<string, string>;
  readonly #given: ReadonlySet<string>;
  readonly #asked = new Set<string>();
  readonly #varied = new Map<string, VariedSettings[string]>();

  /** @param planned a given setting wins over these */
  constructor(given: GivenSettings, planned: Plan["settings"] = {}) {
    this.#values = new Map([...Object.entries(planned), ...given]);
    this.#given = new Set(given.map(([name]) => name));
  }

  /** The export `setting` of "faultline". */
  readonly setting: Setting = (name: string, choices: string | VariedSettings[string], options?: unknown): string => {
    this.#asked.add(name);
    if (options !== undefined) this.#noteOptions(name, choices, options);
    if (typeof choices === "string") return this.#values.get(name) ?? choices;
    const value = this.#values.get(name) ?? choices[0];
    if (choices.includes(value)) return value;
    throw new Error(`the setting ${name} cannot be "${value}"; use ${choices.join(" or ")}`);
  };

  /** Undefined if the file has marked none, or the target gives them all. */
  get varied(): VariedSettings | undefined {
    return this.#varied.size === 0 ? undefined : Object.fromEntries(this.#varied);
  }

  /** Names a setting that the file has not asked for. */
  get problem(): string | undefined {
    const unknown = [...this.#values.keys()].find((name) => !this.#asked.has(name));
    if (unknown === undefined) return undefined;
    if (!this.#given.has(unknown)) return `it has no setting ${unknown}; remove it from the settings of the plan`;
    return `it has no setting ${unknown}; ${this.#asked.size === 0 ? "leave it out" : `use ${[...this.#asked].join(" or ")}`}`;
  }

  #noteOptions(name: string, choices: string | VariedSettings[string], options: unknown): void {
    if (!isRecord(options) || Object.keys(options).join() !== "varies" || typeof options["varies"] !== "boolean")
      throw new Error(`the setting ${name} has the options ${describeValue(options)}; write { varies: true }`);
    if (!options["varies"]) return;
    if (typeof choices === "string" || choices.length < 2 || choices.some((it) => typeof it !== "string" || it === ""))
      throw new Error(`the setting ${name} cannot vary; give it at least two texts, such as ["8192", "4"]`);
    if (!this.#given.has(name)) this.#varied.set(name, choices);
  }
}
