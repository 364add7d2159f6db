/**
 * Checks that JSON from another broker has the expected form. Unknown fields pass: a newer release may add some.
 * Runs on: every thread. Touches: nothing.
 */

export type Shape = (value: unknown) => boolean

export const isNumber: Shape = (value) => typeof value === 'number'
export const isCount: Shape = (value) => Number.isSafeInteger(value) && (value as number) >= 0
export const isFlag: Shape = (value) => typeof value === 'boolean'
export const isText: Shape = (value) => typeof value === 'string' && value.length <= 256

export function maybe(shape: Shape): Shape {
  return (value) => value === undefined || shape(value)
}

export function oneOf(...choices: readonly unknown[]): Shape {
  return (value) => choices.includes(value)
}

export function listOf(shape: Shape): Shape {
  return (value) => Array.isArray(value) && value.every(shape)
}

export function objectOf(fields: Readonly<Record<string, Shape>>): Shape {
  const entries = Object.entries(fields)
  return (value) =>
    typeof value === 'object' &&
    value !== null &&
    entries.every(([name, shape]) => shape((value as Record<string, unknown>)[name]))
}
