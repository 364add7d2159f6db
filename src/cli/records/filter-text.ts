/**
 * Translates the options of `consume` into a filter, in the language of docs/using/filters.md.
 * Runs on: main. Touches: nothing.
 */
export interface HeaderFilter {
  readonly name: string
  /** Undefined matches any value. If several headers have the name, one must have this value. */
  readonly value: string | undefined
}

export interface FilterOptions {
  /** Words or an expression. It excludes all the other options. */
  readonly filter?: string | undefined
  /** The key must be one of these. */
  readonly key?: readonly string[] | undefined
  readonly keyRegex?: string | undefined
  /** All of these must match. */
  readonly header?: readonly HeaderFilter[] | undefined
  /** A regular expression to find in the value. */
  readonly grep?: string | undefined
  /** Applies to both regular expressions. */
  readonly ignoreCase?: boolean | undefined
}

/** Undefined when there is nothing to filter by. */
export function filterText(options: FilterOptions): string | undefined {
  const { filter, key = [], keyRegex, header = [], grep, ignoreCase = false } = options
  if (filter !== undefined) return filter
  const matches = (field: string, regex: string): string =>
    `${field}.matches(${JSON.stringify(ignoreCase ? `(?i)${regex}` : regex)})`
  const conditions: string[] = []
  if (key.length > 0) conditions.push(`key in ${JSON.stringify(key)}`)
  if (keyRegex !== undefined) conditions.push(matches('key', keyRegex))
  for (const { name, value } of header) {
    const quoted = JSON.stringify(name)
    conditions.push(
      value === undefined ? `${quoted} in headers` : `${JSON.stringify(value)} in headerValues(${quoted})`,
    )
  }
  if (grep !== undefined) conditions.push(matches('text', grep))
  return conditions.length === 0 ? undefined : conditions.join(' && ')
}
