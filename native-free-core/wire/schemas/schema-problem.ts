/**
 * What is wrong with a schema or with a value, and where.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export class SchemaProblem extends Error {
  private readonly reason: string
  private path = ''

  constructor(reason: string) {
    super(reason.slice(0, 500))
    this.reason = this.message
  }

  /** Puts a field's name or an index in front of the path, while the error travels up. Returns the error. */
  static within(error: unknown, step: string | number): unknown {
    if (!(error instanceof SchemaProblem)) return error
    error.path = `${typeof step === 'number' ? `[${step}]` : `.${step}`}${error.path}`.slice(0, 300)
    error.message = `${error.path.replace(/^\./, '')}: ${error.reason}`
    return error
  }
}

export function shownValue(value: unknown): string {
  if (typeof value === 'number' || value instanceof Number) return String(value).slice(0, 100)
  if (Array.isArray(value)) return 'an array'
  if (value instanceof Date || value instanceof Set || value instanceof Map) return `a ${value.constructor.name}`
  if (typeof value === 'object' && value !== null) return 'an object'
  if (value === undefined) return 'missing'
  return (typeof value === 'bigint' ? String(value) : (JSON.stringify(value) ?? typeof value)).slice(0, 100)
}
