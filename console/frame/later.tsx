/**
 * Pages that are loaded after the first one, so that it stays small.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { signal } from '@preact/signals'
import type { ComponentType, JSX } from 'preact'
import { Blank, Notice } from '../parts/notice.js'

type LaterPages = typeof import('../later-pages.js')

const pages = signal<LaterPages | 'failed' | undefined>(undefined)
let loading: Promise<unknown> | undefined

export function loadLaterPages(): void {
  loading ??= import('../later-pages.js').then(
    (loaded) => (pages.value = loaded),
    () => (pages.value = 'failed'),
  )
}

/** Browsers remember a script that failed to load, so only a reload helps. */
export function NotLoaded(): JSX.Element {
  return (
    <Notice title="This part of the console could not be loaded" text="The broker was away, or has been upgraded.">
      <button type="button" class="button main" onClick={() => location.reload()}>
        Load the page again
      </button>
    </Notice>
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
