/**
 * The loops of expressions, over the elements of a list or the names in an object, as in `value.items.exists(item,
 * item.price > 5)`.
 * Runs on: filter worker. Touches: nothing.
 */
import { nothing } from './nothing.js'

/** Calls `look` on each element in turn. */
type Loop = (items: readonly unknown[], look: (item: unknown) => unknown) => unknown

/**
 * Returns `wanted` as soon as an element yields it. Otherwise returns `nothing` if any element yields a non-boolean.
 */
function any(wanted: boolean): Loop {
  return (items, look) => {
    let isCertain = true
    for (const item of items) {
      const answer = look(item)
      if (answer === wanted) return wanted
      if (answer !== !wanted) isCertain = false
    }
    return isCertain ? !wanted : nothing
  }
}

export const loops: Readonly<Record<string, Loop>> = {
  exists: any(true),
  all: any(false),
  exists_one: (items, look) => items.filter((item) => look(item) === true).length === 1,
  filter: (items, look) => items.filter((item) => look(item) === true),
  map: (items, look) => items.map(look),
}
