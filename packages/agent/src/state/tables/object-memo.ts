// SPDX-License-Identifier: MPL-2.0
// A small cache for values derived from objects that many rows share. Old entries are dropped as new ones arrive.

/** Capacity of the cache, enough for several hundred groups being placed or reported at once. */
const rememberedObjects = 1024;

/** Memoizes a function of immutable objects or strings. The cache is cleared when it is full. */
export class ObjectMemo<T extends object | string, Made> {
  readonly #known = new Map<T, Made>();
  readonly #make: (of: T) => Made;

  /** The objects must not change. */
  constructor(make: (of: T) => Made) {
    this.#make = make;
  }

  of(object: T): Made {
    let made = this.#known.get(object);
    if (made === undefined) {
      if (this.#known.size >= rememberedObjects) this.#known.clear();
      made = this.#make(object);
      this.#known.set(object, made);
    }
    return made;
  }
}
