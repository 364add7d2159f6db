/**
 * The console's pages, in navigation order. `main.tsx` maps each one to its content.
 * Runs on: browsers. Touches: nothing.
 */
import { computed } from '@preact/signals'
import { mayAdminister, me, seesGroups, seesQueues, seesTopics } from './session.js'

export interface PageRow {
  /** The first segment of the page's path, or empty for the overview. */
  readonly path: string
  readonly name: string
  /** The key that opens the page after G. */
  readonly key: string
  /** Whether the user may see the page and the broker supports it. If undefined, the page is always available. */
  readonly isOpen?: () => boolean
}

const has = (feature: string) => () => me.value?.features.includes(feature) ?? false

const rows: readonly PageRow[] = [
  { path: '', name: 'Overview', key: 'o' },
  { path: 'topics', name: 'Topics', key: 't', isOpen: () => seesTopics.value },
  { path: 'groups', name: 'Groups', key: 'g', isOpen: () => seesGroups.value },
  { path: 'pipeline', name: 'Pipeline', key: 'p', isOpen: () => seesTopics.value },
  { path: 'schemas', name: 'Schemas', key: 'm', isOpen: () => seesTopics.value },
  { path: 'queues', name: 'Queues', key: 'q', isOpen: () => seesQueues.value },
  { path: 'connections', name: 'Connections', key: 'n' },
  { path: 'cluster', name: 'Cluster', key: 'c', isOpen: () => me.value?.seesBroker ?? false },
  { path: 'backups', name: 'Backups', key: 'b', isOpen: has('backups') },
  {
    path: 'access',
    name: 'Access',
    key: 'a',
    isOpen: () => mayAdminister('describe') || mayAdminister('describeConfigs'),
  },
  { path: 'audit', name: 'Audit', key: 'u', isOpen: has('audit') },
  { path: 'settings', name: 'Settings', key: 's' },
]

/** The pages that this release of the console implements. A broker may be newer. */
export const builtPages = new Set([
  '',
  'access',
  'audit',
  'topics',
  'groups',
  'queues',
  'pipeline',
  'backups',
  'schemas',
  'connections',
  'cluster',
  'settings',
])

export const pages = computed(() => rows.filter(({ path, isOpen }) => builtPages.has(path) && (isOpen?.() ?? true)))
