/**
 * Decides which actions the page offers. The broker enforces rights; this only hides what it would refuse.
 * Runs on: browsers. Touches: nothing.
 */
import { me } from '../frame/session.js'

export function mayProduce(): boolean {
  const { isAdmin = false, roles = [] } = me.value ?? {}
  return isAdmin || roles.includes('produce')
}
