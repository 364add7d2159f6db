/**
 * Remembers how a member of a decoded object or array was written, where its plain value doesn't show that.
 * Runs on: every thread, and browsers. Touches: a hidden property of the object.
 *
 * Programs get an ordinary number or string, and an encoder that gets the same object writes the same data again.
 */

export interface Spelling {
  /** The spelling lapses when the member gets another value. */
  readonly value: unknown
  /** Of a JSON number that has more digits than its double needs. */
  readonly digits?: string
  /** Of an Avro union in which another branch would take the value. */
  readonly branch?: string
}

/** The client, flows and the schema codecs are separate bundles, so they share no WeakMap. */
const property = /* @__PURE__ */ Symbol.for('streambus.spellings')

type Holder = { readonly [property]?: Map<string, Spelling> }

export function hasSpellings(holder: object): boolean {
  return (holder as Holder)[property] !== undefined
}

export function spellingOf(holder: object, key: string | number, value: unknown): Spelling | undefined {
  const spelling = (holder as Holder)[property]?.get(String(key))
  return spelling !== undefined && Object.is(spelling.value, value) ? spelling : undefined
}

export function setSpelling(holder: object, key: string | number, spelling: Spelling): void {
  if (!hasSpellings(holder)) Object.defineProperty(holder, property, { value: new Map() })
  void (holder as Holder)[property]!.set(String(key), spelling)
}
