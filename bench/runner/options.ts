/**
 * Reads a command line against a table of options. The type of an option is that of its default.
 * Runs on: main. Touches: nothing.
 */
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util'

export interface Option {
  readonly default: string | number | boolean
  readonly about: string
  /** Other numbers must be above 0. */
  readonly mayBeZero?: true
  /** The number must be whole. */
  readonly isWhole?: true
  /** The option may be repeated. Its texts are joined with commas. */
  readonly isList?: true
}

export type OptionTable = Readonly<Record<string, Option>>
type Widened<Value> = Value extends string ? string : Value extends number ? number : boolean
export type OptionValues<Table extends OptionTable> = {
  readonly [Name in keyof Table]: Widened<Table[Name]['default']>
}

/** The command line is wrong. The exit code is 2. */
export class UsageError extends Error {}

export const count = (value: number, about: string) => ({ default: value, about, isWhole: true }) as const

export function parseOptions<Table extends OptionTable>(
  table: Table,
  args: readonly string[],
  takesOperands = false,
): { options: OptionValues<Table>; operands: string[] } {
  const { values, positionals } = parseWords(table, args, takesOperands)
  const options = Object.entries(table).map(([name, option]) => {
    const given = values[name]
    return [name, given === undefined ? option.default : given === true || valueOf(name, option, String(given))]
  })
  return { options: Object.fromEntries(options), operands: positionals }
}

function parseWords(table: OptionTable, args: readonly string[], allowPositionals: boolean) {
  const options: ParseArgsOptionsConfig = {}
  for (const [name, option] of Object.entries(table)) {
    options[name] = {
      type: typeof option.default === 'boolean' ? 'boolean' : 'string',
      multiple: option.isList === true,
    }
  }
  try {
    return parseArgs({ args, options, allowPositionals })
  } catch (error) {
    throw new UsageError(`${(error as Error).message}\nUse --help to list the options.`)
  }
}

function valueOf(name: string, option: Option, text: string): string | number {
  if (typeof option.default === 'string') return text
  const value = text.trim() === '' ? Number.NaN : Number(text)
  const isNumber = option.isWhole ? Number.isInteger(value) : Number.isFinite(value)
  if (isNumber && (value > 0 || (value === 0 && option.mayBeZero))) return value
  const wanted = `${option.isWhole ? 'a whole number' : 'a number'} ${option.mayBeZero ? 'from' : 'above'} 0`
  throw new UsageError(`--${name} is "${text}"; use ${wanted}`)
}

/** Returns the names in a list with commas, or all known ones for an empty list. */
export function namesIn(option: string, list: string, known: readonly string[]): readonly string[] {
  const names = list === '' ? known : list.split(',')
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new UsageError(`--${option} has "${unknown}"; use ${known.join(', ')}`)
  return names
}

export function usageOf(command: string, table: OptionTable): string {
  const lines = Object.entries(table).map(([name, option]) => {
    const value = { string: ' TEXT', number: ' N' }[String(typeof option.default)] ?? ''
    const otherwise = option.default === '' || value === '' ? '' : ` (${option.default})`
    return `  ${`--${name}${value}`.padEnd(22)}${option.about}${otherwise}`
  })
  return [`npm run bench -- ${command} [options]`, '', ...lines].join('\n')
}
