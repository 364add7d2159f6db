/**
 * The value of an expression when a record lacks a field or a value has the wrong type. It is not an error, and it
 * matches nothing: neither `value.a == 1` nor `!(value.a == 1)` is true for a record without `a`.
 * Runs on: filter worker. Touches: nothing.
 */
export const nothing = Symbol('nothing')
