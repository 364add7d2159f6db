/**
 * A page of subjects with their formats, versions and levels.
 * Runs on: browsers. Touches: the registry.
 */
import type { ComponentChildren } from 'preact'
import { hrefOf } from '../frame/address.js'
import type { Column } from '../parts/table.js'
import { askRegistry } from './registry.js'

export interface SubjectSummary {
  readonly subject: string
  readonly schemaType: string
  readonly version: number
  readonly id: number
  readonly compatibilityLevel: string
}

export const subjectColumns: readonly Column[] = [
  ['Subject', 'words grow'],
  ['Format'],
  ['Version', 'num'],
  ['Id', 'num low'],
  ['Level', 'low'],
]

export function subjectCells({
  subject,
  schemaType,
  version,
  id,
  compatibilityLevel,
}: SubjectSummary): ComponentChildren[] {
  return [
    <a key="" class="name" href={hrefOf(['schemas', subject])}>
      {subject}
    </a>,
    schemaType,
    version,
    id,
    compatibilityLevel,
  ]
}

export function subjectPage(
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<{ total: number; items: SubjectSummary[] }> {
  return askRegistry(hrefOf(['summaries'], query), { signal })
}
