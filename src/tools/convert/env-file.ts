/**
 * Reads a file of environment variables, and fills in placeholders as Compose does.
 * Runs on: main. Touches: nothing.
 */
export type Variables = Map<string, string>

const assignment =
  /^[ \t]*(?:export[ \t]+|-[ \t]+)?([A-Za-z_][\w.-]*)[ \t]*[=:][ \t]*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\n]*))/gms
/** The last alternative matches one level of nesting: `${A:-${B}}`. */
const placeholder = /\$(?:(\$)|(\w+)|\{(\w+)(?:(:?[-?+])((?:[^{}]|\{[^{}]*\})*))?\})/g

export function variablesIn(text: string): Variables {
  const variables: Variables = new Map()
  for (const [, name, double, single, bare] of text.replace(/\r\n?/g, '\n').matchAll(assignment)) {
    const plain = double?.replace(/\\(["\\])/g, '$1') ?? bare?.replace(/(^|\s)#.*/, '')
    variables.set(name!, plain === undefined ? single!.replaceAll('$', '$$$$') : plain.trim())
  }
  return variables
}

/** A placeholder without a value stays, as `${NAME}`. The names of those that were filled in are added to `used`. */
export function filledIn(text: string, known: ReadonlyMap<string, string>, used: Set<string>): string {
  return text.replace(
    placeholder,
    (_all, dollar?: string, bare?: string, braced?: string, how: string = '', other: string = '') => {
      if (dollar !== undefined) return '$'
      const name = bare ?? braced!
      const given = known.get(name)
      const value = given === '' && how.startsWith(':') ? undefined : given
      if (value === undefined && !/[-+]/.test(how)) return `\${${name}}`
      used.add(name)
      if (how.endsWith('+')) return value === undefined ? '' : filledIn(other, known, used)
      return value ?? filledIn(other, known, used)
    },
  )
}
