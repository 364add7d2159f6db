/**
 * Pages that are loaded after the first one, so that it stays small.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { signal } from '@preact/signals'
import type { ComponentType } from 'preact'
import type * as laterPages from '../later-pages.js'
import { Blank, NotLoaded } from '../parts/notice.js'

type LaterPages = typeof laterPages

const pages = signal<LaterPages | 'failed' | undefined>(undefined)
let loading: Promise<unknown> | undefined

export function loadLaterPages(): void {
  loading ??= import('../later-pages.js').then(
    (loaded) => (pages.value = loaded),
    () => (pages.value = 'failed'),
  )
}

export function later<Props extends object>(pick: (all: LaterPages) => ComponentType<Props>): ComponentType<Props> {
  return (props) => {
    loadLaterPages()
    if (pages.value === undefined) return <Blank />
    if (pages.value === 'failed') return <NotLoaded />
    const Page = pick(pages.value)
    return <Page {...props} />
  }
}
