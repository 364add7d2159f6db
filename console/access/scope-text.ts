/**
 * Words what an ACL applies to.
 * Runs on: browsers. Touches: nothing.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { AclRow } from '#core/cluster/metadata/rows.js'

export function scopeText({ resource, pattern, name }: AclRow): string {
  if (resource === 'cluster') return 'the cluster'
  if (pattern === 'prefixed') return `${resource}s that begin with “${visibleInLine(name)}”`
  return name === '*' ? `every ${resource}` : `${resource} “${visibleInLine(name)}”`
}
